package node_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/testkit"
	"rookery/node"
	"rookery/ring"
)

// directPeers are the nodes of a synctest bubble.
type directPeers map[string]*testNode

func (p directPeers) Do(ctx context.Context, name string, op peerop.Operation) (*object.Result, error) {
	res, err := p[name].Perform(ctx, op)
	if err == nil {
		res.OwnerSource = res.Source
	}
	return res, err
}

// readInParts reads an object in parts of 8 MiB, 16 at a time, and returns how long that took on
// the bubble's clock.
func readInParts(t *testing.T, o pattern.Object, read func(worker int, from, to int64) error) time.Duration {
	t.Helper()
	const part = 8 * mib
	var next atomic.Int64
	var workers sync.WaitGroup
	start := time.Now()
	for w := range 16 {
		workers.Go(func() {
			for from := next.Add(part) - part; from < o.Size; from = next.Add(part) - part {
				if err := read(w, from, min(from+part, o.Size)); err != nil {
					t.Error(err)
				}
			}
		})
	}
	workers.Wait()
	return time.Since(start)
}

// Reading a cold object in parts through the cluster takes at most 10% longer than reading it
// directly, if the origin's 100 MB/s per connection are the bottleneck. `make bench-parts`
// measures the same with real processes.
func TestClusterAddsLittleTimeToParts(t *testing.T) {
	if testkit.RaceEnabled {
		t.Skip("too large for the race detector, which has TestParallelPartsFetchEachByteOnce")
	}
	o := pattern.Object{Bucket: bucket, Key: "k", Version: "1", Size: 512 * mib}
	var straight, cluster time.Duration
	inBubble(t, func(t *testing.T) {
		origin := distantOrigin(o)
		straight = readInParts(t, o, func(_ int, from, to int64) error {
			f, err := origin.get(t.Context(), object.Fetch{From: from, To: to})
			if err == nil {
				_, err = o.CheckReader(f.Body, from, to)
			}
			return err
		})
	})
	inBubble(t, func(t *testing.T) {
		origin := distantOrigin(o)
		var gets, bytes atomic.Int64
		get := origin.get
		origin.get = func(ctx context.Context, f object.Fetch) (*object.Fetched, error) {
			gets.Add(1)
			bytes.Add(f.To - f.From)
			return get(ctx, f)
		}
		members := new(ring.Ring)
		members.Store(ringOf(three))
		peers := directPeers{}
		for _, name := range three {
			peers[name] = newSingleNode(t, origin, func(options *node.Options) {
				options.Name, options.Ring, options.Peers, options.FlightBytes = name, members, peers, 128*mib
			})
		}
		cluster = readInParts(t, o, func(w int, from, to int64) error {
			a, err := peers[three[w%3]].Open(t.Context(), getRange("k", from, to-1))
			if err != nil {
				return err
			}
			return check(a, o)
		})
		if most := o.Size/(8*mib) + object.ExtentOf(o.Size-1) + 1; gets.Load() > most || bytes.Load() != o.Size {
			t.Errorf("%d GETs (at most %d) of %d bytes", gets.Load(), most, bytes.Load())
		}
	})
	t.Logf("%d MiB in parts of 8 MiB, 16 at a time, latency 30 ms, 100 MB/s: %v directly, %v through three nodes (%.3f)",
		o.Size/mib, straight, cluster, float64(cluster)/float64(straight))
	if cluster > straight*11/10 {
		t.Errorf("%v through the cluster, %v directly", cluster, straight)
	}
}
