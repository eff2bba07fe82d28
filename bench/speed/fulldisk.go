//go:build linux

package speed

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
)

// fullObjects of 64 KiB are five times what the disk of the row "full" holds.
const fullObjects = 60_000

func fullDisk() []row {
	return []row{{
		name: "full", title: "64 KiB, a full disk", bar: 0.43, releaseBar: 1.3, contenders: eachByZipf, misses: true,
	}}
}

// compareFull compares caches that evict all the time.
func compareFull(ctx context.Context, o *options, shared *setup) ([]*result, error) {
	small := *shared
	small.memoryMiB, small.diskMiB = 128, 768
	return compareServers(ctx, o, &small, chosen(o.only, fullDisk()),
		startRookery, startNginx, starterOf(gainBaseline))
}

// eachByZipf returns contenders that read objects by Zipf's law with the exponent 1. A pass fills their disks first.
func eachByZipf(ctx context.Context, servers []*server, clients int) ([]*contender, error) {
	weights, sum := make([]float64, fullObjects), 0.0 // cumulative; math/rand's Zipf needs an exponent above 1
	for rank := range weights {
		sum += 1 / float64(rank+1)
		weights[rank] = sum
	}
	all, err := each(ctx, servers, clients, func() func(client, request int) *target {
		randoms := randomsOf(clients)
		return func(client, _ int) *target {
			rank, _ := slices.BinarySearch(weights, sum*randoms[client].Float64())
			return newWhole(fmt.Sprintf("/%s/64k/zipf-%d", bucket, rank), nil)
		}
	})
	if err != nil {
		return all, err
	}
	return all, passInterleaved(ctx, all, 2*fullObjects, nil)
}

// randomsOf returns a seeded source for each client.
func randomsOf(clients int) []*rand.Rand {
	randoms := make([]*rand.Rand, clients)
	for i := range randoms {
		randoms[i] = rand.New(rand.NewPCG(1, uint64(i)))
	}
	return randoms
}
