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
	for isLong := false; t.ctx.Err() == nil; {
		t.mu.Lock()
		next, wake := f.nextAction(), f.nextChange()
		f.paused = next == awaitReader
		f.isIdle = f.paused && isLong
		var lookAtClock <-chan time.Time
		if !f.expected.IsZero() {
			lookAtClock = time.After(timing.ExpectCheck)
		}
		t.mu.Unlock()
		if next != awaitReader {
			return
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
