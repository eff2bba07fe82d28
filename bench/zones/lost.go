package zones

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"
)

const (
	// unrest is how long after the loss of a zone some reads may fail, and maxFailed their share.
	unrest    = 5 * time.Second
	maxFailed = 0.005
	// lostFor is how long clients read without the zone.
	lostFor = 15 * time.Second
	// readTimeout is how long a client waits for an answer.
	readTimeout = 10 * time.Second
)

// failures are reads through the other zones after one was lost, and how many failed: at first, and later.
type failures struct{ reads, failed [2]int }

func (f *failures) isGood() bool {
	return f.reads[1] > 0 && float64(f.failed[0]) <= maxFailed*float64(f.reads[0]) && f.failed[1] == 0
}

// cell returns the failed reads of a period, for a table.
func (f failures) cell(period int) string {
	return fmt.Sprintf("%d of %d", f.failed[period], f.reads[period])
}

// loseZone cuts off the last zone while clients of the others read small and large objects. Some of them were read
// before. A read counts for the time at which it began.
func (c *cluster) loseZone(ctx context.Context) (f failures, err error) {
	if err := c.network.cut(ctx, zones-1); err != nil {
		return f, err
	}
	began := time.Now()
	var mu sync.Mutex
	var clients sync.WaitGroup
	for i, n := range c.nodes {
		if n.zone == zones-1 {
			continue
		}
		for reader := range 4 {
			clients.Go(func() {
				rng := rand.New(rand.NewPCG(uint64(i), uint64(reader)))
				for time.Since(began) < lostFor && ctx.Err() == nil {
					l := loads[rng.IntN(3)]
					phase := 0
					if time.Since(began) >= unrest {
						phase = 1
					}
					ctx, cancel := context.WithTimeout(ctx, readTimeout)
					status, length := get(ctx, n.url(l.size, zipf(rng, 2*l.objects)()))
					cancel()
					mu.Lock()
					f.reads[phase]++
					if status != http.StatusOK || length != l.size {
						f.failed[phase]++
					}
					mu.Unlock()
				}
			})
		}
	}
	clients.Wait()
	return f, ctx.Err()
}
