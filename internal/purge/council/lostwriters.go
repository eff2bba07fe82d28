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

// LateWrites lists the delays after which the objects of a write are purged again if the write's response was lost. S3
// may keep working on a request for minutes, especially on a copy or on the completion of a multipart upload.
var LateWrites = [...]time.Duration{time.Minute, 5 * time.Minute, 15 * time.Minute}

var errAwaitsHorizons = fmt.Errorf("%w yet: the writers have not sent their horizons", errNotLeader)

// writers is a leader's record of the members that may have claims. It is not passed on to the next leader.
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

// raiseHorizon records a member's horizon, and returns the member's highest horizon so far. A horizon never becomes
// invalid, so horizons may arrive in any order.
func (w *writers) raiseHorizon(member string, horizon uint64) uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.horizons[member] = max(w.horizons[member], horizon)
	return w.horizons[member]
}

// tickTerms are the lease length and the horizon that the next tick may carry, given the members' claims.
type tickTerms struct {
	lease   time.Duration
	horizon uint64 // valid for all members
}

// cover commits merged marks for writes whose purges may be missing. Only the leader's goroutine that proposes ticks
// may use it, and only after it has taken the waiting lease requests.
type cover struct {
	*leadership
	o         *Options
	machine   *machine
	tickTimes *tickTimes
	apply     applyFunc
}

// commit commits the merged marks that must precede the next tick for leases, and returns the terms for that tick.
func (c cover) commit(ctx context.Context) (tickTerms, error) {
	applied := c.o.State.Note().Applied // read first, so that any claim that is missed below has a higher index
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
		// The member has had no lease since its merged mark, and its next lease will come from a later tick.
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
	if isNew && !c.writers.isUrgent.Load() { // new horizons usually arrive soon, and make the marks unnecessary
		return tickTerms{}, errAwaitsHorizons
	}
	c.o.Log.Warn("a node's writes may lack their purges: S3 confirms the cached responses once", "buckets", overdue)
	_, err := proposeEdits(ctx, c.apply, overdue, nil)
	return tickTerms{min(c.o.Lease, shortestWait), horizon}, err // S3 may complete a write after these marks
}

// lostWriters commits merged marks in place of the purges of members that lost their lease while they were writing. The
// names of the written objects are only on those members' disks, so each claimed bucket gets a merged mark: at once,
// and again after each delay in LateWrites. Then the claim is dropped. A member that regains its lease purges the
// objects itself.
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

// lostClaims returns the claims of the members that have no lease, each with the leader's record of it. A claim that
// was renewed after its record was made survives the drop, and gets a new record.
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
