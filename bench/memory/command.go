// Package memory checks that a node keeps to its memory limit. Many clients read large objects slowly
// through one node with a full hot set. Its resident memory must stay below cache.memory plus a fixed
// allowance.
//
// The nodes are processes of their own, so that the origin and the clients, which are this process, do
// not count. Every byte is checked. A run also fails if the clients were not served at their rate,
// because an idle node needs no memory, or if bytes were fetched again although the disks had room.
//
// By default, 200 clients read at 1 MiB/s from a node with 256 MiB of cache, which may use 384 MiB.
package memory

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"time"

	"rookery/bench/harness"
	"rookery/internal/testkit/nodes"
)

const mib = 1 << 20

// options are the flags.
type options struct {
	binary                 string
	nodes, clients         int
	objects                int
	objectMiB              int64
	rateMiB                float64 // of one client, a second
	originMiB              float64 // of the whole origin, a second; 0 is no limit
	memoryMiB, diskMiB     int64   // of the configuration
	beyondMiB              int64   // allowance above cache.memory
	duration, samplesEvery time.Duration
	hot, logs              bool
}

func defineFlags(set *flag.FlagSet, o *options) {
	harness.BinaryFlag(set, &o.binary)
	set.IntVar(&o.nodes, "nodes", 1, "nodes of the cluster; the clients use only the first")
	set.IntVar(&o.clients, "clients", 200, "number of parallel readers")
	set.IntVar(&o.objects, "objects", 40, "number of large objects")
	set.Int64Var(&o.objectMiB, "object-mib", 256, "size of each object in MiB")
	set.Float64Var(&o.rateMiB, "rate-mib", 1, "rate of each reader in MiB a second")
	set.Float64Var(&o.originMiB, "origin-mib", 0, "rate of the whole origin in MiB a second; 0 is no limit")
	set.Int64Var(&o.memoryMiB, "memory-mib", 256, "cache.memory of each node in MiB")
	set.Int64Var(&o.diskMiB, "disk-mib", 6<<10, "cache.disk of each node in MiB")
	set.Int64Var(&o.beyondMiB, "beyond-mib", 128, "allowance above cache.memory for each node in MiB")
	set.DurationVar(&o.duration, "for", 30*time.Second, "how long the readers read")
	set.DurationVar(&o.samplesEvery, "sample", 250*time.Millisecond,
		"interval between the samples of the resident memory")
	set.BoolVar(&o.hot, "hot", true, "fill the hot set with small objects first")
	set.BoolVar(&o.logs, "logs", false, "show the nodes' logs")
}

// Check refuses values that cannot be measured.
func (o *options) Check() error {
	if o.nodes < 1 || o.clients < 1 || o.objects < 1 || o.objectMiB < 1 ||
		o.rateMiB <= 0 || o.duration <= 0 || o.samplesEvery <= 0 {
		return errors.New("nodes, clients, objects, sizes, rates and times must be above zero")
	}
	return nil
}

// Command returns the benchmark as a subcommand.
func Command() harness.Command {
	const summary = "Measure a node's memory under many slow readers"
	return harness.New("memory", summary, defineFlags, run)
}

// run starts the origin and the nodes, and measures.
func run(ctx context.Context, o options) (err error) {
	origin, err := startOrigin(o)
	if err != nil {
		return fmt.Errorf("origin: %w", err)
	}
	defer func() { err = errors.Join(err, origin.Close()) }()
	return nodes.Use(ctx, nodes.Options{
		Program: o.binary, Nodes: o.nodes, OriginURL: origin.URL, Bucket: bucket,
		MemoryMiB: o.memoryMiB, DiskMiB: o.diskMiB, Logs: o.logs,
	}, func(all []*nodes.Process) error { return measure(ctx, o, origin, all) })
}

// measure samples the nodes' memory while the clients read, and prints the table.
func measure(ctx context.Context, o options, origin *origin, all []*nodes.Process) error {
	watched := watch(all, o.samplesEvery)
	err := fillHot(ctx, o, all[0].Client)
	var read readings
	if err == nil {
		read = streamAll(ctx, o, all[0].Client)
	}
	memory, watchErr := watched.stop()
	if err := errors.Join(err, watchErr, ctx.Err()); err != nil {
		return err
	}
	if !report(os.Stdout, o, memory, read, origin.fetched()) {
		return harness.ErrMissed
	}
	return nil
}
