// Package regions reads from replicas in two and three regions. It compares the time for whole bodies
// under `routing: priority` and `latency`, and measures how long a node needs to leave a region that
// fails, and to return to it.
//
// The node is a process of its own. Each region is an S3 in this process, behind a TCP proxy with a
// delay, a bandwidth and TCP's slow start. The exit code is 1 if a result misses its bar.
package regions

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"time"

	"rookery/bench/harness"
	"rookery/internal/e2e/nodes"
	"rookery/internal/e2e/reads"
)

type options struct {
	binary    string
	perSecond int
	length    time.Duration
	only      string
}

func defineFlags(set *flag.FlagSet, o *options) {
	harness.BinaryFlag(set, &o.binary)
	set.IntVar(&o.perSecond, "rate", 30, "reads a second, each of another object")
	set.DurationVar(&o.length, "for", 10*time.Second, "length of each measurement of latencies")
	set.StringVar(&o.only, "only", "", "latency or failures")
}

// Command returns the benchmark as a subcommand.
func Command() harness.Command {
	const summary = "Compare the ways to choose a replica, and let regions fail"
	return harness.New("regions", summary, defineFlags, run)
}

// table prints the results.
var table = harness.Table{Out: os.Stdout}

func run(ctx context.Context, o options) error {
	var missed bool
	if o.only != "failures" {
		table.Head("regions, the first replica first", "p95 of whole bodies: `priority`", "`latency`",
			"lower by", "bar", "")
		for _, rtts := range [][]time.Duration{{120e6, 5e6}, {40e6, 5e6}, {120e6, 40e6, 5e6}} {
			met, err := compare(ctx, o, rtts)
			if err != nil {
				return err
			}
			missed = missed || !met
		}
	}
	if o.only != "latency" {
		met, err := fail(ctx, o)
		if err != nil {
			return err
		}
		missed = missed || !met
	}
	if missed {
		return harness.ErrMissed
	}
	return nil
}

// bar is how much lower the p95 must be.
const bar = 0.2

func compare(ctx context.Context, o options, rtts []time.Duration) (met bool, err error) {
	var p95 [2]time.Duration
	for i, routing := range []string{"priority", "latency"} {
		err := use(ctx, o, routing, rtts, func(w *world) error {
			p95[i], err = measure(ctx, o, w)
			return err
		})
		if err != nil {
			return false, err
		}
	}
	lower := 1 - p95[1].Seconds()/p95[0].Seconds()
	table.Row(fmt.Sprint(rtts),
		fmt.Sprintf("%d ms", p95[0].Milliseconds()), fmt.Sprintf("%d ms", p95[1].Milliseconds()),
		fmt.Sprintf("%.0f %%", 100*lower), fmt.Sprintf("%.0f %%", 100*bar), harness.Outcome(lower >= bar))
	return lower >= bar, nil
}

// warmUp is the time in which the node learns which region is the fastest.
const warmUp = 6 * time.Second

// measure returns the p95 of whole bodies.
func measure(ctx context.Context, o options, w *world) (time.Duration, error) {
	load := reads.Start(ctx, w, o.perSecond, w.next)
	err := nodes.Pause(ctx, warmUp+o.length)
	var took []time.Duration
	for _, s := range load.End() {
		if s.Failed() {
			return 0, fmt.Errorf("a read failed without a cause: %w", s.Err)
		}
		if s.At >= warmUp {
			took = append(took, s.Took)
		}
	}
	if err != nil || len(took) == 0 {
		return 0, errors.Join(err, errors.New("no reads"))
	}
	slices.Sort(took)
	return took[len(took)*95/100], nil
}
