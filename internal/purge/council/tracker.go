package council

import (
	"context"
	"sync"
	"time"

	"rookery/internal/purge"
)

// tracker tracks purges until no node can serve the purged objects any more. It normally asks the leader, which
// collects the log index that each member has applied. If that request fails, the tracker polls each member itself.
type tracker struct {
	o       *Options
	id      string // this node's raft id
	host    trackerHost
	closing context.Context // ends when the Council closes, which stops the polls
	counts  counts

	mu           sync.Mutex // guards all below
	byID         map[string]*trackedOrder
	ids          []string // the ids of the purges in byID, oldest first
	bytes        int      // size of the orders in byID
	pending      map[logPosition]*trackedIndex
	polled       map[string]bool // the raft ids of the members that a goroutine is polling
	isCollecting bool            // true while a goroutine is asking the leader for confirmations
}

// trackerHost has the methods of the Council that a tracker calls.
type trackerHost interface {
	// present returns the replica through which the tracker polls members. The replica changes when the node moves to
	// another council.
	present() (*replica, error)
	// spawn runs the function do in a goroutine. It returns false if the Council is closed.
	spawn(do func()) bool
}

// maxTracked bounds how many purges are kept with their progress.
const maxTracked = 10_000

// logPosition is an index in the log of one council.
type logPosition struct {
	council [16]byte
	number  uint64
	watched bool // true if tracked for AwaitComplete instead of for a purge; such an index is not in the metrics
}

// trackedOrder is one purge that is being tracked. All purges of one log entry point to the same trackedIndex.
type trackedOrder struct {
	purge.Order
	of *trackedIndex
}

// trackedIndex is the progress of one log entry. The tracker's mu guards it.
type trackedIndex struct {
	at       logPosition
	asked    time.Time
	end      time.Time         // the time by which every lease granted before the purge has ended
	shares   map[string]*share // the progress on each member, by raft id
	complete bool
	done     chan struct{} // closed when the entry's purges are complete
}

// share is the progress of a log entry on one member.
type share struct {
	Progress
	end time.Time // the time by which every lease that the member got without applying the entry has ended
}

// isAwaited reports whether the purge still has to wait for this member.
func (s *share) isAwaited() bool { return !s.Applied && !s.Excused }

// committed describes a committed purge: its log index, the leader's list of members and their leases (the standing),
// and when the purge was requested.
type committed struct {
	number   uint64
	standing *standing
	asked    time.Time
}

func newTracker(closing context.Context, o *Options, id string, host trackerHost, counts counts) *tracker {
	return &tracker{
		o: o, id: id, host: host, closing: closing, counts: counts,
		byID: make(map[string]*trackedOrder), pending: make(map[logPosition]*trackedIndex),
		polled: make(map[string]bool),
	}
}

// track starts to track a committed purge, and returns its progress.
func (f *tracker) track(s *replica, o *purge.Order, got *committed) *Report {
	f.mu.Lock()
	defer f.mu.Unlock()
	at := logPosition{council: s.own.council, number: got.number}
	if old := f.byID[o.ID]; old != nil && old.of.at == at {
		return f.reportOf(old)
	}
	p := f.pending[at]
	if p == nil {
		p = f.startIndex(at, got)
	}
	now := &trackedOrder{*o, p}
	f.remember(now)
	return f.reportOf(now)
}

// watch starts to track an index for AwaitComplete, unless it is tracked already.
func (f *tracker) watch(council [16]byte, number uint64, st *standing) *trackedIndex {
	at := logPosition{council: council, number: number, watched: true}
	f.mu.Lock()
	defer f.mu.Unlock()
	if p := f.pending[at]; p != nil {
		return p
	}
	return f.startIndex(at, &committed{number, st, f.o.Now()})
}

// startIndex starts to track a log entry. The caller holds mu.
func (f *tracker) startIndex(at logPosition, got *committed) *trackedIndex {
	now := f.o.Now()
	p := &trackedIndex{
		at: at, asked: got.asked, end: now.Add(margin(got.standing.Largest)),
		shares: make(map[string]*share), done: make(chan struct{}),
	}
	for _, id := range got.standing.Members {
		p.shares[id] = &share{Progress{Name: nameOf(id)}, now.Add(got.standing.wait(id))}
	}
	f.pending[at] = p
	f.recordApplied(p, got.standing.Leader, got.standing.Applied, now)
	if here := f.o.State.PurgeIndex(); here.Council == at.council {
		f.recordApplied(p, f.id, here.Applied, now)
	}
	f.recordConfirmed(p, got.standing)
	switch {
	case got.standing.Confirmed == nil:
		f.startPolls(p)
	case !f.isCollecting:
		f.isCollecting = f.host.spawn(f.collect)
	}
	return p
}

