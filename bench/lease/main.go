// Command lease measures the cost of the purge guarantee for a hit. It reads small objects from memory over
// HTTP, from a node that checks its lease and its floors on each hit, and from a node without these checks.
// The product has no such mode: the second program is compiled with a changed node/purged.go (see
// without.go).
//
// Both programs run at the same time, as processes of their own. Many short rounds alternate between them,
// and are compared in pairs, by the CPU time of each program for the same requests.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"net/http"
	"os"
	"path/filepath"

	"rookery/bench/nodes"
	"rookery/bench/rounds"
	"rookery/internal/object"
	"rookery/internal/pattern"
)

type options struct {
	serve            string
	rounds, requests int
	clients, objects int
	bytes            int64
	floors           int
	bar              float64
}

func defineFlags(set *flag.FlagSet, o *options) {
	set.StringVar(&o.serve, "serve", "", "serve with the store in this directory (for the measured programs)")
	set.IntVar(&o.rounds, "rounds", 400, "pairs of rounds")
	set.IntVar(&o.requests, "requests", 3000, "requests in each round")
	set.IntVar(&o.clients, "clients", 8, "number of clients, each with one request at a time")
	set.IntVar(&o.objects, "objects", 100, "number of objects")
	set.Int64Var(&o.bytes, "bytes", 4096, "size of each object")
	set.IntVar(&o.floors, "floors", 1000, "number of purges of prefixes and tags since the objects were read; none covers any of them")
	set.Float64Var(&o.bar, "bar", 0.03, "highest cost to pass, for the upper end of the confidence interval")
}

// bucket is the name of the measured bucket.
const bucket = "bench"

func (o *options) objectAt(n int) pattern.Object {
	s := &rounds.Origin{Bytes: o.bytes}
	return s.Object(object.Key{Bucket: bucket, Name: fmt.Sprintf("small-%06d", n)})
}

func main() { nodes.Main("lease", defineFlags, start) }

// start runs the measurement, or with -serve the measured process.
func start(ctx context.Context, o options) error {
	if o.serve != "" {
		return serve(ctx, o)
	}
	return run(ctx, o, os.Args[1:])
}

func run(ctx context.Context, o options, args []string) (err error) {
	dir, err := os.MkdirTemp("", "rookery-bench-lease-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	programs, err := build(ctx, dir)
	if err != nil {
		return err
	}
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: o.clients}}
	var both [2]rounds.Way
	for i, program := range programs {
		s, err := rounds.Start(ctx, program, filepath.Join(dir, fmt.Sprint(i)), args, 0, client)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, s.Stop()) }()
		l := &load{options: o, server: s}
		if err := l.fill(ctx); err != nil {
			return err
		}
		both[i] = l.hits()
	}
	costs, err := rounds.Compare(ctx, o.rounds, both[:]...)
	if err != nil {
		return err
	}
	return report(o, costs)
}

// report prints the CPU time of a hit with the checks and without, and their difference.
func report(o options, costs [][]float64) error {
	var with, without float64
	for _, c := range costs {
		with, without = with+c[0], without+c[1]
	}
	differences := rounds.Differences(costs, 0, 1)
	for i := range differences { // divided by the mean, because the quotients of short rounds are biased
		differences[i] /= without / float64(len(costs))
	}
	mean, half := interval(differences)
	n := float64(len(costs) * o.requests)
	fmt.Printf("%d pairs of rounds of %d hits of %d bytes, %d floors\n", len(costs), o.requests, o.bytes, o.floors)
	fmt.Printf("with the checks      %8.2f CPU µs a hit, %6.0f hits a CPU second\n", 1e6*with/n, n/with)
	fmt.Printf("without them         %8.2f CPU µs a hit, %6.0f hits a CPU second\n", 1e6*without/n, n/without)
	fmt.Printf("difference           %+8.2f %%, 95 %% confidence interval %+.2f to %+.2f %%\n", 100*mean, 100*(mean-half), 100*(mean+half))
	if mean+half > o.bar {
		return fmt.Errorf("the checks may cost %.2f %%, more than %.1f %%", 100*(mean+half), 100*o.bar)
	}
	return nil
}

// interval returns the mean and half the width of its 95 % confidence interval. With this many rounds, 1.96
// is close to the quantile of Student's t-distribution.
func interval(all []float64) (mean, half float64) {
	n := float64(len(all))
	for _, x := range all {
		mean += x / n
	}
	var variance float64
	for _, x := range all {
		variance += (x - mean) * (x - mean) / (n - 1)
	}
	return mean, 1.96 * math.Sqrt(variance/n)
}
