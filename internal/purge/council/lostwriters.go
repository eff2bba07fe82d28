package council

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// LateWrites lists the delays after which the objects of a write are purged again if S3's response to the write never
// arrived. S3 may keep working on a request for minutes, especially on a copy or on the completion of a multipart
// upload.
var LateWrites = [...]time.Duration{time.Minute, 5 * time.Minute, 15 * time.Minute}

var errAwaitsHorizons = fmt.Errorf("%w yet: the writers have not sent their horizons", errNotLeader)

// writers is a leader's record of the members that may have claims, that is, writes to exclusive buckets in progress.
// It is not passed on to the next leader.
type writers struct {
	lost     map[fact]*lostClaim // used only by the goroutine that proposes ticks
	isUrgent atomic.Bool         // a member's lease is about to end, so no tick may wait for horizons

	mu       sync.Mutex
	horizons map[string]uint64 // by raft id
}

// lostClaim is the record of a claim whose member has no lease.
type lostClaim struct {
	since  time.Time
	number uint64 // the claim's log index when the loss was detected
	merges int    // the number of merged marks committed so far
}

func (l lostClaim) isDue(now time.Time) bool {
	return l.merges == 0 || now.Sub(l.since) >= LateWrites[l.merges-1]
}

// recordRequest records the horizon and the urgency of a lease request. A node that runs 0.6.0 sends no horizon, so the
// leader's applied index is used in its place.
func (w *writers) recordRequest(from string, q *request, applied uint64) {
	w.raiseHorizon(from, *cmp.Or(q.Horizon, &applied))
	if q.Urgent {
		w.isUrgent.Store(true)
	}
}

// raiseHorizon records a member's horizon, and returns the member's highest horizon so far. What a member has promised
// with a horizon stays true, so the highest one can be kept whatever the order of arrival.
func (w *writers) raiseHorizon(member string, horizon uint64) uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.horizons[member] = max(w.horizons[member], horizon)
	return w.horizons[member]
}

// tickTerms holds the values for the next tick: the length of the leases that it grants, and the horizon that it
// records. Both depend on the writes that members may have in progress.
type tickTerms struct {
	lease   time.Duration
	horizon uint64 // valid for all members
}

// cover protects against writes whose purges may be missing from the log. It commits merged marks, which make all nodes
// revalidate the affected buckets. Only the leader's goroutine that proposes ticks may use it, and only after that
// goroutine has dequeued the waiting lease requests.
type cover struct {
	*leadership
	o         *Options
	machine   *machine
	tickTimes *tickTimes
	apply     applyFunc
}

// commit commits the merged marks that must precede the next tick for leases, and returns the lease length and the
// horizon for that tick.
func (c cover) commit(ctx context.Context) (tickTerms, error) {
	// Read the applied index before the claims, so that any claim that is missing from the list has a higher index.
	applied := c.o.State.Note().Applied
	claims, now := c.machine.facts().claims(), c.o.Now()
	isNew := now.Sub(c.began) < c.o.Lease/2 // members need time to request leases again after an election
	if !isNew {
		if err := c.lostWriters(ctx, claims); err != nil {
			return tickTerms{}, err
		}
	}
	horizon := applied
	var overdue []string
	for claim := range claims {
		// This member has lost its lease, and a merged mark already covers its writes. It has had no lease since that
		// mark, and its next lease will come from a later tick, so its horizon can advance to the applied index.
		if c.writers.lost[claim] != nil {
			c.writers.raiseHorizon(claim.member, applied)
			continue
		}
		own := c.writers.raiseHorizon(claim.member, c.machine.commonHorizon())
		horizon = min(horizon, own)
		if !c.tickTimes.waitsUntil(own, now.Add(c.o.Lease)) {
			overdue = append(overdue, claim.bucket)
		}
	}
	if len(overdue) == 0 {
		return tickTerms{c.o.Lease, horizon}, nil
	}
	// A new leader usually receives the members' horizons soon, with their lease requests, and then needs no merged
	// marks. So it waits, unless a member's lease is about to end.
	if isNew && !c.writers.isUrgent.Load() {
		return tickTerms{}, errAwaitsHorizons
	}
	c.o.Log.Warn("a node's writes may lack their purges: S3 confirms the cached responses once", "buckets", overdue)
	_, err := proposeEdits(ctx, c.apply, overdue, nil)
	// Grant no lease longer than shortestWait, because S3 may still complete a write after these marks.
	return tickTerms{min(c.o.Lease, shortestWait), horizon}, err
}

// lostWriters handles the members that lost their lease while they were writing, and so may not have purged the written
// objects. The names of those objects are only on the members' own disks. So lostWriters commits a merged mark for each
// claimed bucket, which makes all nodes revalidate the whole bucket. It does so at once, and again after each delay in
// LateWrites. Then the claim is dropped. A member that regains its lease purges the objects itself.
func (c cover) lostWriters(ctx context.Context, claims register) error {
	now := c.o.Now()
	_, largest := c.machine.leases()
	lost := c.lostClaims(claims, now, largest)
	c.writers.lost = lost
	due := slices.DeleteFunc(slices.Collect(maps.Keys(lost)), func(claim fact) bool { return !lost[claim].isDue(now) })
	var buckets []string
	var ended []edit
	for _, claim := range due {
		buckets = append(buckets, claim.bucket)
		if lost[claim].merges == len(LateWrites) {
			ended = append(ended, edit{claim, lost[claim].number})
		}
	}
	if _, err := proposeEdits(ctx, c.apply, buckets, encodeEdits(ended...)); err != nil {
		return fmt.Errorf("cover the writes of a lost node: %w", err)
	}
	for _, claim := range due {
		c.o.Log.Warn("a node has lost its lease during writes: S3 confirms the bucket's cached responses once",
			"member", nameOf(claim.member), "bucket", claim.bucket)
		lost[claim].merges++
	}
	return nil
}

// lostClaims returns the claims of the members that have no lease, each with the leader's record of it. lostWriters
// drops a claim after its last merged mark, but the drop has no effect if the member has renewed the claim meanwhile.
// Such a claim gets a new record, so that its merged marks start again.
func (f *leadership) lostClaims(claims register, now time.Time, largest time.Duration) map[fact]*lostClaim {
	// Check all members first, so that a concurrent lease request cannot make only some of a member's claims count as
	// lost.
	isLeaseless := map[string]bool{}
	for claim := range claims {
		isLeaseless[claim.member] = f.leaseLeft(claim.member, now, largest) == 0
	}
	lost := map[fact]*lostClaim{}
	for claim, number := range claims {
		if !isLeaseless[claim.member] {
			continue
		}
		if lost[claim] = f.writers.lost[claim]; lost[claim] == nil || lost[claim].merges > len(LateWrites) {
			lost[claim] = &lostClaim{since: now, number: number}
		}
	}
	return lost
}
