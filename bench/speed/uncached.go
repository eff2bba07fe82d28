//go:build linux

package speed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"rookery/bench/rounds"
	"rookery/internal/testkit/releases"
)

// uncachedRow compares hits that are not in the page cache with those of the previous release.
type uncachedRow struct {
	name, title, kind string
	objects, fillers  int // fillers is how many of the objects are fetched at once
	hits              int // in a round
	// The bars are for the CPU time and the requests to the device as multiples of the release's, and for the bytes
	// that are read for each one that is sent. 0 is no bar.
	cpuBar, requestsBar, bytesBar float64
}

// latencyBar fails a change that saves CPU time by waiting longer. It is a multiple of the release's latency.
const latencyBar = 1.5

func uncachedRows() []uncachedRow {
	return []uncachedRow{
		{
			name: "8k-uncached", title: "8 KiB", kind: "8k", objects: 30_000, fillers: 8, hits: 2000,
			cpuBar: 1.3,
		},
		{
			name: "110k-uncached", title: "110 KB", kind: "110k", objects: 4000, fillers: 8, hits: 500,
			cpuBar: 1.3, requestsBar: 1.1,
		},
		{
			name: "64m-mixed", title: "64 MiB, filled together", kind: "64m", objects: 8, fillers: 8, hits: 1,
			requestsBar: 1.1, bytesBar: 1.25,
		},
		{
			name: "64m-alone", title: "64 MiB, filled alone", kind: "64m", objects: 3, fillers: 1, hits: 1,
			requestsBar: 1.1, bytesBar: 1.25,
		},
	}
}

func compareUncached(ctx context.Context, o *options, shared *setup) (all []*result, err error) {
	for _, r := range uncachedRows() {
		if !isChosen(o.only, r.name) || o.profiles != "" {
			continue
		}
		own, err := shared.inDirectory(r.name)
		if err == nil && own.against == "" {
			own.against, err = releases.Previous.Program(ctx)
		}
		if err != nil {
			return nil, err
		}
		own.memoryMiB, own.cores = 64, shared.cores.widened(2) // work that changes threads costs more with two
		err = withServers(ctx, own, []start{startRookery, startOtherBuild}, func(servers []*server) error {
			found, err := r.measure(ctx, o, servers)
			all = append(all, found...)
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("%s: %w", r.name, err)
		}
	}
	printCosts(o.out, "hits outside the page cache", all...)
	return all, nil
}

// uncachedCosts are the costs of a hit in each round.
type uncachedCosts struct{ microseconds, latency, requests, bytes []float64 }

func (r *uncachedRow) measure(ctx context.Context, o *options, servers []*server) ([]*result, error) {
	d, err := deviceOf(servers[0].dir)
	if err != nil {
		return []*result{{Row: r.name, Title: r.title, Cost: &cost{Fault: "TMPDIR is on no block device"}}}, nil
	}
	object := func(_, n int) *target { return newWhole(fmt.Sprintf("/%s/%s/%d", bucket, r.kind, n), nil) }
	all, err := each(ctx, servers, r.fillers, func() func(int, int) *target {
		order, last := randomsOf(1)[0].Perm(r.objects), 0
		return func(int, int) *target {
			last++
			return object(0, order[last%r.objects])
		}
	})
	defer closeAll(all)
	if err == nil {
		err = passInterleaved(ctx, all, r.objects, object)
	}
	fetched := o.fetches()
	var costs [2]uncachedCosts
	for n := 0; n < 2*o.rounds && err == nil; n++ {
		err = r.round(ctx, d, all[n%2], &costs[n%2])
	}
	if err != nil || o.fetches() > fetched {
		return nil, cmp.Or(err, errors.New("some requests were misses"))
	}
	own, other := costs[0], costs[1]
	read := r.result(o, "bytes read", r.bytesBar, own.bytes, other.bytes)
	read.Cost.Figure = rounds.Median(own.bytes)
	return slices.DeleteFunc([]*result{
		r.result(o, "CPU time", r.cpuBar, own.microseconds, other.microseconds),
		r.result(o, "latency", latencyBar, own.latency, other.latency),
		r.result(o, "requests", r.requestsBar, own.requests, other.requests), read,
	}, func(found *result) bool { return found.Cost.Bar == 0 }), nil
}

// result returns the median ratio of the rounds.
func (r *uncachedRow) result(o *options, what string, bar float64, own, other []float64) *result {
	var ratios []float64
	for i := range own {
		ratios = append(ratios, own[i]/other[i])
	}
	reference := releases.Previous.Number
	if o.against != "" {
		reference = "the " + otherBuild
	}
	details := fmt.Sprintf("%.2f, and %.2f in %s", rounds.Median(own), rounds.Median(other), reference)
	found := &cost{Figure: rounds.Median(ratios), Bar: bar, Details: details}
	return &result{Row: r.name, Title: r.title + ": " + what, Cost: found}
}

// round drops a server's files from the page cache, and reads some objects one after the other.
func (r *uncachedRow) round(ctx context.Context, d device, c *contender, to *uncachedCosts) error {
	err := dropPages(c.servers[0].dir)
	counts := func() (cpu time.Duration, requests, bytes int64) {
		cpu, cpuErr := c.cpu()
		requests, deviceErr := d.reads()
		err = errors.Join(err, cpuErr, deviceErr)
		return cpu, requests, c.diskBytes()
	}
	cpu, requests, bytes := counts()
	began := time.Now()
	c.load.deadline(began.Add(answerWithin))
	for n := 0; n < r.hits && err == nil; n++ {
		err = cmp.Or(ctx.Err(), c.load.clients[0].get(c.load.next(0, n)))
	}
	to.latency = append(to.latency, float64(time.Since(began).Microseconds())/float64(r.hits))
	cpuAfter, requestsAfter, bytesAfter := counts()
	hits := float64(r.hits)
	to.microseconds = append(to.microseconds, float64((cpuAfter-cpu).Microseconds())/hits)
	to.requests = append(to.requests, float64(requestsAfter-requests)/hits)
	to.bytes = append(to.bytes, float64(bytesAfter-bytes)/hits/float64(sizes[r.kind]))
	return err
}
