// Package prefetch measures how fast first reads are with cache.prefetch, and what they cost at S3.
//
// # Method
//
// The benchmark takes the medians of three alternating rounds, each with a new folder. The price counts a list as 12.5
// GETs, and includes prefetches that outlast the reader. rows.go has the rows and their bars.
//
// The time runs from a client's first request to its last response. A wait is a request that takes at least 15 ms.
// "shuffled" and "hits" compare with nodes that do not prefetch, and the direct time of "large" is calculated.
package prefetch

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"

	"rookery/bench/harness"
)

type options struct {
	binary, python, only string
	rounds               int
}

func defineFlags(set *flag.FlagSet, o *options) {
	harness.BinaryFlag(set, &o.binary)
	set.StringVar(&o.python, "python", ".tools/prefetch/bin/python",
		"the `interpreter` that has the clients, and ffmpeg in its directory")
	set.StringVar(&o.only, "only", strings.Join(rowNames(), ","), "the `rows` to measure")
	set.IntVar(&o.rounds, "rounds", 3, "rounds of each row; large and long have one, and hits has 20 times as many")
}

// Check refuses values that cannot be measured.
func (o *options) Check() error {
	for name := range strings.SplitSeq(o.only, ",") {
		if !slices.Contains(rowNames(), name) {
			return fmt.Errorf("-only: %q is not one of %v", name, rowNames())
		}
	}
	if o.rounds < 1 {
		return errors.New("-rounds must be at least 1")
	}
	return nil
}

// Command returns the benchmark as a subcommand.
func Command() harness.Command {
	return harness.New("prefetch", "Compare first reads with prefetching and straight at S3", defineFlags, run)
}

func run(ctx context.Context, o options) (missed error) {
	fmt.Printf("S3 is %v away. The figure after each arrow is with cache.prefetch.\n\n", delay)
	table := harness.Table{Out: os.Stdout, Widths: []int{46, 21, 17, 6, 13, 17}}
	table.Head("reader", "compared with", "time", "speed", "waits", "price in GETs", "bar")
	for _, r := range rows {
		if !slices.Contains(strings.Split(o.only, ","), r.name) {
			continue
		}
		base, with, err := r.measure(ctx, o)
		if err != nil {
			return fmt.Errorf("%s: %w", r.name, err)
		}
		isMet := r.bar.isMet(base, with)
		if !isMet {
			missed = harness.ErrMissed
		}
		took := fmt.Sprintf("%.2f → %.2f s", base.seconds, with.seconds)
		waits, price := fmt.Sprintf("%g → %g", base.waits, with.waits), fmt.Sprintf("%g → %g", base.price, with.price)
		if r.isWarm {
			took, waits, price = fmt.Sprintf("%.1f → %.1f µs", base.seconds*1e6, with.seconds*1e6), "", ""
		}
		table.Row(r.title, string(r.baseline), took, fmt.Sprintf("%.2f", base.seconds/with.seconds), waits, price,
			r.bar.text+": "+harness.Outcome(isMet))
	}
	return missed
}
