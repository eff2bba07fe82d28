package events

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/lib/wakeup"
	"rookery/internal/purge"
)

func TestReplayAddsOnlyWhatTheJournalLacks(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		start := w.open("").Cursor()
		w.apply(objects("saved"))
		w.pass(saveEvery)
		w.apply(objects("lost"))
		w.disk.broken.Store(true) // a crash
		w.Stop(t.Context())
		w.disk.broken.Store(false)
		w.start()
		w.apply()
		w.apply(objects("saved"))
		w.apply(objects("lost"))
		w.expect(w.open(start), "changed saved", "changed lost")
	})
}

func TestGapGivesAResetWhenItsPurgesAreComplete(t *testing.T) {
	bubble(t, func(_ *testing.T, w *world) {
		r := w.open("")
		w.expect(r)
		start, complete := r.Cursor(), w.hold()
		w.state.Pass(10) // by a snapshot
		w.apply()
		wakeup.Send(r.ready)
		w.expect(r)
		complete()
		w.expect(r, reset)
		w.apply(objects("a"))
		w.expect(r, "changed a")
		w.restart()
		w.expect(w.open(start), reset)
		w.expect(w.open(w.journal.Load().seal.cursor(endOf(10))), "changed a")
	})
}

func TestJournalStaysWithinItsLimits(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.limits.DiskBytes = 300 << 10
		w.Start(t.Context(), w.limits)
		start := w.open("").Cursor()
		w.fill(10)
		recent := w.open("").Cursor()
		want := w.fill(4)
		w.pass(2 * saveEvery)
		if size := w.disk.bytes(); size > w.limits.DiskBytes {
			t.Errorf("%d bytes on the disk", size)
		}
		w.restart()
		w.expect(w.open(start), reset)
		w.pass(w.limits.Keep - time.Minute)
		w.expect(w.open(recent), want...)
		w.pass(w.limits.Keep / 10)
		w.expect(w.open(recent), reset)
		if size := w.disk.bytes(); size > 100 {
			t.Errorf("%d bytes on the disk after all events have expired", size)
		}
	})
}

func TestFailingDiskLosesOnlyOldEvents(t *testing.T) {
	bubble(t, func(_ *testing.T, w *world) {
		start := w.open("").Cursor()
		w.apply(objects("old"))
		w.restart()
		live := w.open("")
		recent := live.Cursor()
		w.apply(objects("a"))
		w.pass(saveEvery)
		w.disk.broken.Store(true)
		w.apply(objects("b"))
		w.pass(3 * saveEvery)
		w.expect(live, "changed a", "changed b")
		w.expect(w.open(start), reset)
		w.disk.broken.Store(false)
		w.restart()
		w.expect(w.open(start), reset)
		w.expect(w.open(recent), "changed a", "changed b")
	})
}

func TestHangingDiskDelaysNothing(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		live, slow := w.open(""), w.open("")
		hung := make(chan struct{})
		defer close(hung)
		w.disk.hung.Store(&hung)
		w.pass(saveEvery)
		for range 270 {
			w.expect(live, w.fill(1)...)
		}
		if held := w.journal.Load().tailBytes; held > unsavedTailBytes {
			t.Errorf("%d bytes are in memory", held)
		}
		w.expect(slow, reset)
	})
}

func TestDamagedJournalGivesAReset(t *testing.T) {
	for name, key := range map[string]func(j *journal) []byte{
		"head":    func(*journal) []byte { return []byte(headKey) },
		"summary": func(j *journal) []byte { return j.key(summaryKeys, 2) },
		"records": func(j *journal) []byte { return j.key(recordsKeys, 2) },
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, w *world) {
				start, damaged := w.open("").Cursor(), key(w.journal.Load())
				w.apply(objects("a"))
				w.Stop(t.Context())
				if err := w.disk.Write(nil, [][2][]byte{{damaged, {9}}}); err != nil {
					t.Fatal(err)
				}
				w.restart()
				w.expect(w.open(start), reset)
			})
		})
	}
}

func TestNewCouncilStartsANewJournal(t *testing.T) {
	bubble(t, func(_ *testing.T, w *world) {
		r := w.open("")
		old := r.Cursor()
		w.apply(objects("old"))
		w.pass(saveEvery)
		w.join(2)
		w.apply()
		w.expectEnd(r, ErrNoLease)
		start := w.open("").Cursor()
		w.apply(objects("new"))
		w.expect(w.open(old), reset)
		w.expect(w.open(start), "changed new")
	})
}

func TestTimeWithoutEventsIsAGap(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		start := w.open("").Cursor()
		w.apply(objects("a"))
		w.Erase(t.Context())
		w.apply(objects("unrecorded"))
		if size := w.disk.bytes(); size > 0 {
			t.Errorf("%d bytes are left on the disk", size)
		}
		w.Start(t.Context(), w.limits)
		synctest.Wait()
		w.expect(w.open(start), reset)
		w.expect(w.open(""))
	})
}

func TestStoppedFeedOpensNothing(t *testing.T) {
	set := metrics.NewSet()
	f := New(Options{Metrics: set, Disk: func(context.Context) (Disk, error) {
		t.Fatal("the disk was opened")
		return nil, nil
	}})
	step := &purge.Step{Council: [16]byte{1}, Number: 1, Orders: []purge.Order{objects("a")}}
	if n := testing.AllocsPerRun(10, func() { f.Record(step) }); n > 0 {
		t.Errorf("%v allocations for a step", n)
	}
	f.Erase(t.Context())
	f.Stop(t.Context())
	if names := set.ListMetricNames(); len(names) > 0 {
		t.Errorf("metrics %q", names)
	}
}

func FuzzDecodeRecords(f *testing.F) {
	r := record{position{5, 1}, objects("a").Scopes[0], Details{HasSize: true, Size: 3, ETag: "e", Time: time.UnixMilli(9)}}
	f.Add(appendRecord(nil, &r), uint64(5))
	f.Fuzz(func(t *testing.T, b []byte, last uint64) {
		records, err := decodeRecords(b, last)
		if err != nil {
			return
		}
		b = nil
		for i := range records {
			b = appendRecord(b, &records[i])
		}
		if again, err := decodeRecords(b, last); err != nil || !slices.Equal(again, records) {
			t.Errorf("%+v became %+v, %v", records, again, err)
		}
	})
}

func FuzzDecodeHead(f *testing.F) {
	f.Add(newJournal([16]byte{1}).encodeHead(extent{floor: 3, through: 300}))
	f.Fuzz(func(t *testing.T, b []byte) {
		j, err := decodeHead(b)
		if err != nil {
			return
		}
		again, err := decodeHead(j.encodeHead(j.extent()))
		if err != nil || again.extent() != j.extent() || again.council != j.council || j.floor > j.through {
			t.Errorf("%+v, %v", j.extent(), err)
		}
	})
}
