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
		// Pause before asking for the same index again, so that this loop does not spin. The leader normally delays its
		// response. But it responds at once if it has removed the only member that this node still waits for.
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

// nextToCollect stops tracking the complete log entries, and returns the lowest index of the remaining entries. If no
// entry remains, it returns 0, and the caller must stop collecting. s is nil while the node has no council.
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

// collectOnce asks the leader once which members have applied a log index. It lets the leader delay the response only
// briefly. A member that the purge waits for may release its lease meanwhile, and this node learns of the release only
// from a response.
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

// pollInstead stops asking the leader, and starts to poll the members directly for all tracked log entries.
func (f *tracker) pollInstead() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.isCollecting = false
	for _, p := range f.pending {
		f.startPolls(p)
	}
}

// recordStanding updates the tracked log entries from a newer report of the leader, st. It records which members have
// applied each entry, and shortens the wait for a member if st shows that the member's lease ends sooner.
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

// recordConfirmed records which members have applied the log entry p, according to the leader's report st. The caller
// holds mu.
func (f *tracker) recordConfirmed(p *trackedIndex, st *standing) {
	now := f.o.Now()
	for i, c := range st.Confirmed[:min(len(st.Confirmed), len(st.Members))] {
		f.recordApplied(p, st.Members[i], c.Number, now.Add(-time.Duration(c.Ago)*time.Millisecond))
	}
	f.settle(p)
}
