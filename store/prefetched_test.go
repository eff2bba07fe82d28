package store

import (
	"testing"
)

func TestTheFirstReadOfAGuessDoesNotCountAgain(t *testing.T) {
	opt, counted := small(t.TempDir(), newClock()), 0
	opt.OnRead = func(uint64, int, bool) { counted++ }
	s := mustOpen(t, opt)
	defer mustClose(t, s)
	o := newThing("k", "v", 1001)
	o.put(t, s)
	info, _ := s.Info(o.key())
	s.SkipNextRead(o.key(), info.Version, 0, info.Size)
	for reads := 1; reads <= 3; reads++ {
		o.mustReadSmall(t, s)
		if counted != reads {
			t.Errorf("storing and %d reads count as %d requests, want %d", reads, counted, reads)
		}
	}
}
