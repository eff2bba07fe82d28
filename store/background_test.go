package store

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

// slowDisks is a store with Options.Background in a bubble. Operations on its segments take time.
type slowDisks struct {
	*Store
	t   *testing.T
	opt Options
	// takes returns how long an operation takes.
	takes atomic.Pointer[func(errorfs.Op) time.Duration]
	// fails returns the error of an operation.
	fails atomic.Pointer[func(errorfs.Op) error]
}

// tickedFS is a simulatedFS.
type tickedFS struct {
	vfs.FS
	ticks <-chan time.Time
}

func (f tickedFS) MaintenanceTicks() <-chan time.Time { return f.ticks }

// onSlowDisks runs a test in a bubble, with a home disk and further ones of 64 MiB each.
func onSlowDisks(t *testing.T, extra []string, test func(*testing.T, *slowDisks)) {
	synctest.Test(t, func(t *testing.T) {
		d := &slowDisks{t: t}
		d.opt = Options{
			Dir: "/home", FS: tickedFS{errorfs.Wrap(newMemFS(), d), time.Tick(tickEvery)}, Capacity: 64 << 20,
			SegmentBytes: 4 << 20, IndexMemory: 4 << 20, Background: true,
		}
		for _, dir := range extra {
			d.opt.Disks = append(d.opt.Disks, Disk{Dir: dir, Capacity: 64 << 20})
		}
		d.Store = mustOpen(t, d.opt)
		defer func() { mustClose(t, d.Store) }()
		test(t, d)
	})
}

func (d *slowDisks) String() string { return "slow disks" }

func (d *slowDisks) MaybeError(op errorfs.Op) error {
	if takes := d.takes.Load(); takes != nil && !strings.Contains(op.Path, "index") {
		time.Sleep((*takes)(op))
	}
	if fails := d.fails.Load(); fails != nil && !strings.Contains(op.Path, "index") {
		return (*fails)(op)
	}
	return nil
}

// delay makes one kind of operation below a directory take the time that takes returns.
func (d *slowDisks) delay(dir string, kind errorfs.OpKind, takes func() time.Duration) {
	d.takes.Store(new(func(op errorfs.Op) time.Duration {
		if op.Kind != kind || !strings.HasPrefix(op.Path, dir) {
			return 0
		}
		return takes()
	}))
}

// freeze makes one kind of operation hang for a while. It returns when that ends.
func (d *slowDisks) freeze(kind errorfs.OpKind, lasts time.Duration) (end time.Time) {
	end = time.Now().Add(lasts)
	d.delay("/home", kind, func() time.Duration { return time.Until(end) })
	return end
}

// awaitFilter waits for the first tick, which builds the filter. Until then, no entries are joined.
func (d *slowDisks) awaitFilter() {
	time.Sleep(tickEvery)
	synctest.Wait()
}

func (d *slowDisks) restart() {
	mustClose(d.t, d.Store)
	d.opt.Metrics = metrics.NewSet()
	d.Store = mustOpen(d.t, d.opt)
}

// inTime fails the test if call takes longer than a caller may wait for a disk.
func inTime(t *testing.T, what string, call func()) {
	t.Helper()
	began := time.Now()
	if call(); time.Since(began) > slowAfter+lookEvery {
		t.Errorf("%s took %v, want at most %v", what, time.Since(began), slowAfter)
	}
}

// infoStory changes the infos of a few keys at random, and keeps what a store should have.
type infoStory struct {
	random *rand.Rand
	want   map[object.Key]object.Info
}

func (y *infoStory) step(t *testing.T, s *Store) {
	t.Helper()
	o := newThing(fmt.Sprint("key", y.random.IntN(20)), fmt.Sprint("v", y.random.IntN(3)), 10)
	key, now := o.key(), time.Now().UTC()
	want, isStored := y.want[key]
	isCurrent := isStored && want.Version == o.version()
	switch y.random.IntN(5) {
	case 0:
		if delete(y.want, key); s.PutInfo(key, new(o.info())) == nil {
			y.want[key] = o.info()
		} else if want.Validated = (time.Time{}); isCurrent {
			y.want[key] = want
		}
	case 1:
		if testkit.Must(t, s.DropInfo(key, o.version())); isCurrent {
			delete(y.want, key)
		}
	case 2:
		if want.Validated = (time.Time{}); (s.Suspect(key, o.version()) == nil) != isCurrent {
			t.Fatalf("got the wrong result of Suspect for %v; is the version current: %t", o, isCurrent)
		} else if isCurrent {
			y.want[key] = want
		}
	default:
		if want.Validated = now; s.Renew(key, o.version(), now, o.purgeIndex()) == nil {
			y.want[key] = want
		}
	}
}

func (y *infoStory) check(t *testing.T, s *Store) {
	t.Helper()
	for i := range 20 {
		key := newThing(fmt.Sprint("key", i), "", 0).key()
		got, ok := s.Info(key)
		if want, isStored := y.want[key]; ok != isStored || got.Version != want.Version || !got.Validated.Equal(want.Validated) {
			t.Fatalf("%v: got the info %s of %v, want %s of %v", key, got.ETag, got.Validated, want.ETag, want.Validated)
		}
	}
}

