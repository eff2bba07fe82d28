// Package slow measures the effect of thousands of slow connections on the latency of a normal client
// of the same node, which reads small objects from memory, one after the other.
//
// A slow client sends its headers or its announced body a byte at a time, reads a large object at 1 KiB
// a second, or sends one request and then stays idle. With -tls, slow handshakes replace the bodies. The
// slow clients have other loopback addresses, and reconnect about a second after their connection is
// closed. The rounds of the normal client alternate between with and without them.
//
// Before these rounds, thousands of slow readers ask for one cold object at once. Each must soon have its first byte.
//
// By default, each of 5,000 slow readers must have its first byte within 5 s. The normal client then reads hits of 4
// KiB, and 2,500 slow clients may at most double its p99.
//
// The last run, on a busy host, missed that bar: slow clients raised the p99 3.9 times. Release 0.10.0 did the same.
package slow

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"time"

	"rookery/bench/harness"
	"rookery/internal/testkit/nodes"
)

type options struct {
	binary           string
	slow, readers    int
	firstByte        time.Duration
	rounds, requests int
	fresh, tls, logs bool
	connections      int
	bar              float64
}

func defineFlags(set *flag.FlagSet, o *options) {
	harness.BinaryFlag(set, &o.binary)
	set.IntVar(&o.slow, "slow", 2500,
		"number of slow clients; fewer connections are open, because the node closes those that announce a body")
	set.IntVar(&o.readers, "readers", 5000, "number of slow readers that arrive at once before the rounds")
	set.DurationVar(&o.firstByte, "first-byte", 5*time.Second, "longest time to pass until such a reader's first byte")
	set.IntVar(&o.rounds, "rounds", 30, "pairs of rounds")
	set.IntVar(&o.requests, "requests", 2000, "requests of the normal client in a round")
	set.BoolVar(&o.fresh, "fresh", false, "use a new connection for each request of the normal client")
	set.BoolVar(&o.tls, "tls", false, "use TLS for all connections")
	set.IntVar(&o.connections, "connections", 0, "server.max_connections; 0 is the default")
	set.BoolVar(&o.logs, "logs", false, "show the node's log")
	set.Float64Var(&o.bar, "bar", 2, "highest p99 with slow clients to pass, as a multiple of the p99 without them")
}

// Check refuses values that cannot be measured.
func (o *options) Check() error {
	if o.slow < 1 || o.rounds < 1 || o.requests < 100 || o.readers < 0 {
		return errors.New("-slow and -rounds must be at least 1, -requests at least 100, and -readers at least 0")
	}
	return nil
}

// Command returns the benchmark as a subcommand.
func Command() harness.Command {
	const summary = "Measure a client's latency beside thousands of slow connections"
	return harness.New("slow", summary, defineFlags, run)
}

func run(ctx context.Context, o options) error {
	return harness.InTempDir(func(dir string) error { return runIn(ctx, o, dir) })
}

// runIn starts the origin and a node whose files are in dir, and measures.
func runIn(ctx context.Context, o options, dir string) (err error) {
	origin, err := startOrigin()
	if err != nil {
		return fmt.Errorf("origin: %w", err)
	}
	defer func() { err = errors.Join(err, origin.Close()) }()
	trusted, server, err := secure(o, dir)
	if err != nil {
		return err
	}
	if o.connections > 0 {
		server += fmt.Sprintf(", max_connections: %d", o.connections)
	}
	cluster := nodes.Options{
		Program: o.binary, Nodes: 1, Dir: dir, OriginURL: origin.URL, Bucket: bucket,
		MemoryMiB: 512, DiskMiB: 2048, Logs: o.logs, Server: func(int) string { return server },
	}
	return nodes.Use(ctx, cluster, func(all []*nodes.Process) error {
		good := newGood(o, all[0].Client, trusted)
		defer good.client.CloseIdleConnections()
		if err := good.fill(ctx); err != nil {
			return err
		}
		b := &bench{options: o, node: all[0], trusted: trusted, good: good, closed: map[string]int64{}}
		return b.measure(ctx)
	})
}
