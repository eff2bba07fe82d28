// Package uploads measures uploads through one node: its memory while many clients upload at once, and the
// processor time that they cost, compared with nginx as a proxy without buffering. The node's memory is full of
// cached objects before the first upload. It also compares the time of small uploads through three nodes with
// that through one.
//
// The node and nginx are processes of their own. The clients and the S3 that receives the uploads are this
// process. Every upload is checked by its checksum.
//
// By default, 200 clients upload 64 MiB each at once. A small upload is a PUT of 1 KiB, and may take 2.5 times as long
// through three nodes as through one.
package uploads

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"

	"rookery/bench/harness"
	"rookery/bench/rounds"
	"rookery/internal/testkit/nodes"
)

const (
	mib    = 1 << 20
	bucket = "bench"
)

// options are the flags.
type options struct {
	binary    string
	clients   int // at once, for the memory
	objectMiB int64
	memoryMiB int64 // cache.memory
	beyondMiB int64 // allowance above it
	rounds    int   // of the comparison; 0 leaves it out
	uploads   int   // in each round
	parallel  int   // uploads at once in a round
	bar       float64
	smallBar  float64 // 0 leaves out the small uploads
	onlySmall bool
}

func defineFlags(set *flag.FlagSet, o *options) {
	harness.BinaryFlag(set, &o.binary)
	set.IntVar(&o.clients, "clients", 200, "uploads at once while the memory is measured")
	set.Int64Var(&o.objectMiB, "object-mib", 64, "size of each upload in MiB")
	set.Int64Var(&o.memoryMiB, "memory-mib", 256, "cache.memory of the node in MiB")
	set.Int64Var(&o.beyondMiB, "beyond-mib", 128, "allowance above cache.memory in MiB")
	set.IntVar(&o.rounds, "rounds", 15, "rounds of the comparison with nginx; 0 leaves it out")
	set.IntVar(&o.uploads, "uploads", 16, "uploads in each round")
	set.IntVar(&o.parallel, "parallel", 4, "uploads at once in a round")
	set.Float64Var(&o.bar, "bar", 0.8, "lowest ratio of the node's throughput per CPU second to nginx's")
	set.Float64Var(&o.smallBar, "small-bar", 2.5,
		"highest ratio of a small upload's time through three nodes to that through one; 0 leaves it out")
	set.BoolVar(&o.onlySmall, "only-small", false, "measure only the small uploads")
}

// Command returns the benchmark as a subcommand.
func Command() harness.Command {
	const summary = "Measure the memory and CPU time of uploads, beside nginx"
	return harness.New("uploads", summary, defineFlags, run)
}

func run(ctx context.Context, o options) error {
	if o.onlySmall {
		return small(ctx, os.Stdout, o)
	}
	return errors.Join(large(ctx, o), small(ctx, os.Stdout, o))
}

// large measures the memory and the processor time of large uploads.
func large(ctx context.Context, o options) (err error) {
	if o.clients < 1 || o.objectMiB < 1 || o.uploads < 1 || o.parallel < 1 {
		return errors.New("clients, sizes and uploads must be above zero")
	}
	s3, err := startS3(o.objectMiB * mib)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s3.Close()) }()
	return nodes.Use(ctx, nodes.Options{
		Program: o.binary, Nodes: 1, MemoryMiB: o.memoryMiB, DiskMiB: 1 << 10, Buckets: buckets(s3.URL),
	}, func(all []*nodes.Process) error {
		node := newTarget("http://"+all[0].Client, all[0].Pid(), s3.content)
		if err := node.awaitLease(ctx); err != nil {
			return err
		}
		if err := node.fill(ctx, all[0]); err != nil {
			return err
		}
		return errors.Join(memory(ctx, os.Stdout, o, node), compare(ctx, os.Stdout, o, node, s3))
	})
}

// memory uploads with many clients at once, and prints the most memory that the node has used.
func memory(ctx context.Context, out io.Writer, o options, node *target) error {
	if err := node.upload(ctx, o.clients, o.clients); err != nil {
		return err
	}
	most, err := nodes.PeakBytes(node.pid)
	if err != nil {
		return err
	}
	limit := (o.memoryMiB + o.beyondMiB) * mib
	fmt.Fprintf(out, "%d uploads of %d MiB at once: with its memory full of objects, "+
		"the node used at most %d MiB (bar: %d MiB)\n",
		o.clients, o.objectMiB, most/mib, limit/mib)
	if most > limit {
		return errors.New("the node used too much memory")
	}
	return nil
}

// compare alternates between the node and nginx, and prints the median throughput of both.
func compare(ctx context.Context, out io.Writer, o options, node *target, s3 *s3) (err error) {
	if o.rounds == 0 {
		return nil
	}
	nginx, err := startNginx(ctx, s3)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, nginx.stop()) }()
	way := func(t *target) rounds.Way {
		return func(ctx context.Context) (float64, error) { return t.cost(ctx, o.uploads, o.parallel) }
	}
	costs, err := rounds.Compare(ctx, o.rounds, way(node), way(nginx))
	if err != nil {
		return err
	}
	ratios := make([]float64, len(costs))
	for i, c := range costs {
		ratios[i] = c[1] / c[0]
	}
	size := float64(int64(o.uploads) * o.objectMiB)
	low, high := rounds.Interval(ratios)
	ratio := rounds.Median(ratios)
	fmt.Fprintf(out, "MiB per CPU second in %d rounds of %d uploads: node %.0f, nginx %.0f; "+
		"ratio %.2f (95 %% confidence interval %.2f to %.2f, bar: %.2f)\n",
		o.rounds, o.uploads, size/rounds.Median(rounds.Column(costs, 0)), size/rounds.Median(rounds.Column(costs, 1)),
		ratio, low, high, o.bar)
	if ratio < o.bar {
		return errors.New("the node needs too much processor time")
	}
	return nil
}
