package store

import (
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

// Concurrent fetches queue their infos and their bytes in any order. Groups and segments end at any of these records.
func TestSmallObjectsOfAGroupShareWritesAndTakeOneRead(t *testing.T) {
	for size, mostWrites := range map[int64]int64{2 << 10: 100, 60 << 10: 200, HotMax: 200} {
		onSlowDisks(t, nil, func(t *testing.T, d *slowDisks) {
			var writes atomic.Int64
			d.delay("/home", errorfs.OpFileWrite, func() time.Duration { writes.Add(1); return 0 })
			var all, fetching []thing
			for random := rand.New(rand.NewPCG(1, 2)); len(all) < int(min(10<<20/size, 2500)); {
				if len(fetching) == 0 || len(fetching) < 4 && random.IntN(2) == 0 {
					o := newThing(fmt.Sprint("k", len(all), "-", random.Int()), "v", size)
					o.putInfo(t, d.Store)
					fetching = append(fetching, o)
					continue
				}
				fetching[0].queue(d.Store)
				all, fetching = append(all, fetching[0]), fetching[1:]
			}
			time.Sleep(groupWait)
			synctest.Wait()
			if got := writes.Load(); got > mostWrites {
				t.Errorf("got %d writes for %d objects of %d bytes, want at most %d", got, len(all), size, mostWrites)
			}
			for _, o := range all {
				hit := d.ReadSmall(o.key(), false, func(*Hit) bool { return true })
				if hit == nil {
					t.Fatalf("got no hit with one read for %s of %d bytes, want one", o.Key, size)
				}
				testkit.Must(t, o.Check(hit.Body, 0))
				hit.Release()
			}
			d.restart()
			mustKeep(t, d.Store, all)
		})
	}
}

// A write that fails in the middle of a group leaves whole records in the file, which have no index entry to drop.
func TestADroppedInfoOfAFailedGroupDoesNotReturn(t *testing.T) {
	onSlowDisks(t, nil, func(t *testing.T, d *slowDisks) {
		old, all := newThing("old", "v", 100), sized("new", 6*60<<10, 60<<10)
		old.put(t, d.Store)
		d.Flush()
		var writes atomic.Int64
		d.fails.Store(new(func(op errorfs.Op) error {
			if op.Kind == errorfs.OpFileWrite && writes.Add(1) == 2 {
				return syscall.EIO
			}
			return nil
		}))
		for _, o := range all {
			o.put(t, d.Store)
		}
		if d.Flush(); writes.Load() != 2 {
			t.Fatalf("got %d writes, want one that succeeds and one that fails", writes.Load())
		}
		for _, o := range all {
			testkit.Must(t, d.DropInfo(o.key(), object.Version{}))
		}
		d.restart()
		old.mustHave(t, d.Store)
		for _, o := range all {
			if _, ok := d.Info(o.key()); ok {
				t.Errorf("got the dropped info of %s, want none", o.Key)
			}
		}
	})
}

func TestTheLastVersionIsTheLatestOfAGroup(t *testing.T) {
	onSlowDisks(t, nil, func(t *testing.T, d *slowDisks) {
		var o thing
		expectLatest := func() {
			t.Helper()
			if got, ok := d.LastVersion(o.key()); !ok || got != o.version() {
				t.Errorf("got the version %x, want %x", got, o.version())
			}
		}
		for version := range 20 {
			o = newThing("k", fmt.Sprint(version), 100)
			o.queue(d.Store)
			expectLatest()
		}
		d.Flush()
		expectLatest()
	})
}
