// Package skew measures the effect of one very popular key on a cluster. Half of all requests are
// for one small object; the others follow a Zipf distribution over many. No node may do much more
// than its share of the work, and a request may cost a cluster little more CPU time than a single
// node.
//
// The nodes are processes of their own. This process is the origin and the clients. The rounds
// alternate between a cluster and the same number of single nodes. They measure the CPU time of the
// nodes for each request, after all objects are cached. Every byte is checked.
package skew

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"rookery/bench/harness"
	"rookery/bench/rounds"
	"rookery/internal/e2e/nodes"
)

type options struct {
	binary           string
	nodes, rounds    int
	objects, clients int
	bytes            int64
	warm, measure    time.Duration
	share, cost      float64
}

func defineFlags(set *flag.FlagSet, o *options) {
	harness.BinaryFlag(set, &o.binary)
	set.IntVar(&o.nodes, "nodes", 3, "nodes of the cluster")
	set.IntVar(&o.rounds, "rounds", 3, "number of rounds; the result is their median")
	set.IntVar(&o.objects, "objects", 10_000, "number of objects besides the popular one")
	set.IntVar(&o.clients, "clients", 32, "number of clients, each with one request at a time")
	set.Int64Var(&o.bytes, "bytes", 4096, "size of each object")
	set.DurationVar(&o.warm, "warm", 3*time.Second,
		"time of the load before each measurement, after every object has been read")
	set.DurationVar(&o.measure, "measure", 8*time.Second, "length of a measurement")
	set.Float64Var(&o.share, "share", 0.45, "highest share of the cluster's CPU time for its busiest node to pass")
	set.Float64Var(&o.cost, "cost", 1.2,
		"highest CPU time for a request in the cluster to pass, as a multiple of a single node's")
}

// Command returns the benchmark as a subcommand.
func Command() harness.Command {
	const summary = "Send half of all requests for one key"
	return harness.New("skew", summary, defineFlags, run)
}

// bucket is the origin's bucket and the configured one.
const bucket = "bench"

// nameOf is the name of an object.
func nameOf(n int) string { return fmt.Sprintf("small-%06d", n) }

func run(ctx context.Context, o options) error {
	origin, err := nodes.StartOrigin(bucket, o.bytes)
	if err != nil {
		return err
	}
	defer origin.Close()
	var together, alone []figures
	for range o.rounds {
		f, err := measure(ctx, o, 1, origin)
		if err != nil {
			return err
		}
		fmt.Println("a cluster:         ", f)
		together = append(together, f)
		if f, err = measure(ctx, o, o.nodes, origin); err != nil {
			return err
		}
		fmt.Println("single nodes:      ", f)
		alone = append(alone, f)
	}
	return checkBars(o, together, alone)
}

// checkBars prints the medians and compares them with the bars.
func checkBars(o options, together, alone []figures) error {
	share := median(together, func(f figures) float64 { return f.busiest })
	cost := median(together, figures.perRequest) / median(alone, figures.perRequest)
	fmt.Printf("busiest of %d nodes: %.1f %% of the CPU time (at most %.0f %%); "+
		"a request costs %.2f times as much as on a single node (at most %.2f)\n",
		o.nodes, 100*share, 100*o.share, cost, o.cost)
	if share > o.share || cost > o.cost {
		return harness.ErrMissed
	}
	return nil
}

func median(all []figures, of func(figures) float64) float64 {
	values := make([]float64, len(all))
	for i, f := range all {
		values[i] = of(f)
	}
	return rounds.Median(values)
}

// measure runs the load against o.nodes nodes that form the given number of clusters: 1, or one for
// each node. So the number of processes on the machine is the same in both cases.
func measure(ctx context.Context, o options, clusters int, origin *nodes.Origin) (f figures, err error) {
	err = harness.InTempDir(func(dir string) error {
		f, err = measureIn(ctx, o, dir, clusters, origin)
		return err
	})
	return f, err
}

// measureIn is measure with the nodes' files in dir.
func measureIn(ctx context.Context, o options, dir string, clusters int, origin *nodes.Origin) (f figures, err error) {
	var all []*nodes.Process
	defer func() { err = errors.Join(err, nodes.Stop(all)) }()
	for i := range clusters {
		own := filepath.Join(dir, strconv.Itoa(i))
		if err := os.Mkdir(own, 0o700); err != nil {
			return f, err
		}
		started, err := nodes.Start(ctx, nodes.Options{
			Program: o.binary, Nodes: o.nodes / clusters, Dir: own, OriginURL: origin.URL, Bucket: bucket,
			MemoryMiB: 512, DiskMiB: 1024,
		})
		all = append(all, started...)
		if err != nil {
			return f, err
		}
	}
	l := newLoad(o, origin, all)
	if err := errors.Join(l.fill(ctx), l.run(ctx, o.warm)); err != nil {
		return f, err
	}
	before, err := usage(all)
	if err != nil {
		return f, err
	}
	l.done.Store(0)
	if err := l.run(ctx, o.measure); err != nil {
		return f, err
	}
	after, err := usage(all)
	if err != nil {
		return f, err
	}
	return newFigures(before, after, l.done.Load()), nil
}
