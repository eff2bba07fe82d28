package store

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestAHandOverEvictsOnlyWhatWasNotRead(t *testing.T) {
	const size = 200 << 10
	for name, c := range map[string]struct {
		unread, read int
		again        int // further passes over the objects that are read
		restartedAgo time.Duration
		least, most  int // of the offered objects that are admitted
	}{
		"half is unread":       {unread: 70, read: 70, least: 50, most: 90},
		"all is read":          {read: 140, most: 20},
		"just after a restart": {unread: 70, read: 70, restartedAgo: time.Second, most: 20},
		"busy after a restart": {unread: 70, read: 70, again: 4, restartedAgo: time.Second, least: 40, most: 90},
		"long after a restart": {unread: 70, read: 70, restartedAgo: time.Hour, least: 40, most: 90},
		"the disk is not full": {read: 20, least: 100, most: 100},
	} {
		t.Run(name, func(t *testing.T) {
			clock := newClock()
			opt := small(t.TempDir(), clock)
			opt.Capacity, opt.SegmentBytes, opt.HotBytes, opt.Metrics = 34<<20, 1<<20, 0, nil
			s := mustOpen(t, opt)
			defer func() { mustClose(t, s) }()
			var own []thing
			for i := range c.read + c.unread {
				own = append(own, newThing(fmt.Sprint("own", i), "1", size))
				own[i].put(t, s)
			}
			if c.restartedAgo > 0 {
				mustClose(t, s)
				s = mustOpen(t, opt)
				clock.Advance(c.restartedAgo)
			}
			for _, o := range slices.Repeat(own[:c.read], 1+c.again) {
				o.mustHave(t, s)
			}
			var admitted []thing
			for i := range 100 {
				if o := newThing(fmt.Sprint("offered", i), "1", size); s.AdmitsHandOver(o.key(), 0, size) {
					o.put(t, s)
					admitted = append(admitted, o)
				}
			}
			if got := len(admitted); got < c.least || got > c.most {
				t.Errorf("%d objects were admitted, want %d to %d", got, c.least, c.most)
			}
			for _, o := range append(admitted, own[:c.read]...) {
				o.mustHave(t, s)
			}
		})
	}
}
