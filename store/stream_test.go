package store

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

const (
	laneSegment = 3*laneObject + 16<<10
	laneObject  = HotMax + 1000
)

// newLaneRack opens a store of four disks with three lanes, whose active segment has a record.
func newLaneRack(t *testing.T) *rack {
	t.Helper()
	r := newRack(t, 1)
	r.opt.SegmentBytes, r.opt.Capacity = laneSegment, 26*laneSegment
	for i := range r.opt.Disks {
		r.opt.Disks[i].Capacity = 24 * laneSegment
	}
	r.restart(r.opt.Disks...)
	newThing("first", "v", 10).put(t, r.Store)
	return r
}

func (o thing) putOnlyChunk(s *Store) error {
	return s.PutChunk(o.key(), o.version(), o.Size, 0, o.purgeIndex(), o.chunk(0))
}

// putBesideWriter stores large chunks while the writer counts as busy with another one.
func (r *rack) putBesideWriter(prefix string, count int) (all []thing) {
	r.writer.probation.isBusy.Store(true)
	defer r.writer.probation.isBusy.Store(false)
	for i := range count {
		all = append(all, newThing(fmt.Sprint(prefix, i), "v", laneObject))
		testkit.Must(r.t, all[i].putOnlyChunk(r.Store))
	}
	return all
}

// chunksOf returns how many of the objects' chunks are stored. Each must have the right bytes.
func (r *rack) chunksOf(all []thing) (stored int) {
	for _, o := range all {
		hit, err := o.checkChunk(r.Store, 0)
		if testkit.Must(r.t, err); hit {
			stored++
		}
	}
	return stored
}

func TestALaneWritesWhileTheWriterIsBusy(t *testing.T) {
	r := newLaneRack(t)
	all := r.putBesideWriter("opens", 1)
	r.writer.active().mu.Lock()
	stored := make(chan error)
	beside := newThing("beside", "v", laneObject)
	r.writer.probation.isBusy.Store(true)
	go func() { stored <- beside.putOnlyChunk(r.Store) }()
	testkit.Must(t, <-stored)
	r.writer.active().mu.Unlock()
	all = append(append(all, beside), r.putBesideWriter("more", 45)...) // many segments
	if n := r.chunksOf(all); n != len(all) {
		t.Errorf("%d of %d chunks are stored", n, len(all))
	}
	r.restart(r.opt.Disks...)
	if n := r.chunksOf(all); n != len(all) {
		t.Errorf("%d of %d chunks are stored after a restart", n, len(all))
	}
}

// A start indexes the records behind the tail again. It would bring back a lane's chunk that was deleted since.
func TestLanesLieBeforeTheTail(t *testing.T) {
	r := newLaneRack(t)
	o := r.putBesideWriter("deleted", 1)[0]
	testkit.Must(t, r.db.usable().delete(chunkKey(nil, o.key().Hash(), o.version(), 0)))
	r.restart(r.opt.Disks...)
	if r.chunksOf([]thing{o}) != 0 {
		t.Error("the chunk has come back")
	}
}

func TestAnOpenLaneIsNotEvicted(t *testing.T) {
	testkit.Slow(t)
	r := newLaneRack(t)
	open := r.putBesideWriter("open", 1)
	for i := range 2 * r.space.capacity / laneObject {
		testkit.Must(t, newThing(fmt.Sprint("later", i), "v", laneObject).putOnlyChunk(r.Store))
	}
	if r.chunksOf(r.putBesideWriter("next", 1))+r.chunksOf(open) != 2 {
		t.Error("the lane has lost a chunk")
	}
}

// Many writers overfill the disks, of which one fails meanwhile.
func TestLanesWithAFullCacheAndAFailingDisk(t *testing.T) {
	r := newLaneRack(t)
	const writers, each = 8, 64
	var all [writers][]thing
	var done sync.WaitGroup
	for w := range all {
		done.Go(func() {
			for i := range each {
				if w == 0 && i == each/2 {
					r.fail()
				}
				o := newThing(fmt.Sprint(w, "/", i), "v", laneObject)
				all[w] = append(all[w], o)
				_ = o.putOnlyChunk(r.Store) // the disks may be full for a moment
				if used := r.space.used(); used > r.space.capacity {
					t.Errorf("%d bytes are used of %d", used, r.space.capacity)
				}
			}
		})
	}
	done.Wait()
	r.mend()
	for _, own := range all {
		r.chunksOf(own)
	}
	// Each chunk is read at once: the next one may end its segment, which the full store may then evict.
	for i := range 40 {
		if r.chunksOf(r.putBesideWriter(fmt.Sprint("last", i), 1)) != 1 {
			t.Fatalf("chunk %d after the failure is not stored", i)
		}
	}
}

// BenchmarkFill stores chunks on four disks from all processors. With -mutexprofile it shows where they wait.
func BenchmarkFill(b *testing.B) {
	opt := Options{FS: vfs.Default, Dir: b.TempDir(), Capacity: 2 << 30}
	for range 3 {
		opt.Disks = append(opt.Disks, Disk{Dir: b.TempDir(), Capacity: 2 << 30})
	}
	s, err := Open(opt)
	testkit.Must(b, err)
	defer s.Close()
	data := make([]byte, object.ChunkBytes)
	var last atomic.Int64
	b.SetBytes(object.ChunkBytes)
	b.ResetTimer()
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			key := object.Key{Bucket: "b", Name: fmt.Sprint(last.Add(1))}
			if err := s.PutChunk(key, object.Version{1}, object.ChunkBytes, 0, object.PurgeIndex{}, data); err != nil {
				b.Error(err)
			}
		}
	})
}

func TestLanesFollowTheProcessorsAndTheDisks(t *testing.T) {
	for _, c := range []struct{ processors, disks, segments, want int }{
		{2, 1, 16384, 0}, {8, 1, 16384, 3}, {64, 1, 16384, 15}, {64, 1, 100, 0}, {64, 1, 800, 6}, {2, 3, 16384, 5}, {32, 3, 16384, 15},
	} {
		s := &space{capacity: int64(c.segments), segmentBytes: 1, volumes: make([]*volume, c.disks)}
		if got := laneCount(s, c.processors); got != c.want {
			t.Errorf("%+v: got %d lanes", c, got)
		}
	}
}
