package store

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"rookery/internal/testkit"
)

// syncAll makes everything durable that a store has written.
func syncAll(t *testing.T, s *Store) {
	t.Helper()
	for _, seg := range s.segments.sorted() {
		testkit.Must(t, seg.sync())
	}
	testkit.Must(t, s.db.usable().sync())
}

// The power is cut just after each eviction. Only the deletion of the victim has reached the disk by itself.
func TestCopiesAreDurableBeforeTheirSourceIsDeleted(t *testing.T) {
	testkit.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		disk, model := vfs.NewCrashableMem(), shards("model/", 100)
		s := openFull(t, newClock(), func(o *Options) { o.FS = disk })
		reserve(s, 110, "model/")
		for _, o := range model {
			readAll(t, s, o, newThing("other/"+o.Key, "1", shardBytes))
		}
		syncAll(t, s)
		for i := range 16 {
			fill(t, s, fmt.Sprint("scan", i, "/"), 1)
			testkit.Must(t, s.dir.sync(s.dir.segmentDir()))
			mustKeep(t, openFull(t, newClock(), func(o *Options) {
				o.FS, o.Capacity = disk.CrashClone(vfs.CrashCloneCfg{}), 2*o.Capacity
			}), model)
		}
		if s.Stats().ReinsertedBytes == 0 {
			t.Error("got no copies, want some")
		}
	})
}

func TestRecordsThatAPowerCutHasLostAreNotCorrupt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, percent := range scaled([]int{0, 50, 90}, []int{50}) {
			disk, all := vfs.NewCrashableMem(), shards("new/", 100)
			s := openFull(t, newClock(), func(o *Options) { o.FS = disk })
			readAll(t, s, all...)
			testkit.Must(t, s.dir.sync(s.dir.segmentDir()))
			testkit.Must(t, s.db.usable().sync())
			after := openFull(t, newClock(), func(o *Options) {
				o.FS = disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: rand.New(rand.NewPCG(1, 2))})
			})
			hits := readAll(t, after, all...)
			if lost, corrupt := after.counts.lost.Get(), after.Stats().CorruptRecords; lost == 0 || corrupt > 0 {
				t.Errorf("%d %% have reached the disk: got %d hits, %d lost and %d corrupt records, want only lost ones",
					percent, hits, lost, corrupt)
			}
		}
	})
}

// entries returns the number of records' entries in the index.
func entries(t *testing.T, s *Store) (n int) {
	t.Helper()
	it, err := s.db.usable().db.newIterator(nil, []byte{infoPrefix + 1})
	testkit.Must(t, err)
	for more := it.First(); more; more = it.Next() {
		n++
	}
	testkit.Must(t, it.Close())
	return n
}

func TestEvictionReadsLargePiecesAndTheIndexStaysBounded(t *testing.T) {
	testkit.Slow(t)
	disk := &countingFS{FS: newMemFS()}
	s := openFull(t, newClock(), func(o *Options) { o.FS = disk })
	all := sized("small", 4*s.opt.Capacity, 2000)
	for _, o := range all {
		o.put(t, s)
	}
	if got, evicted := disk.reads.Load(), int64(s.Stats().EvictedRecords); got > evicted/10 {
		t.Errorf("got %d reads for %d evicted records, want at most a tenth as many", got, evicted)
	}
	if got, live := entries(t, s), 2*stored(s, all); got > live*13/10 {
		t.Errorf("got %d entries for %d records, want at most 1.3 times as many", got, live)
	}
}

func TestADiskThatRefusesWritesKeepsItsBytesUsable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, cause := range []error{syscall.ENOSPC, syscall.EROFS} {
			clock, bad, all := newClock(), &faults{}, shards("old/", 300)
			s := openFull(t, clock, func(o *Options) { o.FS, o.Background = errorfs.Wrap(tickedFS{FS: newMemFS()}, bad), true })
			readAll(t, s, all...)
			s.Flush()
			bad.set(0, func(op errorfs.Op) error {
				if op.Kind.ReadOrWrite() == errorfs.OpIsWrite && (op.Kind != errorfs.OpRemove || cause != syscall.ENOSPC) &&
					!strings.HasSuffix(op.Path, "segments") {
					return cause
				}
				return nil
			})
			replaced, dropped := all[len(all)-1], all[len(all)-2]
			check := func(when string) {
				t.Helper()
				if got := stored(s, all); got < len(all)*9/10 || stored(s, []thing{replaced, dropped}) > 0 {
					t.Fatalf("%v, %s: got %d of %d objects, want nine tenths, and not the two outdated ones", cause, when, got, len(all))
				}
			}
			_ = s.db.usable().sync() // the index fails
			testkit.Must(t, s.DropInfo(dropped.key(), dropped.version()))
			if err := s.PutInfo(replaced.key(), new(newThing(replaced.Key, "2", 1).info())); !errors.Is(err, ErrFull) {
				t.Errorf("%v: got %v for a new info, want %v", cause, err, ErrFull)
			}
			for round := range scaled(10, 2) {
				s.Flush()
				clock.Advance(retryAfter)
				s.maintenance.tick()
				check(fmt.Sprint("round ", round))
			}
			if info, _ := s.Info(all[100].key()); s.Healthy() == nil || !s.Doubted(info.Validated) {
				t.Errorf("%v: got a healthy store or a trusted info, want neither", cause)
			}
			all[100].mustHave(t, s)
			bad.set(0, nil)
			settle(t, s, clock)
			s.Flush()
			if check("afterwards"); s.reader.queued.bytes != 0 {
				t.Errorf("%v: got %d queued bytes after the recovery, want none", cause, s.reader.queued.bytes)
			}
		}
	})
}