// Lookups see each change at once, and the disk has the last ones afterwards.
func TestChangesKeepTheirOrderDuringAFreezeOfTwoMinutes(t *testing.T) {
	for seed := range scaled[uint64](5, 1) {
		onSlowDisks(t, nil, func(t *testing.T, d *slowDisks) {
			y, old := infoStory{rand.New(rand.NewPCG(seed, 1)), map[object.Key]object.Info{}}, newThing("old", "v", 100_000)
			old.put(t, d.Store)
			run := func(end time.Time) {
				for time.Now().Before(end) {
					inTime(t, "a change", func() { y.step(t, d.Store) })
					y.check(t, d.Store)
					time.Sleep(time.Duration(y.random.IntN(3)) * scaled(50*time.Millisecond, 500*time.Millisecond))
				}
			}
			run(time.Now().Add(10 * time.Second))
			end := d.freeze(errorfs.OpFileWrite, 2*time.Minute)
			run(end.Add(-time.Second))
			if err := d.Healthy(); !errors.Is(err, ErrHung) {
				t.Errorf("got the health %v during the freeze, want %v", err, ErrHung)
			}
			old.mustHave(t, d.Store)
			run(end.Add(5 * time.Second))
			testkit.Must(t, d.Healthy())
			d.restart()
			y.check(t, d.Store)
			old.mustHave(t, d.Store)
		})
	}
}

func TestAChunkIsReadBeforeAndAfterItsWrite(t *testing.T) {
	onSlowDisks(t, nil, func(t *testing.T, d *slowDisks) {
		d.freeze(errorfs.OpFileWrite, time.Minute)
		o := newThing("queued", "v", object.ChunkBytes)
		data := o.chunk(0)
		d.QueueBlocks(&Blocks{Key: o.key(), Version: o.version(), Size: o.Size, Data: data}, func(error) { clear(data) })
		c, err := d.Chunk(o.key(), o.version(), 0)
		testkit.Must(t, err)
		defer c.Close()
		for _, off := range []int64{0, 70_000} {
			p := make([]byte, 100_000)
			_, err := c.ReadAt(p, off)
			testkit.Must(t, errors.Join(err, o.Check(p, off)))
			d.Flush()
		}
	})
}

func TestAHungDiskTakesLittleMemory(t *testing.T) {
	testkit.Slow(t)
	onSlowDisks(t, nil, func(t *testing.T, d *slowDisks) {
		all := sized("stored", 20_000, 1)
		for _, o := range all {
			o.putInfo(t, d.Store)
		}
		d.Flush()
		d.freeze(errorfs.OpFileWrite, time.Hour)
		validated := time.Now()
		inTime(t, "all changes", func() {
			for _, o := range all {
				o.Object.Version = "w"
				_, _ = d.PutInfo(o.key(), new(o.info())), o.putOnlyChunk(d.Store) // most are refused
			}
		})
		if got := d.reader.queued.bytes + d.chunks.copied.Load(); got > 2*queuedInfoBytes+2*queuedCopyBytes {
			t.Errorf("got %d queued bytes, want at most %d", got, 2*queuedInfoBytes+2*queuedCopyBytes)
		}
		for _, o := range all {
			if info, ok := d.Info(o.key()); ok && info.Version == o.version() && !d.Doubted(validated) {
				t.Fatalf("got the replaced info of %s, want none or a doubted one", o.Key)
			}
		}
	})
}

func TestReadsOfAHungDiskAreMisses(t *testing.T) {
	onSlowDisks(t, nil, func(t *testing.T, d *slowDisks) {
		all := sized("stored", 5<<20, 1<<19)
		for _, o := range all {
			o.put(t, d.Store)
		}
		d.Flush()
		end := d.freeze(errorfs.OpFileReadAt, 2*time.Minute)
		inTime(t, "all reads", func() {
			for _, o := range all {
				if held, err := o.checkChunk(d.Store, 0); held || err != nil {
					t.Errorf("got %t and %v for %s, want a miss", held, err, o.Key)
				}
			}
		})
		time.Sleep(time.Until(end) + time.Second)
		mustKeep(t, d.Store, all)
	})
}

// queue queues an object's only chunk.
func (o thing) queue(s *Store) *Write {
	return s.QueueBlocks(
		&Blocks{Key: o.key(), Version: o.version(), Size: o.Size, PurgeIndex: o.purgeIndex(), Data: o.chunk(0)}, func(error) {})
}

