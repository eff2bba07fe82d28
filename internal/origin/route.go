package origin

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Routing decides which replica sends the bytes of objects. With every Routing, near replicas (Options.Near) come
// first, and failing replicas come last.
type Routing uint8

// The values of Routing.
const (
	ByPriority Routing = iota // in the order of their priority
	ByLatency                 // the replica that is expected to deliver a body fastest
	ByWeight                  // all replicas, in proportion to Options.Weight
)

const (
	// keepUntil keeps the router from switching back and forth between replicas. Another replica replaces the current
	// one only if its expected time is less than this fraction of the current replica's expected time.
	keepUntil = 0.8
	// measureEvery is how old a replica's speed estimates may get before they are refreshed. They are refreshed only
	// while there are reads.
	measureEvery = 5 * time.Second
	// exploring is the largest fraction of reads that are sent to a slower replica in order to measure it.
	exploring = 0.05
	// A replica counts as lagging after maxLags reads in a row have found that its version of an object differs from
	// the first replica's. The router then ranks the replica last for the duration lagFor. Some S3s give each copy of
	// an object its own ETag, so such replicas always seem to lag.
	maxLags = 3
	lagFor  = time.Minute
)

// router orders the replicas for a read of bytes. Safe for concurrent use.
type router struct {
	routing  Routing
	replicas []*replica
	now      func() time.Time
	chooses  bool // false if the replicas are always tried in order of priority

	mu      sync.Mutex
	current int     // index of the replica in use, if the routing is ByLatency
	credit  float64 // how many reads may now go to a slower replica to measure its speed
	length  average // average length of bodies, in bytes
}

func newRouter(by Routing, replicas []*replica, now func() time.Time) *router {
	isNear := func(m *replica) bool { return m.near }
	return &router{
		routing: by, replicas: replicas, now: now,
		chooses: len(replicas) > 1 && (by != ByPriority || slices.ContainsFunc(replicas, isNear)),
	}
}

// rank is the sort key of the replica with the index i. Replicas are sorted by group, and then by cost.
type rank struct {
	i, group int
	cost     float64
}

// Healthy replicas are ranked in these groups: near replicas first, then the others, and lagging replicas last.
const (
	nearGroup = iota
	otherGroup
	lagGroup
)

// order sorts healthy, the indices of the healthy replicas, so that the best source of bytes comes first. The caller
// passes the indices in order of priority. If the parameter read is true, order also counts a read, and may move
// another replica to the front to measure that replica's speed. explores reports whether it has done so.
func (r *router) order(healthy []int, read bool) (explores bool) {
	if !r.chooses || len(healthy) < 2 {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.now()
	ranks := make([]rank, len(healthy))
	for n, i := range healthy {
		ranks[n] = r.rank(i, now)
	}
	byRank := func(a, b rank) int { return cmp.Or(a.group-b.group, cmp.Compare(a.cost, b.cost)) }
	slices.SortStableFunc(ranks, byRank)
	if read {
		explores = r.choose(ranks, now)
	}
	for n := range ranks {
		healthy[n] = ranks[n].i
	}
	return explores
}

func (r *router) rank(i int, now time.Time) rank {
	m, is := r.replicas[i], rank{i: i, group: otherGroup}
	switch {
	case m.lag.lasts(now):
		is.group = lagGroup
	case m.near:
		is.group = nearGroup
	}
	if r.routing != ByLatency {
		return is
	}
	_, is.cost = m.speed.expected(r.length.value)
	if i == r.current {
		is.cost *= keepUntil
	}
	if header, _ := m.speed.measuredAt(); now.Sub(header) > measureEvery {
		m.measure()
	}
	return is
}

// choose picks the replica for the next read, and moves it to the front of ranks. Usually that is the replica that
// r.routing prefers. explores is true if choose has instead picked a replica whose speed has not been measured for a
// while. The caller holds mu.
func (r *router) choose(ranks []rank, now time.Time) (explores bool) {
	same := slices.IndexFunc(ranks, func(o rank) bool { return o.group != ranks[0].group })
	if same < 0 {
		same = len(ranks)
	}
	chosen := 0
	switch r.routing {
	case ByLatency:
		r.current = ranks[0].i
		chosen = r.explore(ranks[:same], now)
	case ByWeight:
		chosen = r.nextByWeight(ranks[:same])
	}
	first := ranks[chosen]
	copy(ranks[1:chosen+1], ranks[:chosen])
	ranks[0] = first
	return r.routing == ByLatency && chosen > 0
}

// explore returns the index in ranks of the replica for the next read. The index is normally 0. Up to one read in
// twenty goes instead to a replica whose speed has not been measured for a while. Such replicas take turns, also if
// their reads fail. The caller holds mu.
func (r *router) explore(ranks []rank, now time.Time) int {
	r.credit = min(1, r.credit+exploring)
	if r.credit < 1 {
		return 0
	}
	var next *replica
	chosen := 0
	for n := 1; n < len(ranks); n++ {
		m := r.replicas[ranks[n].i]
		header, read := m.speed.measuredAt()
		isDue := !header.IsZero() && now.Sub(read) > measureEvery
		if isDue && (next == nil || m.exploredAt.Before(next.exploredAt)) {
			chosen, next = n, m
		}
	}
	if next != nil {
		r.credit--
		next.exploredAt = now
		next.count.explored.Inc()
	}
	return chosen
}

// nextByWeight returns the index in ranks of the replica for the next read. It uses smooth weighted round robin, which
// spreads each replica's share of the reads evenly over time. The caller holds mu.
func (r *router) nextByWeight(ranks []rank) int {
	next, total := 0, 0
	for n := range ranks {
		m := r.replicas[ranks[n].i]
		m.credit += m.weight
		total += m.weight
		if m.credit > r.replicas[ranks[next].i].credit {
			next = n
		}
	}
	r.replicas[ranks[next].i].credit -= total
	return next
}

// count adds the length of a body to the average.
func (r *router) count(length int64) {
	if r.routing != ByLatency {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.length.add(float64(length), r.now())
}

// isFaster reports whether reading a whole object from replica i, with a parallel HEAD to the first replica, is faster
// than reading it from the first replica alone. It is always true if replica i is near, or if the routing is not
// ByLatency.
func (r *router) isFaster(i int) bool {
	if r.routing != ByLatency || r.replicas[i].near {
		return true
	}
	r.mu.Lock()
	length := r.length.value
	r.mu.Unlock()
	header, alone := r.replicas[0].speed.expected(length)
	_, body := r.replicas[i].speed.expected(length)
	return max(header, body) < keepUntil*alone
}

// lag tracks whether a replica is lagging, which means that it lacks object versions that the first replica has. Safe
// for concurrent use.
type lag struct {
	run   atomic.Int32 // number of reads in a row that have found another version at the replica
	until atomic.Int64 // when the replica stops counting as lagging, in Unix nanoseconds
}

func (l *lag) found(now time.Time) {
	if l.run.Add(1) >= maxLags {
		l.until.Store(now.Add(lagFor).UnixNano())
		l.run.Store(0)
	}
}

func (l *lag) ended() {
	if l.run.Load() != 0 {
		l.run.Store(0)
	}
}

func (l *lag) lasts(now time.Time) bool { return now.UnixNano() < l.until.Load() }
