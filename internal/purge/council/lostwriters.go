package council

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// LateWrites applies to a write whose response from S3 never arrived. It lists the delays after which the written
// objects are purged again. S3 may keep working on a request for minutes, especially on a copy or on the completion of
// a multipart upload.
var LateWrites = [...]time.Duration{time.Minute, 5 * time.Minute, 15 * time.Minute}

var errAwaitsHorizons = fmt.Errorf("%w yet: the writers have not sent their horizons", errNotLeader)

// writers is the leader's record of the members that may have writes in progress. The next leader does not inherit
// this record.
type writers struct {
	// lost holds the claims (announced writes to a bucket) of members without a lease. Only the goroutine that proposes
	// ticks uses it.
	lost map[fact]*lostClaim
	// isUrgent is set when a member's lease is about to end. The leader then stops delaying its ticks to wait for the
	// members' horizons.
	isUrgent atomic.Bool

	mu       sync.Mutex
	horizons map[string]uint64 // the highest horizon (see horizon.go) of each member, by raft id
}

// lostClaim is the leader's record of a member that has lost its lease while it had a claim on a bucket, that is, while
// it may have been writing to the bucket.
type lostClaim struct {
	since  time.Time
	number uint64 // the claim's log index when the loss was detected
	merges int    // how many times the bucket has been marked for revalidation so far
}

func (l lostClaim) isDue(now time.Time) bool {
	return l.merges == 0 || now.Sub(l.since) >= LateWrites[l.merges-1]
}

// recordRequest records what a lease request says about the sender: its horizon (see horizon.go), and whether its lease
// is about to end.
func (w *writers) recordRequest(from string, q *request) {
	w.raiseHorizon(from, q.Horizon)
	if q.Urgent {
		w.isUrgent.Store(true)
	}
}

// raiseHorizon records a member's horizon (a log index, see horizon.go), and returns the member's highest horizon so
// far. The promise that a horizon makes stays true for ever, so keeping the highest horizon is safe even if requests
// arrive out of order.
func (w *writers) raiseHorizon(member string, horizon uint64) uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.horizons[member] = max(w.horizons[member], horizon)
	return w.horizons[member]
}

// tickTerms holds the two values that the leader writes into the next tick: the length of the leases that the tick
// grants, and a horizon (see horizon.go). Both values depend on the writes that members may have in progress.
type tickTerms struct {
	lease   time.Duration
	horizon uint64 // a log index that is a valid horizon for all members
}

// cover protects against writes whose purges may be missing from the log. It commits merged marks: log entries that
// make all nodes revalidate the affected buckets. Only the leader's goroutine that proposes ticks may use a cover, and
// that goroutine must first dequeue the waiting lease requests.
type cover struct {
	*leadership
	o         *Options
	machine   *machine
	tickTimes *tickTimes
	apply     applyFunc
}

// commit prepares the next tick for leases. It marks for revalidation the buckets that may have unpurged writes, and
// returns the lease length and the horizon for the tick.
func (c cover) commit(ctx context.Context) (tickTerms, error) {
	// Read the applied index before the claims (the members' announced writes). Any claim that is then missing from the
	// list was committed at a higher index than the one read here.
	applied := c.o.State.PurgeIndex().Applied
	claims, now := c.machine.facts().claims(), c.o.Now()
	isNew := now.Sub(c.began) < c.o.Lease/2 // members need time to request leases again after an election
	if !isNew {
		if err := c.lostWriters(ctx, claims); err != nil {
			return tickTerms{}, err
		}
	}
	horizon := applied
	var overdue []fact
	var buckets []string
	for claim := range claims {
		// This member has lost its lease, and the leader has already marked its bucket for revalidation, which covers
		// its writes. The member has had no lease since that mark, and its next lease will come from a later tick. So
		// advance the member's horizon to the applied index.
		if c.writers.lost[claim] != nil {
			c.writers.raiseHorizon(claim.member, applied)
			continue
		}
		own := c.writers.raiseHorizon(claim.member, c.machine.commonHorizon())
		horizon = min(horizon, own)
		if !c.tickTimes.waitsUntil(own, now.Add(c.o.Lease)) {
			overdue, buckets = append(overdue, claim), append(buckets, claim.bucket)
		}
	}
	if len(overdue) == 0 {
		return tickTerms{c.o.Lease, horizon}, nil
	}
	// A new leader postpones the tick instead of marking the buckets for revalidation. The members' horizons usually
	// arrive soon, with their lease requests, and make the marks unnecessary. The leader cannot postpone the tick if a
	// member's lease is about to end.
	if isNew && !c.writers.isUrgent.Load() {
		return tickTerms{}, errAwaitsHorizons
	}
	c.o.Log.Warn("a node's writes may lack their purges: S3 confirms the cached responses once", "buckets", buckets)
	_, err := proposeEdits(ctx, c.apply, buckets, nil, overdue...)
	// Grant no lease longer than shortestWait, because S3 may still complete a write after the buckets were marked for
	// revalidation.
	return tickTerms{min(c.o.Lease, shortestWait), horizon}, err
}

// lostWriters handles the members that lost their lease while they were writing, and so may not have purged the written
// objects. Only those members have the objects' names, on their own disks. So lostWriters makes all nodes revalidate
// each whole bucket that such a member has claimed for writing. It commits a merged mark for the bucket at once, and
// again after each delay in LateWrites. After the last mark it drops the claim. A member that regains its lease purges
// the objects itself.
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
	if _, err := proposeEdits(ctx, c.apply, buckets, encodeEdits(ended...), due...); err != nil {
		return fmt.Errorf("cover the writes of a lost node: %w", err)
	}
	for _, claim := range due {
		c.o.Log.Warn("a node has lost its lease during writes: S3 confirms the bucket's cached responses once",
			"member", nameOf(claim.member), "bucket", claim.bucket)
		lost[claim].merges++
	}
	return nil
}

// lostClaims returns the claims (announced writes to a bucket) of the members that have no lease, each with the
// leader's record of the claim. A claim can outlast its last revalidation: lostWriters then tries to drop the claim,
// but the drop has no effect if the member has renewed the claim meanwhile. lostClaims gives such a claim a new record,
// so that the series of revalidations starts again.
func (f *leadership) lostClaims(claims register, now time.Time, largest time.Duration) map[fact]*lostClaim {
	// Decide first which members have no lease. If this were checked for each claim in the loop below, a concurrent
	// lease request could make only some of a member's claims count as lost.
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