// remember stores a purge by its id, and drops the oldest purges if maxTracked or maxOrderBytes is exceeded. The caller
// holds mu.
func (f *tracker) remember(o *trackedOrder) {
	if old := f.byID[o.ID]; old != nil {
		f.bytes -= sizeOf(&old.Order)
	} else {
		f.ids = append(f.ids, o.ID)
	}
	f.byID[o.ID] = o
	f.bytes += sizeOf(&o.Order)
	for len(f.ids) > maxTracked || f.bytes > maxOrderBytes && len(f.ids) > 1 {
		f.bytes -= sizeOf(&f.byID[f.ids[0]].Order)
		delete(f.byID, f.ids[0])
		f.ids = f.ids[1:]
	}
}

// recordApplied takes note that a member had applied the log up to the index in the argument applied, at the given
// time. If that includes the entry p, it marks p as applied on that member. The caller holds mu.
func (f *tracker) recordApplied(p *trackedIndex, id string, applied uint64, at time.Time) {
	share := p.shares[id]
	if share == nil || share.Applied || applied < p.at.number {
		return
	}
	share.Applied, share.Took = true, max(0, at.Sub(p.asked))
	share.Excused = false
}

// settle marks a log entry as complete if the entry's purges need not wait for any member any more. It stops tracking
// the entry once all members have applied the entry. The caller holds mu.
func (f *tracker) settle(p *trackedIndex) {
	f.updateComplete(p)
	for _, share := range p.shares {
		if !share.Applied {
			return
		}
	}
	delete(f.pending, p.at)
}

// updateComplete marks an entry complete once no member can serve the purged objects.
// The caller holds mu.
func (f *tracker) updateComplete(p *trackedIndex) {
	if p.complete {
		return
	}
	now, awaited := f.o.Now(), false
	for _, share := range p.shares {
		share.Excused = !share.Applied && !now.Before(share.end)
		awaited = awaited || share.isAwaited()
	}
	if awaited {
		return
	}
	p.complete = true
	if !p.at.watched {
		f.counts.completed(f.o.Now().Sub(p.asked))
	}
	close(p.done)
}

// reportOf returns the progress of a purge. The caller holds mu.
func (f *tracker) reportOf(o *trackedOrder) *Report {
	f.updateComplete(o.of)
	byName := make(map[string]Progress)
	for _, share := range o.of.shares {
		node, twice := byName[share.Name]
		if !twice || !share.Applied {
			// A node may be a member twice, with its old and its new disk. Report the member that is behind.
			node = share.Progress
		}
		byName[share.Name] = node
	}
	r := &Report{ID: o.ID, Order: o.Order, Number: o.of.at.number, Complete: o.of.complete}
	for _, name := range sortedKeys(byName) {
		r.Nodes = append(r.Nodes, byName[name])
	}
	return r
}

// report returns the progress of a purge that this node tracks, or nil.
func (f *tracker) report(id string) *Report {
	f.mu.Lock()
	defer f.mu.Unlock()
	if o := f.byID[id]; o != nil {
		return f.reportOf(o)
	}
	return nil
}

// wait waits until a tracked purge is complete, and returns the updated report. The argument longest limits the wait.
func (f *tracker) wait(ctx context.Context, r *Report, longest time.Duration) *Report {
	f.mu.Lock()
	o := f.byID[r.ID]
	f.mu.Unlock()
	if o == nil || longest <= 0 || r.Complete {
		return r
	}
	ctx, cancel := context.WithTimeout(ctx, longest)
	defer cancel()
	f.await(ctx, o.of)
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.reportOf(o)
}

// await waits until an entry is complete. It returns false if ctx ends first.
func (f *tracker) await(ctx context.Context, p *trackedIndex) bool {
	for {
		f.mu.Lock()
		f.updateComplete(p)
		complete, next := p.complete, p.nextEnd()
		f.mu.Unlock()
		if complete || ctx.Err() != nil {
			return complete
		}
		timer := time.NewTimer(max(next.Sub(f.o.Now()), time.Millisecond))
		select {
		case <-p.done:
		case <-timer.C:
		case <-ctx.Done():
		}
		timer.Stop()
	}
}

// nextEnd considers the members that the entry still waits for, and returns the earliest time at which the lease of
// such a member has certainly ended. The caller holds the tracker's mu.
func (p *trackedIndex) nextEnd() time.Time {
	next := p.end
	for _, share := range p.shares {
		if share.isAwaited() && share.end.Before(next) {
			next = share.end
		}
	}
	return next
}
