package wire

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"runtime"
	"time"

	"rookery/bench/harness"
	"rookery/bench/rounds"
	"rookery/internal/testkit/releases"
)

// baseline is the release that this build is compared with.
var baseline = releases.Previous

type options struct {
	binary, release, only string
	rounds                int
	limit                 time.Duration
	seed                  uint64
}

func defineFlags(set *flag.FlagSet, o *options) {
	harness.BinaryFlag(set, &o.binary)
	set.StringVar(&o.release, "release", "",
		"the `program` to compare with; by default "+baseline.Number+", which is built once from the history into bin/")
	set.StringVar(&o.only, "only", "", "measure only these `rows`, such as cold-10ms-1500,hop-loss,9001,upload")
	set.IntVar(&o.rounds, "rounds", 5, "rounds in a trial; each trial has new nodes and connections")
	set.DurationVar(&o.limit, "for", 10*time.Second, "how long a row with an uncertain outcome starts new trials")
	set.Uint64Var(&o.seed, "seed", 1, "chooses the packets that are lost")
}

// Check refuses values that cannot be measured.
func (o *options) Check() error {
	if o.rounds < 1 {
		return errors.New("-rounds must be at least 1")
	}
	_, err := selectRows(o.only)
	return err
}

// Command returns the benchmark as a subcommand.
func Command() harness.Command {
	return harness.New("wire", "Measure reads and uploads over links with delay and loss", defineFlags, run)
}

type bench struct {
	options
	// links counts the links so far. Each has new addresses, so the kernel has nothing cached about them.
	links int
}

func run(ctx context.Context, o options) error {
	rows, err := selectRows(o.only)
	if err != nil {
		return err
	}
	b, other := &bench{options: o}, "other"
	if o.release == "" { // before Isolate, because the build may download modules
		if b.release, err = baseline.Program(ctx); err != nil {
			return err
		}
		other = baseline.Number
	}
	if err := harness.Isolate(ctx); err != nil {
		return err
	}
	// A link must not wait for Go's scheduler while the client and S3 are busy.
	runtime.GOMAXPROCS(runtime.NumCPU() + 4)
	table := printHead(os.Stdout, other)
	var missed error
	for _, r := range rows {
		measured, err := b.measure(ctx, r)
		if err != nil {
			return fmt.Errorf("%s: %w", r.name, err)
		}
		table.Row(measured.cells()...)
		if !measured.met() {
			missed = harness.ErrMissed
		}
	}
	return missed
}

// measure runs the trials of a row.
func (b *bench) measure(ctx context.Context, r row) (result, error) {
	measured, deadline := result{row: r}, time.Now().Add(b.limit)
	for ; measured.needsTrial(time.Until(deadline)); measured.trials++ {
		err := harness.InTempDir(func(dir string) error {
			seconds, err := b.trial(ctx, r, len(measured.seconds), dir)
			measured.seconds = append(measured.seconds, seconds...)
			return err
		})
		if err != nil {
			return measured, err
		}
	}
	return measured, nil
}

// trial starts the three ways of a row, and returns the seconds of each in each round. The number of the first round
// determines the sizes and the losses.
func (b *bench) trial(ctx context.Context, r row, firstRound int, dir string) (seconds [][]float64, err error) {
	ways := []*way{
		straight: {site: site{row: r}},
		current:  {site: site{row: r, program: b.binary}},
		release:  {site: site{row: r, program: b.release}},
	}
	defer func() {
		for _, w := range ways {
			err = errors.Join(err, w.close())
		}
	}()
	for _, w := range ways {
		b.links++
		w.seed, w.round = b.seed, firstRound
		if w.dir, err = os.MkdirTemp(dir, ""); err != nil {
			return nil, err
		}
		if err := w.start(ctx, b.links); err != nil {
			return nil, err
		}
	}
	if err := rounds.Clients(len(ways), len(ways), func(i int) error { return ways[i].prepare(ctx) }); err != nil {
		return nil, err
	}
	count := b.rounds
	if r.large {
		count = min(count, largeRounds)
	}
	if seconds, err = rounds.Compare(ctx, count, ways[straight].run, ways[current].run, ways[release].run); err != nil {
		return nil, err
	}
	return seconds, ways[current].checkHop(ctx)
}
