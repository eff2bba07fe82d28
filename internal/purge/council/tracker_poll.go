package council

import (
	"context"
	"time"

	"rookery/internal/lib/pause"
)

// startPolls polls the members that have not applied an entry. The caller holds mu.
func (f *tracker) startPolls(p *trackedIndex) {
	for id, share := range p.shares {
		if !share.Applied && !f.polled[id] {
			f.polled[id] = f.host.spawn(func() { f.poll(id) })
		}
	}
}

// poll asks one member for its applied index until no tracked purge waits for that member.
func (f *tracker) poll(id string) {
	for {
		s, err := f.host.present()
		p := f.next(id, s)
		if p == nil {
			return
		}
		if err == nil {
			if err = f.pollOnce(s, id, p); err != nil && f.awaits(id) {
				f.shortenWaits(s)
			}
		}
		rest := p.end.Sub(f.o.Now())
		if err != nil && pause.For(f.closing, min(f.o.Heartbeat/10, max(0, rest))) != nil {
			return
		}
	}
}

// next returns the lowest tracked log entry that the given member has not applied. If there is no such entry, next
// returns nil, and the caller must stop polling the member.
func (f *tracker) next(id string, s *replica) *trackedIndex {
	f.mu.Lock()
	defer f.mu.Unlock()
	now := f.o.Now()
	var lowest *trackedIndex
	for at, p := range f.pending {
		if f.updateComplete(p); !now.Before(p.end) || s != nil && at.council != s.own.council {
			delete(f.pending, at)
			continue
		}
		if share := p.shares[id]; share != nil && !share.Applied && (lowest == nil || at.number < lowest.at.number) {
			lowest = p
		}
	}
	if lowest == nil {
		delete(f.polled, id)
	}
	return lowest
}

// pollOnce waits until a member, which may be this node, has applied an index, and
// records the index that the member reports.
func (f *tracker) pollOnce(s *replica, id string, p *trackedIndex) error {
	longest := min(max(p.end.Sub(f.o.Now()), time.Millisecond), longestWait)
	q := &request{Op: opApplied, Number: p.at.number, Wait: longest}
	ctx, cancel := context.WithTimeout(s.ctx, longest+f.o.Heartbeat)
	defer cancel()
	applied := func() (*response, error) { return s.call(ctx, id, q) }
	if id == f.id {
		applied = func() (*response, error) { return s.applied(ctx, q) }
	}
	a, err := applied()
	if err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for at, p := range f.pending {
		if at.council == s.own.council {
			f.recordApplied(p, id, a.Number, f.o.Now())
			f.settle(p)
		}
	}
	return nil
}

// awaits reports whether any tracked purge is still waiting for the given member.
func (f *tracker) awaits(id string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, p := range f.pending {
		if share := p.shares[id]; share != nil && share.isAwaited() {
			return true
		}
	}
	return false
}

// shortenWaits is called when a member does not answer a poll. It asks the leader again how long the purges must wait
// for each member, because the member may have released its lease and stopped after the purges were committed.
func (f *tracker) shortenWaits(s *replica) {
	ctx, cancel := context.WithTimeout(s.ctx, f.o.Heartbeat)
	defer cancel()
	if st, err := s.fetchStanding(ctx); err == nil && st.Leadership != "" {
		f.recordStanding(s, st)
	}
}
