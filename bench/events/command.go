// Package events measures what idle streams of events cost a node in memory, and how long an event takes to reach its
// clients.
//
// The benchmark has two parts, which -only selects:
//
//   - "memory": 5,000 streams are idle for 70 s. Each may cost 32 KiB. Resident memory counts, but socket buffers do
//     not.
//   - "delay": 1,000 streams on three nodes receive the events of 100 PUTs a second. Each event must arrive once, with
//     a p99 of 100 ms from the write's response.
package events

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/url"
	"os"
	"time"

	"rookery/bench/harness"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/watch"
)

const (
	maxStreamBytes = 32 << 10
	maxDelay       = 100 * time.Millisecond
	// matching is the number of streams that get each event.
	matching = 10
)

var transports = []watch.Transport{watch.SSE, watch.WebSocket}

type options struct {
	binary, only        string
	idle, streams, rate int
	idleFor, writeFor   time.Duration
}

func defineFlags(set *flag.FlagSet, o *options) {
	harness.BinaryFlag(set, &o.binary)
	set.StringVar(&o.only, "only", "", "measure only `memory` or delay")
	set.IntVar(&o.idle, "idle", 5000, "idle streams")
	set.DurationVar(&o.idleFor, "idle-for", 70*time.Second, "how long they stay open; rights are checked each minute")
	set.IntVar(&o.streams, "streams", 1000, "streams while objects are written; a multiple of 10")
	set.IntVar(&o.rate, "rate", 100, "writes a second")
	set.DurationVar(&o.writeFor, "for", 30*time.Second, "how long objects are written")
}

// Check refuses values that cannot be measured.
func (o *options) Check() error {
	switch {
	case o.only != "" && o.only != "memory" && o.only != "delay":
		return errors.New("-only must be memory or delay")
	case o.idle < 1 || o.rate < 1 || o.writeFor < time.Second:
		return errors.New("-idle and -rate must be at least 1, and -for at least 1s")
	case o.streams < matching || o.streams%matching != 0:
		return errors.New("-streams must be a multiple of 10")
	}
	return nil
}

// Command returns the benchmark as a subcommand.
func Command() harness.Command {
	return harness.New("events", "Measure the memory of idle streams, and the delay of events", defineFlags, run)
}

type bench struct {
	options
	origin string
	client *watch.Client
	table  harness.Table
	missed bool
}

func run(ctx context.Context, o options) (err error) {
	origin, err := nodes.Serve(nodes.FreePort, new(watch.Store))
	if err != nil {
		return fmt.Errorf("origin: %w", err)
	}
	defer func() { err = errors.Join(err, origin.Close()) }()
	b := &bench{options: o, origin: origin.URL, client: watch.NewClient()}
	b.table = harness.Table{Out: os.Stdout, Widths: []int{50, 70}}
	b.table.Head("measured", "result", "bar")
	for _, over := range transports {
		if err == nil && o.only != "delay" {
			err = b.use(ctx, 1, func(all []*nodes.Process) error { return b.memory(ctx, all[0], over) })
		}
	}
	if err == nil && o.only != "memory" {
		err = b.use(ctx, 3, func(all []*nodes.Process) error { return b.delay(ctx, all) })
	}
	if err == nil && b.missed {
		return harness.ErrMissed
	}
	return err
}

// use measures with a new cluster.
func (b *bench) use(ctx context.Context, size int, measure func([]*nodes.Process) error) error {
	buckets := watch.Buckets(b.origin, "events: true,") + fmt.Sprintf("events: {max_streams: %d}\n", b.idle+b.streams)
	cluster := nodes.Options{Program: b.binary, Nodes: size, MemoryMiB: 512, DiskMiB: 1024, Buckets: buckets}
	return nodes.Use(ctx, cluster, func(all []*nodes.Process) error {
		defer b.client.HTTP.CloseIdleConnections()
		return measure(all)
	})
}

func (b *bench) open(ctx context.Context, n *nodes.Process, over watch.Transport, folder int) (*watch.Stream, error) {
	return b.client.Open(ctx, n.Client, over, url.Values{"prefix": {fmt.Sprintf("%d/", folder)}})
}

func (b *bench) report(measured, result, bar string, met bool) {
	b.table.Row(measured, result, bar+": "+harness.Outcome(met))
	b.missed = b.missed || !met
}
