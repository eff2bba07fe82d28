// Package parts reads a cold object in many parallel parts, as S3 clients do. It compares reads from
// an origin with reads through a cluster, by their time and by the requests that the origin receives.
// The origin limits the bandwidth of each connection.
//
// The nodes are processes of their own. This process is the origin and the client, and compares every
// byte. Each round reads a new object in every way; the results are medians. One of the ways goes
// through relays, which only copy bytes over as many connections as the cluster uses. No cluster can
// be faster than they are if the origin, the client and the nodes share their processors.
//
// By default, the client reads 1 GiB in parts of 8 MiB, 16 at a time, through three nodes. The origin may get 144
// GETs and send 1.02 times the object's bytes. The read may take 1.1 times as long as directly from the origin.
//
// At 100 MB/s for each connection, the last run missed the bar for time, because the origin and the client alone use
// both processors.
package parts

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"time"

	"rookery/bench/harness"
	"rookery/bench/rounds"
	"rookery/bench/s3sim"
	"rookery/internal/testkit/nodes"
)

const mib = 1 << 20

type options struct {
	binary                     string
	nodes, rounds, at          int
	objectMiB, partMiB, perMBs int64
	slower, bytes              float64
}

func defineFlags(set *flag.FlagSet, o *options) {
	harness.BinaryFlag(set, &o.binary)
	set.IntVar(&o.nodes, "nodes", 3, "nodes of the cluster")
	set.IntVar(&o.rounds, "rounds", 3, "number of rounds; the result is their median")
	set.IntVar(&o.at, "at", 16, "number of parts that are read in parallel")
	set.Int64Var(&o.objectMiB, "object-mib", 1024, "size of the object in MiB")
	set.Int64Var(&o.partMiB, "part-mib", 8, "size of a part in MiB")
	set.Int64Var(&o.perMBs, "mbs", 100, "bandwidth of each connection to the origin in MB a second")
	set.Float64Var(&o.slower, "slower", 1.1,
		"highest time through the cluster to pass, as a multiple of the time from the origin")
	set.Float64Var(&o.bytes, "bytes", 1.02,
		"highest number of bytes from the origin to pass, as a multiple of the object's size")
}

// Command returns the benchmark as a subcommand.
func Command() harness.Command {
	const summary = "Read a cold object in parallel parts, from S3 and through a cluster"
	return harness.New("parts", summary, defineFlags, run)
}

func run(ctx context.Context, o options) (err error) {
	s, err := startOrigin(o)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	return nodes.Use(ctx, nodes.Options{
		Program: o.binary, Nodes: o.nodes, OriginURL: s.URL, Bucket: bucket, MemoryMiB: 512, DiskMiB: 20 << 10,
	}, func(all []*nodes.Process) error { return compare(ctx, o, s, all) })
}

// compare reads an object in every way in each round, and prints the results.
func compare(ctx context.Context, o options, s *origin, all []*nodes.Process) (err error) {
	through := make([]string, len(all))
	for i, n := range all {
		through[i] = "http://" + n.Client
	}
	relays, err := startRelays(o.nodes, s.Address)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stopRelays(relays)) }()
	passed := make([]string, len(relays))
	for i, r := range relays {
		passed[i] = "http://" + r.Addr().String()
	}
	ways := []*way{
		{name: "origin alone", from: []string{s.URL}},
		{name: "relays", from: passed},
		{name: "cluster", from: through, nodes: all},
	}
	worst := s3sim.Counts{}
	for round := range o.rounds {
		path := fmt.Sprintf("/%s/object-%d", bucket, round)
		for _, w := range ways {
			s.Reset()
			if err := w.read(ctx, s, o, path); err != nil {
				return fmt.Errorf("%s: %w", w.name, err)
			}
		}
		a := s.Reset()
		fmt.Printf("origin: %d HEAD, %d GET, %.4f times the object's bytes\n",
			a.Heads, a.Gets, float64(a.Bytes)/float64(o.objectMiB*mib))
		worst.Gets, worst.Bytes = max(worst.Gets, a.Gets), max(worst.Bytes, a.Bytes)
	}
	alone := rounds.Median(ways[0].took)
	fmt.Printf("relays take %.2f times the time\n", rounds.Median(ways[1].took)/alone)
	return checkBars(o, rounds.Median(ways[2].took)/alone, worst)
}

// way is a way to read the object.
type way struct {
	name  string
	from  []string
	nodes []*nodes.Process
	took  []float64 // seconds of each round
}

// read reads an object and prints the time and the CPU time.
func (w *way) read(ctx context.Context, s *origin, o options, path string) error {
	own, theirs, err := w.cpu()
	if err != nil {
		return err
	}
	took, err := s.read(ctx, o, w.from, path)
	if err != nil {
		return err
	}
	ownAfter, theirsAfter, err := w.cpu()
	gib := float64(o.objectMiB) / 1024
	fmt.Printf("%-12s %.2f s; CPU seconds a GiB: nodes %.2f, the rest %.2f\n",
		w.name, took.Seconds(), (theirsAfter-theirs).Seconds()/gib, (ownAfter-own).Seconds()/gib)
	w.took = append(w.took, took.Seconds())
	return err
}

// cpu returns the CPU time of this process and of the nodes.
func (w *way) cpu() (own, theirs time.Duration, err error) {
	own, err = nodes.CPU(os.Getpid())
	theirs, failed := nodes.TotalCPU(w.nodes)
	return own, theirs, errors.Join(err, failed)
}

// checkBars prints the results and compares them with the bars.
func checkBars(o options, slower float64, worst s3sim.Counts) error {
	gets := (o.objectMiB+o.partMiB-1)/o.partMiB + (o.objectMiB+63)/64
	bytes := float64(worst.Bytes) / float64(o.objectMiB*mib)
	fmt.Printf("%d parts of %d MiB, %d at a time, %d MB/s a connection: %.2f times the time (at most %.2f), "+
		"%d GETs (at most %d), %.4f times the object's bytes (at most %.2f)\n",
		(o.objectMiB+o.partMiB-1)/o.partMiB, o.partMiB, o.at, o.perMBs,
		slower, o.slower, worst.Gets, gets, bytes, o.bytes)
	if slower > o.slower || int64(worst.Gets) > gets || bytes > o.bytes {
		return harness.ErrMissed
	}
	return nil
}
