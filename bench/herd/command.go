// Package herd sends thousands of simultaneous requests for a cold object to a cluster, each for a
// random part of it. The cluster may fetch each byte from S3 at most 1.05 times on average, every byte
// must be right, and no request may fail. A few very slow readers must not slow the other clients, and the
// memory of each node must stay below cache.memory plus a fixed allowance.
//
// The nodes are processes of their own. This process is the origin and the clients. Each run has a new
// cold object. The runs alternate between without and with slow readers.
//
// By default, 5,000 GETs go through three nodes, each for 4 MiB of an immutable object of 100 MiB. S3 must not get two
// requests without If-Match for the same bytes. A node with a cache.memory of 512 MiB may use 768 MiB.
package herd

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"syscall"
	"time"

	"rookery/bench/harness"
	"rookery/internal/lib/pattern"
	"rookery/internal/testkit/nodes"
)

const (
	kib = 1 << 10
	mib = 1 << 20
)

// options are the flags.
type options struct {
	binary             string
	nodes, clients     int
	objectMiB          int64
	pieceMiB           int64
	slow, rounds       int
	slowKiB            float64 // of one slow reader, a second
	slowdown           float64 // highest factor by which slow readers may slow the others
	memoryMiB, diskMiB int64   // of the configuration
	beyondMiB          int64   // allowance above cache.memory
	within             time.Duration
	seed               uint64
	logs               bool
}

func defineFlags(set *flag.FlagSet, o *options) {
	harness.BinaryFlag(set, &o.binary)
	set.IntVar(&o.nodes, "nodes", 3, "nodes of the cluster")
	set.IntVar(&o.clients, "clients", 5000, "number of simultaneous clients, spread over the nodes")
	set.Int64Var(&o.objectMiB, "object-mib", 100, "size of the object in MiB")
	set.Int64Var(&o.pieceMiB, "piece-mib", 4, "size of each client's part in MiB")
	set.IntVar(&o.slow, "slow", 5, "number of additional slow readers in every second run")
	set.IntVar(&o.rounds, "rounds", 2,
		"number of runs without slow readers, and with them; the best time of each is compared")
	set.Float64Var(&o.slowKiB, "slow-kib", 10, "rate of each slow reader in KiB a second")
	set.Float64Var(&o.slowdown, "slowdown", 1.25,
		"highest time with slow readers to pass, as a multiple of the time without them")
	set.Int64Var(&o.memoryMiB, "memory-mib", 512, "cache.memory of each node in MiB")
	set.Int64Var(&o.diskMiB, "disk-mib", 2<<10, "cache.disk of each node in MiB")
	set.Int64Var(&o.beyondMiB, "beyond-mib", 256, "allowance above cache.memory for each node in MiB")
	set.DurationVar(&o.within, "within", 10*time.Minute, "time limit of one run")
	set.Uint64Var(&o.seed, "seed", 0, "seed of the random parts; 0 for a random seed")
	set.BoolVar(&o.logs, "logs", false, "show the nodes' logs")
}

// Check refuses values that cannot be measured.
func (o *options) Check() error {
	if o.nodes < 1 || o.clients < 1 || o.slow < 0 || o.rounds < 1 || o.slowKiB <= 0 ||
		o.pieceMiB < 1 || o.objectMiB < o.pieceMiB || o.within <= 0 {
		return errors.New("nodes, clients, sizes, rates and times must be above zero, and a piece within the object")
	}
	return nil
}

// Command returns the benchmark as a subcommand.
func Command() harness.Command {
	const summary = "Send thousands of simultaneous reads for one cold object"
	return harness.New("herd", summary, defineFlags, run)
}

// enoughFiles raises this process's limit of open files to the hard limit, and checks that it is high
// enough. Go programs do the first for themselves, so the nodes need no help.
func enoughFiles(count int) error {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return fmt.Errorf("read the limit of open files: %w", err)
	}
	need := uint64(count)
	if limit.Max < need {
		return fmt.Errorf("this user may open %d files (ulimit -Hn), the herd needs %d", limit.Max, need)
	}
	limit.Cur = limit.Max
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return fmt.Errorf("raise the limit of open files: %w", err)
	}
	return nil
}

// bucket is the origin's bucket and the configured one.
const bucket = "bench"

// coldAt returns the object of run n.
func (o *options) coldAt(n int) pattern.Object {
	return pattern.Object{Bucket: bucket, Key: fmt.Sprintf("cold-%d", n), Version: "1", Size: o.objectMiB * mib}
}

// pathOf returns an object's path, at the origin and at a node.
func pathOf(object pattern.Object) string { return "/" + bucket + "/" + object.Key }

// run starts the origin and the nodes, and prints the tables of all runs.
func run(ctx context.Context, o options) (err error) {
	if err := enoughFiles(o.clients + o.slow + 1000); err != nil {
		return err
	}
	for o.seed == 0 {
		o.seed = rand.Uint64()
	}
	objects := make([]pattern.Object, 2*o.rounds)
	for run := range objects {
		objects[run] = o.coldAt(run)
	}
	origin, err := startOrigin(objects)
	if err != nil {
		return fmt.Errorf("origin: %w", err)
	}
	defer func() { err = errors.Join(err, origin.Close()) }()
	return nodes.Use(ctx, nodes.Options{
		Program: o.binary, Nodes: o.nodes, OriginURL: origin.URL, Bucket: bucket,
		MemoryMiB: o.memoryMiB, DiskMiB: o.diskMiB, Logs: o.logs,
		// With a TTL alone, the owner would also revalidate the partly cached object once a second.
		NoTTL: true, Cache: "freshness: {default: 1h, immutable: true}",
	}, func(all []*nodes.Process) error { return measure(ctx, o, objects, origin, all) })
}

// measure runs a herd for each object, every second one with slow readers.
func measure(ctx context.Context, o options, objects []pattern.Object, origin *origin, all []*nodes.Process) error {
	var r results
	for run, object := range objects {
		var found found
		sockets, err := nodes.WatchSocketMemory(func() (err error) {
			found, err = newHerd(o, object, run%2*o.slow, all).run(ctx)
			return err
		})
		if err != nil {
			return fmt.Errorf("run %d: %w", run+1, err)
		}
		found.origin = origin.counts(object)
		r.runs = append(r.runs, found)
		if run == 0 {
			r.sockets.Before = sockets.Before
		}
		r.sockets.Peak = max(r.sockets.Peak, sockets.Peak)
	}
	for _, n := range all {
		state, err := inspect(ctx, n)
		if err != nil {
			return fmt.Errorf("%s: %w", n.Name, err)
		}
		r.nodes = append(r.nodes, state)
	}
	if !report(os.Stdout, o, &r) {
		return harness.ErrMissed
	}
	return nil
}

// watched are metrics that can explain why bytes were fetched twice.
var watched = [...]string{
	"rookery_owners_passed_over_total", "rookery_peer_silences_total",
	"rookery_ring_changes_total", "rookery_limits_hit_total",
}

// state is a node after the runs.
type state struct {
	name    string
	peak    int64 // highest resident memory in bytes
	figures [len(watched)]float64
}

func inspect(ctx context.Context, n *nodes.Process) (state, error) {
	s := state{name: n.Name}
	var err error
	if s.peak, err = nodes.PeakBytes(n.Pid()); err != nil {
		return s, err
	}
	for i, name := range watched {
		if s.figures[i], err = n.Metric(ctx, name); err != nil {
			return s, err
		}
	}
	return s, nil
}
