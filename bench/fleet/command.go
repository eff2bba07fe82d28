// Package fleet measures clusters of real processes, in two parts. The part "council" compares the CPU time of idle
// nodes, and the traffic between nodes for PUTs and lists, with the previous release. In the part "fanout", all nodes
// read one file at once over links of limited rate.
//
// The benchmark runs in network namespaces of its own, so it needs Linux, root and ip. The council part also needs nft,
// and the fan-out part tc and nsenter.
//
// # The part council
//
// Each node has 64 MiB of memory, and PUTs are spread over the nodes. Measuring begins 10 s after all nodes have
// leases. The clusters take turns for a warm-up round and five more, and traffic counts until 0.5 s after a round's
// last response. A round with a failed request, a pending purge or an incomplete list gets up to three attempts.
//
// A message is a TCP packet with the flag PSH to a peer port, which is usually one request. Bytes include headers and
// gossip. The idle cluster's traffic is subtracted, so a figure is too low if the load replaces heartbeats.
//
//   - "idle": a round is 4 s without requests. The bar with 48 nodes: the leader uses the release's CPU time,
//     within 10 %.
//   - "one PUT": a round is 96 consecutive PUTs of 100 bytes. The bar with 48 nodes: the release's messages and
//     median time, within 5 %.
//   - "32 PUTs at once": a round is 384 such PUTs. The bar with 48 nodes: 20 messages for each PUT.
//   - "unchanged list": a round is 10 lists of the same 1,000 uncached objects. The bar with 48 nodes: 0.3 MB between
//     the nodes for each list.
//
// The part takes 6 minutes. With -exclusive, writes go to an exclusive bucket. Its times do not predict a real cluster,
// because the nodes share their cores, S3 responds at once, and the disks are a tmpfs.
//
// These figures are from a virtual machine with two processors. The last column is not measured: it extrapolates the
// cost per other node from the cluster of 48.
//
//	figure                                3 nodes   12   48  1,000, calculated
//	idle leader, % of a core                  1.3  2.9  5.8                120
//	messages for one PUT                      4.7   22   87              1,800
//	messages for each of 32 PUTs at once      2.9  5.1   17                350
//
// A new listing of 1,000 keys costs 116 KB for each other node, and an unchanged one 0.65 KB.
//
// # The part fanout
//
// `make bench-fleet ARGS='-part fanout'` takes 15 minutes, and needs up to 10 GB of memory.
//
// Each row has a new cluster, and each node has a network namespace and one local client, which checks every byte and
// never retries. tc limits only what the nodes send, not S3. With a high -rate, the shared processors become the limit.
//
// In the rows "whole", each client sends one GET. In the rows "ranges", it reads as aws-cli does: a HEAD, then ranges
// of 8 MiB, ten at once. A node has 128 MiB of memory and 1 GiB of disk, so the file exceeds its room for copies.
// Killed nodes may include owners and the leader, and count in no figure.
//
//   - "cached-whole", "cached-ranges": one node has read the file. The slowest client may take 3 times the size divided
//     by the rate. No node may send more than 4 times the file, including all overhead, S3 may send 1.1 times the file,
//     and no body may be cut.
//   - "cold-whole", "cold-ranges": no node has read the file. The bars are the same.
//   - "kill-whole", "kill-ranges": as "cold". After a third of the bytes, a random quarter of the nodes are killed. No
//     body may be cut at a surviving node.
package fleet

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"

	"rookery/bench/harness"
	"rookery/internal/testkit/releases"
)

// baseline is the release that this build is compared with.
var baseline = releases.Previous

// The values of -part.
const councilPart, fanoutPart = "council", "fanout"

// defaultSizes has the numbers of nodes in each part.
var defaultSizes = map[string][]int{councilPart: {3, 12, barNodes}, fanoutPart: {12, 24}}

type options struct {
	binary, release string
	part            string // "" for both
	sizes           []int  // nil for defaultSizes
	rounds          int
	apart           bool
	exclusive       bool
	fanout          fanoutOptions
}

func defineFlags(set *flag.FlagSet, o *options) {
	harness.BinaryFlag(set, &o.binary)
	set.StringVar(&o.release, "release", "",
		"the `program` to compare with; by default "+baseline.Number+", which is built once from the history into bin/")
	set.StringVar(&o.part, "part", "", "run only this `part`: council or fanout (default both)")
	set.Func("sizes", "the `numbers` of nodes (default 3,12,48 for council, where only 48 has bars; 12,24 for fanout)",
		o.setSizes)
	set.IntVar(&o.rounds, "rounds", 5, "council: rounds of each measurement")
	set.BoolVar(&o.apart, "apart", false, "council: run one cluster at a time, for a small machine; times vary more")
	set.BoolVar(&o.exclusive, "exclusive", false,
		"council: write to an exclusive bucket; only the speed of PUTs has bars")
	o.fanout.defineFlags(set)
}

func (o *options) runs(part string) bool { return o.part == "" || o.part == part }

func (o *options) sizesOf(part string) []int {
	if o.sizes == nil {
		return defaultSizes[part]
	}
	return o.sizes
}

func (o *options) councilRows() []row {
	if o.exclusive {
		return exclusiveRows
	}
	return rows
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
	if !slices.Contains([]string{"", councilPart, fanoutPart}, o.part) {
		return errors.New("-part must be council or fanout")
	}
	if o.runs(fanoutPart) {
		return o.fanout.check(o.sizesOf(fanoutPart))
	}
	return nil
}

// Command returns the benchmark as a subcommand.
func Command() harness.Command {
	return harness.New("fleet", "Measure the council of 3 to 48 nodes, and many nodes that read one file; needs root",
		defineFlags, run)
}

func run(ctx context.Context, o options) (err error) {
	if _, err := exec.LookPath("nft"); err != nil && o.runs(councilPart) {
		return fmt.Errorf("counting packets needs root and nft, from the package nftables: %w", err)
	}
	other := "other"
	// This precedes Isolate, because the build may download modules.
	if o.release == "" && (o.runs(councilPart) || o.fanout.compare) {
		if o.release, err = baseline.Program(ctx); err != nil {
			return err
		}
		other = baseline.Number
	}
	if err := harness.Isolate(ctx); err != nil {
		return err
	}
	var missed error
	if o.runs(councilPart) {
		missed = runCouncil(ctx, o, other)
		if missed != nil && !errors.Is(missed, harness.ErrMissed) {
			return missed
		}
		fmt.Println()
	}
	if o.runs(fanoutPart) {
		return cmp.Or(runFanout(ctx, o, other), missed)
	}
	return missed
}

// runCouncil prints the table of the council part. other names the program that this build is compared with.
func runCouncil(ctx context.Context, o options, other string) error {
	table := printHead(os.Stdout, other)
	var missed error
	for _, size := range o.sizesOf(councilPart) {
		measured, err := compare(ctx, o, size)
		if err != nil {
			return fmt.Errorf("%d nodes: %w", size, err)
		}
		for _, r := range o.councilRows() {
			table.Row(measured.cells(r)...)
			if !measured.met(r) {
				missed = harness.ErrMissed
			}
		}
	}
	return missed
}
