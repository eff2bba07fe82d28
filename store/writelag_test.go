package store

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyTheDisksOwnTimeMakesItBehind(t *testing.T) {
	for name, c := range map[string]struct {
		writers       int
		took, offDisk time.Duration // for a MiB
		want          bool
	}{
		"a slow disk":                   {1, 20 * time.Millisecond, time.Millisecond, true},
		"a slow disk with many writers": {16, 200 * time.Millisecond, 0, true},
		"a fast disk with many writers": {16, 20 * time.Millisecond, 0, false},
		"a busy processor":              {1, 20 * time.Millisecond, 19 * time.Millisecond, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newPace(true)
			var writers sync.WaitGroup
			for range c.writers {
				writers.Go(func() {
					for range 20 * time.Second / c.took {
						began := p.begin()
						time.Sleep(c.took)
						p.end(new(volume), began, c.offDisk, 1<<20)
					}
				})
			}
			writers.Wait()
			if got := p.isBehind(); got != c.want {
				t.Errorf("%s: got behind %v, want %v", name, got, c.want)
			}
		})
	}
}
