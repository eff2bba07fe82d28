package harm

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// world is a store, the clients that use it, and the number of nodes between them.
type world struct {
	name   string
	random uint64 // seeds the store's and the clients' chance
	nodes  int
	store  character
	teams  []team
	lasts  time.Duration // after which the clients begin no call

	hasOptionalWork bool     // the first team sets off prefetching, parallel parts or prewarming
	s3Settings      []string // lines for the nodes' section s3; none for default nodes
	needsLifetime   bool     // its clients cannot wait for the store, so they fail straight and with confirmed reads
	// medianOf is how many runs decide by majority; 0 means one. It is for a world with so few clients that the jitter
	// of the nodes' retries moves their rate by several percent.
	medianOf int
}

// hasUsers reports whether the store must see the clients' own keys, so that the nodes need auth.s3.
func (w *world) hasUsers() bool { return w.store.scope.user != "" }

// demand is what the first team asks of a store without limits. A store's weakness is sized by it.
type demand struct {
	clients int
	takes   time.Duration // of a request
	rate    float64       // requests a second
	share   float64       // of the requests that a fault concerns, if it does not depend on the load
	random  *rand.Rand
}

// storeKind is a kind of store.
type storeKind struct {
	name  string
	of    func(demand) character
	first kind // the clients that it meets first
	// victims returns a further team, whose requests meet the store's fault. It may be nil.
	victims func(demand) team
}

// stores are the kinds of stores. Their number must have no divisor in common with the number of kinds of clients.
var stores = []storeKind{
	{name: "near", first: someReaders, of: func(demand) character { return character{takes: time.Millisecond} }},
	{name: "far", first: someReaders, of: func(demand) character { return character{takes: 50 * time.Millisecond} }},
	{name: "limit-4", first: someReaders, of: func(d demand) character { return d.limited(4) }},
	{name: "limit-80", first: someReaders, of: func(d demand) character { return d.limited(80) }},
	{name: "limit-1000", first: someReaders, of: func(d demand) character { return d.limited(1000) }},
	{name: "bucket-rate", first: someReaders, of: func(d demand) character { return d.throttled("") }},
	{name: "prefix-rate", first: someReaders, of: func(d demand) character { return d.throttled(firstTeam) }},
	{name: "queue", first: someReaders, of: func(d demand) character { return d.queueing(max(3, d.clients/pick(d.random, 3, 5, 20))) }},
	{name: "collapse", first: someReaders, of: demand.collapsing},
	{name: "errors", first: someReaders, of: func(d demand) character { return d.faulty(failed) }},
	{name: "hangs", first: someReaders, of: func(d demand) character { return d.faulty(hung) }},

	// The faults of these stores do not depend on the load. They are in faults_test.go.
	{name: "refuses-reads", first: someReaders, of: demand.refusingReads},
	{name: "refuses-uploads", first: someWriters, of: demand.refusingUploads, victims: demand.otherWriters},
	{name: "hot-key", first: someWriters, of: demand.withHotKey, victims: demand.hotKeyWriters},
	{name: "damaged", first: someReaders, of: demand.withDamagedObjects, victims: demand.damagedReaders},
	{name: "quota", first: someReaders, of: demand.withQuota, victims: demand.quotaUsers},
	{name: "list-rate", first: someReaders, of: demand.throttlingLists, victims: demand.listers},
	{name: "tree-rate", first: someReaders, of: demand.throttlingTree, victims: demand.treeReaders},
	{name: "outage", first: smallCrowd, of: demand.withOutage},
	{name: "uneven", first: warming, of: demand.uneven},
}

// shares are the values of demand.share.
var shares = []float64{0.01, 0.02, 0.05, 0.1, 0.2, 0.35, 0.5}

func pick[T any](r *rand.Rand, among ...T) T { return among[r.IntN(len(among))] }

func (d demand) plain() character {
	return character{distance: pick(d.random, 2*time.Millisecond, 10*time.Millisecond), takes: d.takes}
}

func (d demand) limited(atOnce int) character {
	c := d.plain()
	c.atOnce = atOnce
	if d.clients > 10*atOnce { // the limit bounds the processor time
		c.takes = pick(d.random, 50*time.Millisecond, 100*time.Millisecond)
	}
	return c
}

// throttled has a rate below the demand of many clients. Few clients may also stay below it, unless the nodes add to
// their requests.
func (d demand) throttled(prefix string) character {
	c := d.plain()
	c.scope.prefix, c.rate = prefix, d.rate*pick(d.random, 0.1, 0.25)
	if d.clients < many {
		c.rate = d.rate * pick(d.random, 0.5, 1.5)
	}
	if prefix == "" {
		c.rate += secondClients / secondPace.Seconds()
	}
	return c
}

