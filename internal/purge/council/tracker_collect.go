package council

import (
	"context"
	"time"

	"rookery/internal/lib/pause"
)

// collect asks the leader for the members' confirmations until all tracked entries are complete.
func (f *tracker) collect() {
	for last := uint64(0); ; {
		s, err := f.host.present()
		number := f.nextToCollect(s)
		if number == 0 {
			return
		}
		// Pause before asking for the same index again. The leader responds at once if the only missing member is one
		// that it has removed, so this loop would otherwise spin.
		if err == nil && number == last {
			err = pause.For(f.closing, f.o.Heartbeat/100)
		}
		last = number
		if err == nil {
			err = f.collectOnce(s, number)
		}
		if err != nil {
			f.pollInstead()
			return
		}
	}
}

// nextToCollect stops tracking the complete entries, and returns the lowest index of the remaining entries. If none
// remain it returns 0, and the caller must stop. s is nil while the node has no council.
func (f *tracker) nextToCollect(s *replica) (lowest uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for at, p := range f.pending {
		if f.updateComplete(p); p.complete || s != nil && at.council != s.own.council {
			delete(f.pending, at)
		} else if lowest == 0 || at.number < lowest {
			lowest = at.number
		}
	}
	f.isCollecting = lowest != 0
	return lowest
}

// collectOnce asks the leader once for the confirmations of an index. It lets the leader delay its response only
// briefly: an awaited member may release its lease meanwhile, and this node learns of that only from a response.
func (f *tracker) collectOnce(s *replica, number uint64) error {
	ctx, cancel := context.WithTimeout(s.ctx, f.o.Heartbeat)
	defer cancel()
	a, err := s.callLeader(ctx, &request{Op: opCollect, Number: number, Wait: f.o.Heartbeat / 4})
	switch {
	case err != nil:
		return err
	case a.Standing == nil:
		return errFrame
	}
	f.recordStanding(s, a.Standing)
	return nil
}

// pollInstead polls the members for all tracked entries.
func (f *tracker) pollInstead() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.isCollecting = false
	for _, p := range f.pending {
		f.startPolls(p)
	}
}

// recordStanding updates the tracked entries from a newer standing. It records the confirmations, and shortens the wait
// for a member if st shows that the member's lease ends sooner.
func (f *tracker) recordStanding(s *replica, st *standing) {
	f.mu.Lock()
	defer f.mu.Unlock()
	now := f.o.Now()
	for at, p := range f.pending {
		if at.council != s.own.council || at.number > st.Applied {
			continue
		}
		for id, share := range p.shares {
			if end := now.Add(st.wait(id)); end.Before(share.end) {
				share.end = end
			}
		}
		f.recordApplied(p, st.Leader, st.Applied, now)
		f.recordConfirmed(p, st)
	}
}

// recordConfirmed records the confirmations of a standing. The caller holds mu.
func (f *tracker) recordConfirmed(p *trackedIndex, st *standing) {
	now := f.o.Now()
	for i, c := range st.Confirmed[:min(len(st.Confirmed), len(st.Members))] {
		f.recordApplied(p, st.Members[i], c.Number, now.Add(-time.Duration(c.Ago)*time.Millisecond))
	}
	f.settle(p)
}
