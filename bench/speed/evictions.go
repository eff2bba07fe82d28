//go:build linux

package speed

import (
	"context"
	"fmt"
	"slices"
	"time"

	"rookery/bench/rounds"
	"rookery/internal/testkit/releases"
)

const (
	evictionRow = "2k-evict"
	// evictionBar is a multiple of the previous release's p99.
	evictionBar = latencyBar
	// evictionRate is the misses a second. Both builds keep up with it on one processor.
	evictionRate = 1500
	// evictionDisk, in MiB, has segments of 16 MiB. It holds evictionHolds MiB, and a small object takes smallBytes.
	evictionDisk, evictionHolds, smallBytes = 512, 432, 2700
	// evictionRound is long enough for an eviction, because a segment has about 6,500 objects.
	evictionRound = 5 * time.Second
)

// compareEvictions compares the p99 of small misses on a full disk with that of the previous release.
// Requests arrive at a fixed rate, so a pause counts for all that it delays.
func compareEvictions(ctx context.Context, o *options, shared *setup) ([]*result, error) {
	if !isChosen(o.only, evictionRow) || o.profiles != "" {
		return nil, nil
	}
	own := *shared
	own.memoryMiB, own.diskMiB = 128, evictionDisk
	var err error
	if own.against, err = releases.Previous.Program(ctx); err != nil {
		return nil, err
	}
	found := &result{Row: evictionRow, Title: "2 KiB, cold, while segments are evicted", Cost: &cost{Bar: evictionBar}}
	err = withServers(ctx, &own, []start{startRookery, startOtherBuild}, func(servers []*server) error {
		return measureEvictions(ctx, o, servers, found.Cost)
	})
	if err != nil {
		return nil, err
	}
	printCosts(o.out, "p99, as a multiple of that of "+releases.Previous.Number, found)
	return []*result{found}, nil
}

// measureEvictions sets the figure to the ratio of the two servers' median p99.
func measureEvictions(ctx context.Context, o *options, servers []*server, found *cost) error {
	all, err := eachCold("")(ctx, servers, o.clients)
	defer closeAll(all)
	if err == nil {
		err = fillForEvictions(ctx, all, o.rounds)
	}
	p99 := make([][]float64, len(all)) // in milliseconds
	for n := 0; n < o.rounds*len(all) && err == nil; n++ {
		l := all[n%len(all)].load
		l.latencies.Reset()
		_, err = l.runAt(ctx, evictionRate, evictionRound)
		p99[n%len(all)] = append(p99[n%len(all)], float64(l.latencies.ValueAtPercentile(99))/1000)
	}
	if err != nil {
		return err
	}
	own, other := rounds.Median(p99[0]), rounds.Median(p99[1])
	found.Figure = own / other
	found.Details = fmt.Sprintf("%.1f ms (%.1f–%.1f), the release %.1f ms (%.1f–%.1f)",
		own, slices.Min(p99[0]), slices.Max(p99[0]), other, slices.Min(p99[1]), slices.Max(p99[1]))
	return nil
}

// fillForEvictions fills the disks. The oldest segments, which the rounds evict, get small objects. Large ones fill the
// rest, because that is faster.
func fillForEvictions(ctx context.Context, all []*contender, rounds int) error {
	small := (rounds + 3) * evictionRate * int(evictionRound/time.Second)
	if err := passInterleaved(ctx, all, small, nil); err != nil {
		return err
	}
	return passInterleaved(ctx, all, evictionHolds-small*smallBytes>>20, func(_, n int) *target {
		return newWhole(fmt.Sprintf("/%s/1m/filler-%d", bucket, n), nil)
	})
}
