// Package zones measures what each setting of cluster.spread costs in a cluster over three zones, and what
// clients notice when a zone is lost.
//
// Each zone is a network namespace with two nodes. It needs root, and ip and tc of iproute2. Without the
// kernel's netem (sch_netem) the zones have no delay between them, and the output says so.
package zones

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"rookery/bench/harness"
	"rookery/internal/savings"
)

type options struct {
	binary string
	delay  time.Duration
	link   string
	quick  bool
}

func defineFlags(set *flag.FlagSet, o *options) {
	harness.BinaryFlag(set, &o.binary)
	set.DurationVar(&o.delay, "delay", time.Millisecond, "round trip between a zone and everything else")
	set.StringVar(&o.link, "link", "",
		"a program that delays a zone in place of tc; "+
			"its arguments are the zone's link, the bridge and the milliseconds")
	set.BoolVar(&o.quick, "quick", false,
		"read an eighth of the objects and none of 64 MiB, for slow machines and links")
}

// load is the reads of objects of one size.
type load struct {
	name           string
	size           int64
	objects, reads int
}

var loads = []load{
	{"4 KiB", 4 << 10, 2000, 24_000},
	{"64 KiB", 64 << 10, 1000, 12_000},
	{"1 MiB", 1 << 20, 100, 1500},
	{"64 MiB", 64 << 20, 3, 36},
}

var spreads = []string{"cluster", "zone", "auto"}

// prices are the default ones.
var prices = savings.Prices{Get: 0.0004, Zone: 0.02}

// maxFetches is how often a zone may request a byte from S3 with cluster.spread: zone.
const maxFetches = 1.02

// Command returns the benchmark as a subcommand.
func Command() harness.Command {
	const summary = "Compare the settings of cluster.spread in three zones, and lose one"
	return harness.New("zones", summary, defineFlags, run)
}

func run(ctx context.Context, o options) error {
	if o.quick {
		loads = loads[:len(loads)-1]
		for i := range loads {
			loads[i].objects, loads[i].reads = loads[i].objects/8, loads[i].reads/8
		}
	}
	t := &tally{costs: harness.Table{Out: os.Stdout}, dollars: make(map[string]map[string]float64)}
	t.costs.Head("size", "`cluster.spread`", "requests to S3", "fetches per byte and zone", "MB between zones",
		"dollars for a million reads")
	for number := range spreads {
		if err := use(ctx, o, number, func(c *cluster) error { return t.measure(ctx, c) }); err != nil {
			return err
		}
	}
	return t.report()
}

// tally collects the results of all spreads.
type tally struct {
	costs   harness.Table
	dollars map[string]map[string]float64 // by size and spread
	lost    [][]string                    // rows of the table on the loss of a zone
	missed  []string
}

func (t *tally) miss(format string, args ...any) {
	t.missed = append(t.missed, fmt.Sprintf(format, args...))
}

// measure runs all loads on a cluster, and then cuts off one of its zones.
func (t *tally) measure(ctx context.Context, c *cluster) error {
	for _, l := range loads {
		r, err := c.measure(ctx, l)
		if err != nil {
			return fmt.Errorf("%s, %s: %w", c.spread, l.name, err)
		}
		t.costs.Row(l.name, "`"+c.spread+"`", fmt.Sprint(r.requests), fmt.Sprintf("%.3f", r.fetches),
			fmt.Sprintf("%.2f", r.between/1e6), fmt.Sprintf("%.3f", r.dollars))
		if t.dollars[l.name] == nil {
			t.dollars[l.name] = make(map[string]float64)
		}
		t.dollars[l.name][c.spread] = r.dollars
		if c.spread == "zone" && (r.between > 0 || r.fetches > maxFetches) {
			t.miss("zone, %s: %.0f bytes between zones, %.3f fetches", l.name, r.between, r.fetches)
		}
	}
	f, err := c.loseZone(ctx)
	t.lost = append(t.lost, []string{"`" + c.spread + "`", f.cell(0), f.cell(1)})
	if !f.isGood() {
		t.miss("%s: errors when a zone is lost", c.spread)
	}
	return err
}

// report prints the table on the loss of a zone, and returns an error that lists the missed bars.
func (t *tally) report() error {
	fmt.Println()
	losses := harness.Table{Out: os.Stdout}
	losses.Head("`cluster.spread`", "failed reads in the first 5 s without a zone", "later")
	for _, row := range t.lost {
		losses.Row(row...)
	}
	for _, l := range loads {
		d := t.dollars[l.name]
		if best := min(d["cluster"], d["zone"]); d["auto"] > best {
			t.miss("auto, %s: %.4f dollars, %.4f would do", l.name, d["auto"], best)
		}
	}
	if len(t.missed) > 0 {
		return fmt.Errorf("bars missed:\n%s", strings.Join(t.missed, "\n"))
	}
	return nil
}

// use runs a cluster with one of the spreads for measure, and removes it afterwards.
func use(ctx context.Context, o options, number int, measure func(*cluster) error) error {
	return harness.InTempDir(func(dir string) error { return useIn(ctx, o, dir, number, measure) })
}

// useIn is use with the nodes' files in dir.
func useIn(ctx context.Context, o options, dir string, number int, measure func(*cluster) error) (err error) {
	c := &cluster{spread: spreads[number], dir: dir}
	if c.program, err = filepath.Abs(o.binary); err != nil {
		return err
	}
	c.network, err = newNetwork(ctx, o, number)
	defer func() { err = errors.Join(err, c.network.remove()) }()
	if err != nil {
		return err
	}
	if c.s3, err = serveS3(c.network); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.s3.Close()) }()
	defer c.stop()
	if err := c.start(ctx); err != nil {
		return err
	}
	return measure(c)
}
