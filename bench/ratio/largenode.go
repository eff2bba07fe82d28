package ratio

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"

	"rookery/bench/harness"
	"rookery/internal/lib/disksize"
	"rookery/store"
)

const (
	largeName = "large"
	// largeDisk, largeMemory and largeObject describe a node. The benchmark's store has 1/largeScale of its disk, and
	// of its memory for eviction.
	largeDisk, largeMemory, largeObject = 4 << 40, 16 << 30, 32 << 10
	largeScale                          = 16 << 10
	largeBar                            = 3.0 // percentage points
)

// compareLargeNode prints how much of its hit ratio a large node loses because its read marks and ghosts must fit into
// its memory. It reports whether the bar is met.
func compareLargeNode(ctx context.Context, out io.Writer, dir string, seed uint64) (bool, error) {
	const objects, requests = 80_000, 150_000
	l := &load{sizes: slices.Repeat([]int64{largeObject}, objects)}
	pick := popularity(rand.New(rand.NewPCG(seed, 1)), objects)
	for range requests {
		l.requests = append(l.requests, pick())
	}
	ample := store.Options{Capacity: largeDisk / largeScale, SegmentBytes: 2 << 20, IndexMemory: 16 << 20}
	limited, shares := ample, disksize.DivideIndex(disksize.IndexMemory(largeMemory), largeDisk)
	limited.MarkMemory, limited.GhostMemory = shares.Marks/largeScale, shares.Ghosts/largeScale
	best, err := steadyRatio(ctx, l, dir, ample)
	if err != nil {
		return false, err
	}
	own, err := steadyRatio(ctx, l, dir, limited)
	if err != nil {
		return false, err
	}
	isMet := best-own <= largeBar
	fmt.Fprintf(out, "4 TiB, 16 GiB and objects of 32 KiB: %.1f %% hits, and %.1f %% with unlimited memory. "+
		"%.1f points are lost (at most %g): %s\n", own, best, best-own, largeBar, harness.Outcome(isMet))
	return isMet, nil
}

// steadyRatio returns the hit ratio of a store's disk in the second half of a load.
func steadyRatio(ctx context.Context, l *load, dir string, opt store.Options) (float64, error) {
	var f figures
	err := withStore(dir, opt, func(s *store.Store) (err error) {
		t := newStoredObjects(l, 1)
		for i := 0; i < len(l.requests) && err == nil; i++ {
			id := l.requests[i]
			isHit := t.read(s, id)
			if i >= len(l.requests)/2 {
				f.count(isHit, l.sizes[id])
			}
			if !isHit {
				err = cmp.Or(ctx.Err(), t.put(s, id))
			}
		}
		return err
	})
	return f.objectRatio(), err
}
