// Package cost compares S3's bill without and with a cluster, for a day of a web site and for the traces of data
// tools. It makes each bill twice: with rookery savings, and from what the origin has counted.
//
// The nodes are processes of their own. This process is S3 and the clients.
//
// Three nodes begin empty, each with 512 MiB of memory and 10 GiB of disk. Traces that abandon responses are left out,
// because a node cannot count the bytes lost in a closed socket.
//
// The web site's day runs as fast as possible, with twelve clients and evenly spaced reads and changes. Without the
// cluster, each read counts as one GET.
//
// # Bars
//
// rookery savings must match S3's own count of requests exactly, and its bytes within 1 %. In the web site's day, the
// cluster must save a share of the bill, and few reads may get a replaced version: web.go has both bars.
//
// `make bench-cost` takes 20 CPU minutes.
package cost

import (
	"context"
	"errors"
	"flag"
	"time"

	"rookery/bench/harness"
)

type options struct {
	binary, only, dir string
	day               day
	speed             float64 // simulated seconds in a real one; 0 for no pace
}

func defineFlags(set *flag.FlagSet, o *options) {
	harness.BinaryFlag(set, &o.binary)
	set.StringVar(&o.only, "only", "", "web or traces; both if empty")
	set.StringVar(&o.dir, "dir", "", "`directory` with recorded traces as .csv files, in place of the synthetic ones")
	set.IntVar(&o.day.objects, "objects", 100_000, "objects of the web site")
	set.IntVar(&o.day.perSecond, "rate", 100, "reads in a simulated second")
	set.IntVar(&o.day.hours, "hours", 24, "simulated hours")
	set.DurationVar(&o.day.lifetime, "lifetime", 24*time.Hour, "simulated `time` for which an object is fresh")
	set.Float64Var(&o.speed, "speed", 0, "simulated seconds in a real one; 0 reads as fast as possible")
}

// Check refuses flags with which the result would be meaningless.
func (o *options) Check() error {
	switch {
	case o.only != "" && o.only != "web" && o.only != "traces":
		return errors.New("-only must be web or traces")
	case o.day.objects < changedOneIn || o.day.perSecond < 1 || o.day.hours < 1:
		return errors.New("-objects must be 100 or more, -rate and -hours 1 or more")
	case o.speed == 0 && o.day.lifetime < o.day.length():
		return errors.New("objects would expire during the run: a -lifetime below -hours needs a -speed")
	case o.speed != 0 && o.realLifetime() < shortestLifetime:
		return errors.New("-lifetime divided by -speed must be 10s or more, because HTTP counts ages in seconds")
	}
	return nil
}

const shortestLifetime = 10 * time.Second

// realLifetime returns the lifetime for the nodes' configuration. Without a pace it only has to outlast the run.
func (o *options) realLifetime() time.Duration {
	if o.speed == 0 {
		return max(o.day.lifetime, 24*time.Hour)
	}
	return o.real(o.day.lifetime)
}

// real returns how long a simulated time takes at -speed.
func (o *options) real(simulated time.Duration) time.Duration {
	return time.Duration(float64(simulated) / o.speed)
}

// Command returns the benchmark as a subcommand.
func Command() harness.Command {
	const summary = "Compare S3's bill without and with a cluster: a web site's day, and data tools"
	return harness.New("cost", summary, defineFlags, run)
}

func run(ctx context.Context, o options) (err error) {
	printPrices()
	if o.only != "traces" {
		err = measureWeb(ctx, o)
	}
	if o.only != "web" && ctx.Err() == nil {
		err = errors.Join(err, measureTraces(ctx, o))
	}
	return err
}
