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

// LateWrites says when the objects of a write are purged again after its response was lost. S3 may go on with a request
// for minutes, above all with a copy or the completion of an upload in parts.
var LateWrites = [...]time.Duration{time.Minute, 5 * time.Minute, 15 * time.Minute}

var errAwaitsHorizons = fmt.Errorf("%w yet: the writers have not sent their horizons", errNotLeader)

// writers is a leader's record of the members that may have claims. The next leader begins anew.
type writers struct {
	lost     map[fact]*lostClaim // only the goroutine of the ticks uses it
	isUrgent atomic.Bool         // a member's lease is about to end, so no tick may wait for horizons

	mu       sync.Mutex
	horizons map[string]uint64 // by raft id
}

// lostClaim is the record of a claim whose member has no lease.
type lostClaim struct {
	since  time.Time
	number uint64 // of the claim at that time
	merges int    // so far
}

func (l lostClaim) isDue(now time.Time) bool {
	return l.merges == 0 || now.Sub(l.since) >= LateWrites[l.merges-1]
}

// recordRequest records a lease request. applied is the leader's index, which is the horizon of a node of 0.6.0.
func (w *writers) recordRequest(from string, q *request, applied uint64) {
	w.raiseHorizon(from, *cmp.Or(q.Horizon, &applied))
	if q.Urgent {
		w.isUrgent.Store(true)
	}
}

// raiseHorizon records a member's horizon, and returns its highest one. A horizon stays true, so their order is free.
func (w *writers) raiseHorizon(member string, horizon uint64) uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.horizons[member] = max(w.horizons[member], horizon)
	return w.horizons[member]
}

// tickTerms is what the writers allow for the next tick.
type tickTerms struct {
	lease   time.Duration
	horizon uint64 // holds for all members
}

// cover is what a leader needs to cover the writes of its members. Only the goroutine of the ticks may use it, after it
// has taken their requests.
type cover struct {
	*leadership
	o         *Options
	machine   *machine
	tickTimes *tickTimes
	apply     applyFunc
}

// commit commits the merged marks that must precede the next tick for leases.
func (c cover) commit(ctx context.Context) (tickTerms, error) {
	applied := c.o.State.Note().Applied // first, so that all further claims have a higher index
	claims, now := c.machine.facts().claims(), c.o.Now()
	isNew := now.Sub(c.began) < c.o.Lease/2 // after a time without a leader, all members first ask for leases again
	if !isNew {
		if err := c.lostWriters(ctx, claims); err != nil {
			return tickTerms{}, err
		}
	}
	horizon := applied
	var overdue []string
	for claim := range claims {
		if c.writers.lost[claim] != nil { // it has had no lease since its mark, and its next lease has a later tick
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
	if isNew && !c.writers.isUrgent.Load() { // a short delay usually spares the marks
		return tickTerms{}, errAwaitsHorizons
	}
	c.o.Log.Warn("a node's writes may lack their purges: S3 confirms the cached responses once", "buckets", overdue)
	_, err := proposeEdits(ctx, c.apply, overdue, nil)
	return tickTerms{min(c.o.Lease, shortestWait), horizon}, err // S3 may still do a write after these marks
}

// lostWriters stands in for the purges of members that have lost their lease while they were writing. Only their
// own disks have the names, so each claimed bucket gets a merged mark: at once, and at the times of LateWrites. Then
// the claim is dropped. A member that has a lease again purges the names itself.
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

// lostClaims returns the claims of members without a lease, with the leader's records of them. A claim that was renewed
// meanwhile outlasts its drop, and begins anew.
func (f *leadership) lostClaims(claims register, now time.Time, largest time.Duration) map[fact]*lostClaim {
	isLeaseless := map[string]bool{} // first, so that a request in between cannot split a member's claims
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
