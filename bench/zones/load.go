package zones

import (
	"context"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
)

// client reads from nodes.
var client = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 8}}

// get returns the status and the length of an answer.
func get(ctx context.Context, url string) (status int, length int64) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, 0
	}
	response, err := client.Do(request)
	if err != nil {
		return 0, 0
	}
	defer response.Body.Close()
	length, err = io.Copy(io.Discard, response.Body)
	if err != nil {
		return 0, length
	}
	return response.StatusCode, length
}

// zipf returns numbers below n, the lower the more often (Zipf's law with the exponent 1).
func zipf(rng *rand.Rand, n int) func() int {
	sums, sum := make([]float64, n), 0.0
	for i := range n {
		sum += 1 / float64(i+1)
		sums[i] = sum
	}
	return func() int { return min(n-1, sort.SearchFloat64s(sums, rng.Float64()*sum)) }
}

// result is what a load has cost.
type result struct {
	requests int64   // to S3
	fetches  float64 // bytes that S3 sent to a zone, for each byte that clients read there; of the worst zone
	between  float64 // bytes of objects that zones sent to each other
	dollars  float64 // for a million reads
}

// measure reads objects through all nodes. Each has one client, whose reads are the same for each spread.
func (c *cluster) measure(ctx context.Context, l load) (r result, err error) {
	requests, between := c.s3.requests.Load(), c.betweenZones(ctx)
	var sent [zones]int64
	for zone := range sent {
		sent[zone] = c.s3.bytes[zone].Load()
	}
	var seen [zones]sync.Map
	var failed atomic.Int64
	var clients sync.WaitGroup
	for i, n := range c.nodes {
		clients.Go(func() {
			next := zipf(rand.New(rand.NewPCG(uint64(i), uint64(l.size))), l.objects)
			for range l.reads / len(c.nodes) {
				object := next()
				seen[n.zone].Store(object, true)
				if status, length := get(ctx, n.url(l.size, object)); status != http.StatusOK || length != l.size {
					failed.Add(1)
				}
			}
		})
	}
	clients.Wait()
	if failed.Load() > 0 {
		return r, fmt.Errorf("%d of %d reads have failed", failed.Load(), l.reads)
	}
	for zone := range sent {
		objects := int64(0)
		seen[zone].Range(func(any, any) bool { objects++; return true })
		r.fetches = max(r.fetches, float64(c.s3.bytes[zone].Load()-sent[zone])/float64(objects*l.size))
	}
	r.requests, r.between = c.s3.requests.Load()-requests, c.betweenZones(ctx)-between
	rates := prices.Rates()
	r.dollars = (float64(r.requests)*rates.Get + r.between*rates.Zone) * 1e6 / float64(l.reads)
	return r, nil
}

func (n *node) url(size int64, object int) string {
	return fmt.Sprintf("http://%s/%s/%d/%d", n.client, bucket, size, object)
}

// betweenZones returns how many bytes of objects all nodes have received from other zones.
func (c *cluster) betweenZones(ctx context.Context) (sum float64) {
	for _, n := range c.nodes {
		sum += n.metric(ctx, "rookery_zone_bytes_total")
	}
	return sum
}

// metric returns the sum of a metric's series; NaN if the node does not answer.
func (n *node) metric(ctx context.Context, name string) (sum float64) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.admin+"/metrics", nil)
	if err != nil {
		return math.NaN()
	}
	response, err := client.Do(request)
	if err != nil {
		return math.NaN()
	}
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	if err != nil {
		return math.NaN()
	}
	for line := range strings.Lines(string(page)) {
		var value float64
		series, text, _ := strings.Cut(strings.TrimSpace(line), " ")
		if family, _, _ := strings.Cut(series, "{"); family == name {
			if _, err := fmt.Sscan(text, &value); err != nil {
				return math.NaN()
			}
			sum += value
		}
	}
	return sum
}
