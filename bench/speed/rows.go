//go:build linux

package speed

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
)

// row is one of the comparisons.
type row struct {
	name, title string
	bar         float64 // lowest ratio of the first contender's requests per CPU second to the second's; 0 for no bar
	// releaseBar is the lowest ratio to the third contender, which is gainBaseline; 0 for no bar.
	releaseBar float64
	// contenders opens a load for each column. The caller closes them.
	contenders func(ctx context.Context, servers []*server, clients int) ([]*contender, error)
	open       bool // send requests at the fixed rate of -rate (an open loop)
	misses     bool // the requests are meant to reach the origin
	asksOnce   bool // each request must reach the origin exactly once
}

// contender is a column of a row: a load, and the servers whose CPU time counts.
type contender struct {
	name     string
	servers  []*server
	load     *load
	prepare  func(ctx context.Context) error // runs before each round and is not measured; may be nil
	measured traffic
	// job replaces the load's requests, unless it is nil. A round repeats it. It returns how many answers it is worth.
	job func(ctx context.Context) (int64, error)
}

// traffic is what a contender has done in the rounds.
type traffic struct {
	answers   int64
	fetches   int64 // requests to the origin
	diskBytes int64 // that were read from outside the page cache
}

func closeAll(all []*contender) {
	for _, c := range all {
		c.load.close()
	}
}

// plain returns the rows for servers without TLS. The smallest answers come first, because large ones leave the
// kernel's socket buffers scattered over its memory. The system calls for a 304 then take up to 12 % longer.
func plain() []row {
	return []row{
		{name: "4k", title: "4 KiB, memory", bar: 1.75, contenders: eachReads("4k", 64, newTarget)},
		{name: "304", title: "304, 4 KiB object", bar: 1.4, contenders: eachReads("4k", 64, newUnchanged)},
		{name: "64k", title: "64 KiB, memory", bar: 0.9, contenders: eachReads("64k", 64, newTarget)},
		{name: "cold-signed", title: "2 KiB, cold, signed for S3", contenders: eachCold("keyed/"), misses: true},
		{name: "open", title: "4 KiB, open loop", contenders: eachReads("4k", 64, newTarget), open: true},
	}
}

// loggedRows returns the rows for servers that write access logs.
func loggedRows() []row {
	return []row{
		{name: "signed-log", title: "4 KiB, boto3, access log", contenders: eachAtRandom("signed", 64, newFromBoto3)},
		{name: "4k-log", title: "4 KiB, memory, access log", bar: 1.3, contenders: eachReads("4k", 64, newTarget)},
	}
}

// loggedFromDisk returns the rows for servers that write access logs, and a node with 128 MiB of cache.memory.
func loggedFromDisk() []row {
	return []row{
		{
			name: "signed-log-disk", title: "8 KiB, boto3, log, disk",
			contenders: eachAtRandom("signed/8k", 60_000, newFromBoto3),
		},
		{
			name: "signed-log-range", title: "16 KiB ranges, boto3, log",
			contenders: eachAtRandom("signed/64m", 12, newRangeFromBoto3),
		},
	}
}

// fromFiles returns the rows whose bytes are sent from the page cache.
func fromFiles() []row {
	return []row{
		{name: "16m", title: "16 MiB, disk", bar: 0.95, contenders: eachReadsNew("16m", 4, newTarget)},
		{name: "1m", title: "1 MiB, disk", bar: 0.85, contenders: eachReadsNew("1m", 32, newTarget)},
		{name: "1m-one", title: "1 MiB, disk, one object", bar: 0.85, contenders: eachReadsNew("1m/one", 1, newTarget)},
	}
}

// encrypted returns the rows for servers with TLS.
func encrypted() []row {
	return []row{
		{name: "tls-4k", title: "4 KiB, HTTPS", bar: 1.5, contenders: eachReads("4k", 64, newTarget)},
		{name: "tls-64k", title: "64 KiB, HTTPS", bar: 1.65, contenders: eachReads("64k", 64, newTarget)},
		{name: "tls-1m", title: "1 MiB, HTTPS", bar: 1.15, contenders: eachReads("1m", 32, newTarget)},
	}
}

// eachReads returns contenders that cache some objects, and then read them repeatedly.
func eachReads(
	kind string, objects int, request func(path string) *target,
) func(context.Context, []*server, int) ([]*contender, error) {
	return func(ctx context.Context, servers []*server, clients int) ([]*contender, error) {
		targets := make([]*target, objects)
		for i := range targets {
			targets[i] = request(fmt.Sprintf("/%s/%s/%d", bucket, kind, i))
		}
		all, err := each(ctx, servers, clients, func() func(client, request int) *target {
			return func(client, request int) *target { return targets[(client+request)%len(targets)] }
		})
		for _, c := range all {
			if err == nil {
				err = c.load.pass(ctx, 0, objects, func(_, n int) *target { return targets[n] })
			}
		}
		return all, err
	}
}

// eachCold returns contenders that read each object of a folder only once.
func eachCold(folder string) func(context.Context, []*server, int) ([]*contender, error) {
	return func(ctx context.Context, servers []*server, clients int) ([]*contender, error) {
		return each(ctx, servers, clients, func() func(client, request int) *target {
			var last atomic.Int64
			return func(int, int) *target { return newTarget(fmt.Sprintf("/%s/2k/%s%d", bucket, folder, last.Add(1))) }
		})
	}
}

// each returns a contender for every server, each with requests of its own.
func each(
	ctx context.Context, servers []*server, clients int, requests func() func(client, request int) *target,
) ([]*contender, error) {
	var all []*contender
	for _, s := range servers {
		l, err := openLoad(ctx, []endpoint{s.endpoint}, clients, requests())
		if err != nil {
			return all, fmt.Errorf("%s: %w", s.name, err)
		}
		all = append(all, &contender{name: s.name, servers: []*server{s}, load: l})
	}
	return all, nil
}

// eachReadsNew is like eachReads, but uses new objects in each round, and reads them once before the
// measurement. The cost of sendfile differs between files of the same size, for nginx by a factor of up to 1.8,
// so a single set of objects would give random results.
func eachReadsNew(
	kind string, objects int, request func(path string) *target,
) func(context.Context, []*server, int) ([]*contender, error) {
	return func(ctx context.Context, servers []*server, clients int) ([]*contender, error) {
		sets := make([][]*target, len(servers))
		n := -1
		all, err := each(ctx, servers, clients, func() func(client, request int) *target {
			n++
			set := &sets[n]
			return func(client, request int) *target { return (*set)[(client+request)%objects] }
		})
		for i, c := range all {
			round := 0
			c.prepare = func(ctx context.Context) error {
				round++
				sets[i] = nil
				for k := range objects {
					t := request(fmt.Sprintf("/%s/%s/%d-%d", bucket, kind, round, k))
					sets[i] = append(sets[i], t)
					if err := errors.Join(ctx.Err(), c.load.clients[0].get(t)); err != nil {
						return err
					}
				}
				return nil
			}
		}
		return all, err
	}
}
