// Package fleet measures what the council costs in clusters of real processes: the CPU time of idle nodes, and the
// traffic between nodes for PUTs and lists. It compares this build with release 0.4.0. docs/dev/benchmarks.md has the
// method.
//
// The benchmark counts packets with nftables in a network namespace of its own, so it needs Linux, root, nft and ip.
package fleet

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"

	"rookery/bench/harness"
	"rookery/internal/testkit/releases"
)

// baseline is the release that this build is compared with.
var baseline = releases.V040

type options struct {
	binary, release string
	sizes           []int
	rounds          int
	apart           bool
}

func defineFlags(set *flag.FlagSet, o *options) {
	harness.BinaryFlag(set, &o.binary)
	set.StringVar(&o.release, "release", "",
		"the `program` to compare with; by default "+baseline.Number+", which is built once from the history into bin/")
	o.sizes = []int{3, 12, barNodes}
	set.Func("sizes", "the `numbers` of nodes (default 3,12,48); only 48 has bars", o.setSizes)
	set.IntVar(&o.rounds, "rounds", 5, "rounds of each measurement")
	set.BoolVar(&o.apart, "apart", false, "run one cluster at a time, for a small machine; times then vary more")
}

func (o *options) setSizes(list string) error {
	o.sizes = nil
	for text := range strings.SplitSeq(list, ",") {
		size, err := strconv.Atoi(text)
		if err != nil || size < minVoters {
			return fmt.Errorf("%q is not a number of at least %d", text, minVoters)
		}
		o.sizes = append(o.sizes, size)
	}
	return nil
}

// Check refuses values that cannot be measured.
func (o *options) Check() error {
	if o.rounds < 1 {
		return errors.New("-rounds must be at least 1")
	}
	return nil
}

// Command returns the benchmark as a subcommand.
func Command() harness.Command {
	return harness.New("fleet", "Measure idle CPU time and the traffic between 3 to 48 nodes; needs root and nft",
		defineFlags, run)
}

func run(ctx context.Context, o options) (err error) {
	if _, err := exec.LookPath("nft"); err != nil {
		return fmt.Errorf("counting packets needs root and nft, from the package nftables: %w", err)
	}
	other := "other"
	if o.release == "" { // before Isolate, because the build may download modules
		if o.release, err = baseline.Program(ctx); err != nil {
			return err
		}
		other = baseline.Number
	}
	if err := harness.Isolate(ctx); err != nil {
		return err
	}
	table := printHead(os.Stdout, other)
	var missed error
	for _, size := range o.sizes {
		measured, err := compare(ctx, o, size)
		if err != nil {
			return fmt.Errorf("%d nodes: %w", size, err)
		}
		for _, r := range rows {
			table.Row(measured.cells(r)...)
			if !measured.met(r) {
				missed = harness.ErrMissed
			}
		}
	}
	return missed
}