func (d demand) queueing(workers int) character {
	c := d.plain()
	c.workers = workers
	return c
}

func (d demand) collapsing() character {
	c := d.queueing(max(16, d.clients/3))
	from := settling + shortestSpan
	c.collapse = collapse{from: from, to: from + 30*time.Second, workers: max(2, d.clients/pick(d.random, 20, 50, 100))}
	return c
}

func (d demand) faulty(what fate) character {
	c := d.plain()
	c.oneIn100 = what
	return c
}

const (
	// many clients are enough to fill a pool.
	many = 50
	// callBudget is how many calls a run should have, as far as its shortest and longest duration allow.
	callBudget              = 1200
	shortestSpan            = 3 * time.Second // in which a rate is compared
	shortestRun, longestRun = 8 * time.Second, 13 * time.Second
	// sharedRun is for readers that share their requests at an uneven store. The few requests of a shorter run would
	// make their rate a matter of chance.
	sharedRun = 2 * time.Minute
	// refusalsRun is long enough for a controller to take random refusals for overload.
	refusalsRun = 20 * time.Second
)

// newWorld returns the world of a seed, which begins at 1. A round has a seed for each store. In the first two rounds
// each store meets its first clients with a share of a fifth, on one node and on three. Then each store meets each kind of
// client before any of them meet again. The two rounds after that have the clients that read objects again.
func newWorld(seed uint64) *world {
	n := int(seed - 1)
	round, store := n/len(stores), stores[n%len(stores)]
	kind, nodes, share := store.first, 1+2*round, 0.2
	if round >= 2 {
		kind, nodes, share = kinds[n%len(kinds)], 1+2*((n+round)%2), shares[round%len(shares)]
	}
	if n := round - 2 - len(kinds); 0 <= n && n < len(rereading) {
		kind = rereading[n]
	}
	d := demand{random: rand.New(rand.NewPCG(seed, 0)), rate: float64(kind.pieces), share: share}
	for _, t := range kind.teams(1) {
		d.clients += t.clients
	}
	if d.takes = d.period(); kind.bandwidth > 0 { // the bodies take the time
		d.takes = 50 * time.Millisecond
	}
	w := &world{
		name: fmt.Sprintf("%s/%s/seed=%d", store.name, kind.name, seed), random: seed, nodes: nodes,
		store: store.of(d), teams: kind.teams(pick(d.random, 1, 64)), hasOptionalWork: kind.hasOptionalWork,
	}
	w.store.bandwidth = kind.bandwidth
	if w.store.scope.prefix != "" { // the fault concerns the first team's folder, or its neighbour
		w.teams = kind.teams(1)
	}
	pace := d.pace(&w.store, kind.isInWaves)
	for i := range w.teams {
		w.teams[i].pace = pace
	}
	if store.victims != nil {
		w.teams = append(w.teams, store.victims(d))
	}
	w.teams, w.lasts = append(w.teams, secondTeam()), d.duration(&w.store, pace)
	if w.teams[0].warms {
		w.lasts = warmRun
	}
	sharesRequests := kind.name == hotObject.name || kind.name == "parquet"
	if w.store.isUneven && sharesRequests {
		w.lasts = sharedRun
	}
	return w
}

// period returns the time of one call at a store without limits.
func (d demand) period() time.Duration {
	return time.Duration(float64(d.clients) / d.rate * float64(time.Second))
}

func (d demand) pace(c *character, isInWaves bool) time.Duration {
	isFast := c.takes < d.takes && c.atOnce == 0
	switch {
	case d.clients < many:
		return d.period() / 2 // so that prefetching can double the rate
	case isInWaves || isFast:
		return wave
	}
	return d.period() * 7 / 10 // the shortest time of a request
}

// duration returns how long the clients run, in whole seconds.
func (d demand) duration(c *character, pace time.Duration) time.Duration {
	if c.collapse.to > 0 {
		return c.collapse.to + settling + 4*wave
	}
	if c.outage.to > 0 {
		return c.outage.to + settling + 2*wave
	}
	if c.scope.operation == reads && d.clients < many {
		return refusalsRun
	}
	rate := min(float64(d.clients)/pace.Seconds(), float64(cmp.Or(c.atOnce, c.workers, d.clients))/c.takes.Seconds())
	if c.rate > 0 && strings.HasPrefix(firstTeam, c.scope.prefix) && c.scope.user == "" {
		rate = min(rate, c.rate)
	}
	return min(max(time.Duration(callBudget/rate)*time.Second, shortestRun), longestRun)
}
