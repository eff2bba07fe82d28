package savings

import (
	"testing"
	"time"

	"rookery/internal/object"
)

func TestSinceStartLeavesOutEarlierProcesses(t *testing.T) {
	d := newDisk(t)
	read := func(l *Ledger, times int) {
		for range times {
			l.CountRead("b", "k", object.SourceHot, 1)
		}
		d.flush(l)
	}
	expect := func(l *Ledger, from time.Time, want uint64) {
		t.Helper()
		if got, err := l.SinceStart(from); err != nil || got.Reads() != want {
			t.Fatalf("from %v: got %v and %v, want %d reads", from, got, err, want)
		}
	}
	earlier := d.open()
	read(earlier, 1000)
	d.now = d.now.Add(time.Hour)
	d.flush(earlier)
	read(earlier, 100)

	l, dayBefore := d.open(), d.now.Add(-24*time.Hour)
	read(l, 10)
	expect(l, dayBefore, 10)
	d.now = d.now.Add(time.Hour)
	d.flush(l)
	read(l, 1)
	expect(l, dayBefore, 11)
	expect(l, d.now, 1)
}
