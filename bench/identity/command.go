// Package identity measures the cost of authentication for a hit. It reads small objects from memory over
// HTTP, from an open bucket and from a bucket that requires a token and checks its claims and the object's
// name. The node verifies each token once and caches the result.
//
// One node in a process of its own serves both buckets. Many short rounds alternate between them, and are
// compared in pairs, by the node's CPU time for the same requests.
//
// With -denied it compares refused requests for cached, uncached and absent objects, by their latency and
// the CPU time. Both must be the same, so that clients cannot find out what is cached.
package identity

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"

	"rookery/bench/harness"
	"rookery/bench/rounds"
)

type options struct {
	serve            string
	rounds, requests int
	clients, objects int
	subjects         int
	bytes            int64
	bar              float64
	denied           bool
}

func defineFlags(set *flag.FlagSet, o *options) {
	set.StringVar(&o.serve, "serve", "", "serve with the store in this directory (for the measured process)")
	set.IntVar(&o.rounds, "rounds", 400, "pairs of rounds")
	set.IntVar(&o.requests, "requests", 3000, "requests in each round")
	set.IntVar(&o.clients, "clients", 8, "number of clients, each with one request at a time")
	set.IntVar(&o.objects, "objects", 100, "number of objects of each subject")
	set.IntVar(&o.subjects, "subjects", 8, "number of subjects, each with a token")
	set.Int64Var(&o.bytes, "bytes", 4096, "size of each object")
	set.Float64Var(&o.bar, "bar", 0.10, "highest median cost to pass, as a share of a hit without a token")
	set.BoolVar(&o.denied, "denied", false, "compare refused requests for cached, uncached and absent objects instead")
}

// Command returns the benchmark as a subcommand.
func Command() harness.Command {
	const summary = "Measure the cost of a token for a hit, and the time of refusals"
	return harness.New("identity", summary, defineFlags, start)
}

// start runs the measurement, or with -serve the measured process.
func start(ctx context.Context, o options) error {
	if o.serve != "" {
		return serve(ctx, o)
	}
	return harness.InTempDir(func(dir string) error { return runIn(ctx, o, dir) })
}

// runIn starts this program again as the measured node, with its store in dir, and measures it.
func runIn(ctx context.Context, o options, dir string) (err error) {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: o.clients}}
	s, err := startProcess(ctx, program, dir, os.Args[1:], o.subjects, client)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.stop()) }()
	l := &load{options: o, server: s}
	if o.denied {
		return l.compareDenied(ctx)
	}
	if err := l.fill(ctx); err != nil {
		return err
	}
	costs, err := rounds.Compare(ctx, o.rounds, l.hits(guarded), l.hits(open))
	if err != nil {
		return err
	}
	return report(o, costs)
}

// report prints the CPU time of a hit with a token and without, and their difference.
func report(o options, costs [][]float64) error {
	differences := rounds.Differences(costs, 0, 1)
	perHit := 1e6 / float64(o.requests)
	base := rounds.Median(rounds.Column(costs, 1))
	cost := rounds.Median(differences) / base
	low, high := rounds.Interval(differences)
	fmt.Printf("%d pairs of rounds of %d hits of %d bytes, medians\n", len(costs), o.requests, o.bytes)
	fmt.Printf("anonymous            %8.2f CPU µs a hit\n", base*perHit)
	fmt.Printf("with a token         %8.2f CPU µs a hit\n", rounds.Median(rounds.Column(costs, 0))*perHit)
	fmt.Printf("difference           %+8.2f %%, 95 %% confidence interval %+.2f to %+.2f %%\n",
		100*cost, 100*low/base, 100*high/base)
	if cost > o.bar {
		return fmt.Errorf("authentication costs %.2f %%, more than %.0f %%", 100*cost, 100*o.bar)
	}
	return nil
}
