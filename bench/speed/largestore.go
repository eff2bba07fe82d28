//go:build linux

package speed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"

	"rookery/bench/rounds"
	"rookery/internal/object"
	"rookery/store"
)

// This file measures two limits of a large node on a store in this process.

const fillRow, victimRow = "fill", "victim"

func compareLargeStore(ctx context.Context, o *options, shared *setup) (all []*result, err error) {
	for _, r := range []struct {
		name, title string
		bar         float64
		measure     func(ctx context.Context, dir string, found *cost) error
	}{
		{fillRow, "the busiest writer, for a GB of fills", 200, measureFills},
		{victimRow, "an eviction among 16,384 segments", 5, measureVictims},
	} {
		if !isChosen(o.only, r.name) || o.profiles != "" {
			continue
		}
		found := &result{Row: r.name, Title: r.title, Cost: &cost{Bar: r.bar}}
		if err := r.measure(ctx, shared.dir, found.Cost); err != nil {
			return nil, err
		}
		all = append(all, found)
	}
	printCosts(o.out, "CPU time in ms", all...)
	return all, nil
}

// threadTime returns the CPU time of the calling thread in milliseconds.
func threadTime() float64 {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t) // every thread has this clock
	return float64(t.Nano()) / float64(time.Millisecond)
}

// measureFills writes 16 objects at once to a store of 1 TiB on a machine with 32 processors.
func measureFills(ctx context.Context, dir string, found *cost) error {
	const objects, chunks = 16, 128
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(32))
	s, err := store.Open(store.Options{Dir: dir, Capacity: 1 << 40, Background: true})
	if err != nil {
		return err
	}
	var mu sync.Mutex
	first, used, data := map[int]float64{}, map[int]float64{}, make([]byte, object.ChunkBytes)
	written := func(failure error) { // the writer calls it
		runtime.LockOSThread()
		now, thread := threadTime(), unix.Gettid()
		mu.Lock()
		defer mu.Unlock()
		first[thread] = cmp.Or(first[thread], now)
		used[thread], err = now-first[thread], cmp.Or(err, failure)
	}
	for n := int64(0); n < objects*chunks && ctx.Err() == nil; n++ {
		s.QueueBlocks(&store.Blocks{
			Key: object.Key{Bucket: bucket, Name: fmt.Sprint(n % objects)}, Size: chunks * object.ChunkBytes,
			Offset: n / objects * object.ChunkBytes, Data: data,
		}, written)
	}
	s.Flush()
	if err := errors.Join(err, ctx.Err(), s.Close()); err != nil {
		return err
	}
	gigabytes := float64(objects*chunks-len(used)) * object.ChunkBytes / 1e9 // without each writer's first chunk
	found.Figure = slices.Max(slices.Collect(maps.Values(used))) / gigabytes
	found.Details = fmt.Sprintf("%.1f GB/s by calculation, with %d writers", 1000/found.Figure, len(used))
	return nil
}

// measureVictims evicts from a store in memory whose segments have one record each. A third of them are read again.
func measureVictims(ctx context.Context, _ string, found *cost) (err error) {
	const segments, segmentBytes, forIndex = 16384, 16 << 10, 6 << 20
	s, err := store.Open(store.Options{
		Dir: "/", FS: vfs.NewMem(), Capacity: segments*segmentBytes + forIndex, SegmentBytes: segmentBytes,
		IndexMemory: 4 << 20,
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	keyOf := func(n int) object.Key { return object.Key{Bucket: bucket, Name: fmt.Sprint(n)} }
	data, random := make([]byte, 9<<10), randomsOf(1)[0]
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var took []float64
	for n := 1; len(took) < 500 && err == nil; n++ {
		if c, err := s.Chunk(keyOf(random.IntN(2*n)), object.Version{}, 0); err == nil {
			c.Close()
		}
		evicted, before := s.Stats().EvictedRecords, threadTime()
		err = cmp.Or(ctx.Err(), s.PutChunk(keyOf(n), object.Version{}, int64(len(data)), 0, object.PurgeIndex{}, data))
		if used := threadTime() - before; s.Stats().EvictedRecords > evicted {
			took = append(took, used)
		}
	}
	if err == nil {
		found.Figure, found.Details = rounds.Median(took), fmt.Sprint(s.Stats().Segments, " segments")
	}
	return err
}
