package flight

import (
	"time"

	"rookery/node/internal/timing"
)

// pause waits until a reader needs more bytes, or nobody does. The GET stays open, so a pause costs no request, unless
// other requests wait for its connection.
func (s *stream) pause() {
	f, t := s.fetch, s.fetch.table
	long := time.NewTimer(timing.LongPause)
	defer long.Stop()
	var needed <-chan struct{}
	for isLong := false; ; {
		wake, isExpecting := f.pauseIfAhead(isLong)
		if wake == nil {
			return
		}
		var lookAtClock <-chan time.Time
		if isExpecting {
			lookAtClock = time.After(timing.ExpectCheck)
		}
		select {
		case <-wake:
		case <-lookAtClock:
		case <-t.ctx.Done():
		case <-needed:
			needed = nil
			s.close()
		case <-long.C:
			isLong = true
			if s.hasPaused = s.body != nil && !f.singleGet; s.hasPaused && s.body.Slot != nil {
				var resume func()
				needed, resume = s.body.Slot.Pause()
				defer resume()
			}
		}
	}
}