func TestOnlyADiskThatStaysBehindSkipsBytes(t *testing.T) {
	slow := scaled(4*time.Millisecond, 200*time.Millisecond) // a slower disk falls behind after fewer bytes
	for perWrite, wantsSkips := range map[time.Duration]bool{time.Millisecond: false, slow: true} {
		onSlowDisks(t, nil, func(t *testing.T, d *slowDisks) {
			d.delay("/home", errorfs.OpFileWrite, func() time.Duration { return perWrite }) // a chunk needs two
			reserve(d.Store, 100, "reserved")
			d.Prewarm(newThing("prewarmed", "", 0).key())
			data, began := make([]byte, object.ChunkBytes), time.Now()
			isSkipped := func(name string) bool {
				newThing("before", "v", 10).queue(d.Store) // keeps the next write from beginning
				return newThing(name, "v", 10).queue(d.Store).Skip()
			}
			if isSkipped("first") {
				t.Error("got a skipped write at the start, want none")
			}
			for i := 0; time.Since(began) < 2*behindAfter && (wantsSkips || i < scaled(100, 10)); i++ {
				testkit.Must(t, d.PutChunk(object.Key{Name: fmt.Sprint(i)}, object.Version{1}, object.ChunkBytes, 0, object.PurgeIndex{}, data))
			}
			for name, want := range map[string]bool{"plain": wantsSkips, "reserved": false, "prewarmed": false} {
				if got := isSkipped(name); got != want || d.Has(newThing(name, "v", 10).key(), newThing(name, "v", 10).version(), 0) == want {
					t.Errorf("%v for a write: got the skip %t for %s bytes, want %t", perWrite, got, name, want)
				}
			}
			if got := d.Skips(); got != wantsSkips {
				t.Errorf("%v for a write: got Skips %t, want %t", perWrite, got, wantsSkips)
			}
			if time.Sleep(skipsFor); d.Skips() || isSkipped("later") {
				t.Error("got skips after a quiet minute, want none")
			}
		})
	}
}

func TestALimpingDiskDelaysOnlyItsOwnWrites(t *testing.T) {
	for _, dir := range []string{"/home", "/a"} {
		onSlowDisks(t, []string{"/a"}, func(t *testing.T, d *slowDisks) {
			d.delay(dir, errorfs.OpFileWrite, func() time.Duration { return 800 * time.Millisecond })
			all, began := sized("new", 20<<20, 1<<20), time.Now()
			for _, o := range all {
				o.put(t, d.Store)
			}
			if d.Flush(); time.Since(began) > 2*time.Second {
				t.Errorf("%s limps: the writes took %v, want the time of a write or two", dir, time.Since(began))
			}
			mustKeep(t, d.Store, all)
			d.takes.Store(nil)
			time.Sleep(2 * retryAfter)
			for _, o := range sized("later", 24<<20, scaled[int64](100_000, 500_000)) {
				o.put(t, d.Store)
			}
			for d.Flush(); d.Disks()[0].Used < 12<<20 || d.Disks()[1].Used < 12<<20; {
				t.Fatalf("%s has recovered: got the disks %+v, want segments on both", dir, d.Disks())
			}
		})
	}
}

func TestCloseDoesNotWaitForAllRecordsOfASlowDisk(t *testing.T) {
	onSlowDisks(t, nil, func(t *testing.T, d *slowDisks) {
		all := sized("old", 100, 1)
		for _, o := range all {
			o.put(t, d.Store)
		}
		d.Flush()
		d.delay("/home", errorfs.OpFileWrite, func() time.Duration { return 800 * time.Millisecond })
		for _, o := range all {
			newThing(o.Key, "new", 1).put(t, d.Store)
		}
		began := time.Now()
		if d.restart(); time.Since(began) > 2*slowAfter {
			t.Errorf("the restart took %v, want at most %v", time.Since(began), 2*slowAfter)
		}
		for _, o := range all {
			if info, _ := d.Info(o.key()); info.Version == o.version() {
				t.Fatalf("got the replaced info of %s, want the new one or none", o.Key)
			}
		}
	})
}

// Paused readers have a chunk of every segment open.
func TestPausedReadersHoldNoSpace(t *testing.T) {
	opt := roomy(t)
	opt.Background, opt.Capacity = true, 3<<20
	s := mustOpen(t, opt)
	defer mustClose(t, s)
	open := map[thing]*Chunk{}
	for _, o := range sized("old", 3<<19, 100_000) {
		o.put(t, s)
		s.Flush()
		c, err := s.Chunk(o.key(), o.version(), 0)
		testkit.Must(t, err)
		defer c.Close()
		open[o] = c
	}
	for _, o := range sized("scan", opt.Capacity, 100_000) {
		o.put(t, s)
		s.Flush()
	}
	fresh := sized("new", opt.Capacity/6, 100_000)
	for _, o := range fresh {
		o.put(t, s)
	}
	if s.Flush(); stored(s, fresh) != len(fresh) || s.Stats().Used > opt.Capacity {
		t.Errorf("got %d of %d new objects in %d bytes, want all in %d", stored(s, fresh), len(fresh), s.Stats().Used, opt.Capacity)
	}
	for o, c := range open {
		p := make([]byte, o.Size)
		if n, err := c.ReadAt(p, 0); o.Check(p[:n], 0) != nil || err != nil && !errors.Is(err, ErrMiss) {
			t.Errorf("%s: got %d bytes and %v, want the right bytes or a miss", o.Key, n, err)
		}
	}
	if got := s.Stats().CorruptRecords; got != 0 {
		t.Errorf("got %d corrupt records, want none", got)
	}
}
