// Package ratio compares the hit ratios of the store's two tiers, memory and disk, with exact simulations of
// LRU, S3-FIFO, SIEVE and W-TinyLFU with the same capacity in bytes. It exits with 1 if a tier misses its bar:
// at least the object hit ratio of LRU, and at most 2 percentage points less than the best of the others. For
// the load with changing popular objects, only the disk tier has a bar, which is 2 points less than the best
// policy. The memory tier can read from the disk tier there.
//
// The tiers run the store's own code, and their capacity includes keys, headers, the index and free segments.
// The simulated policies count only the bodies of objects. Every request counts, also the first one for an
// object.
//
// The benchmark tests the two tiers in 18 combinations.
//
// # Loops
//
// With "-only epochs", one reader loops over a data set that is larger than the disk, in objects of 4 MiB. Several
// readers at once would save less. The bars are fixed shares of the bytes, and 10 points less for the requests
// (epochs.go).
//
// For these figures, the disk has 512 MiB and holds 432 MiB of objects. The data set's size is a multiple of those 432
// MiB. The table shows what the cache saves in the fourth epoch, or in the third for the last two rows.
//
//	data set                                    bytes saved, %  requests saved, %  possible, %
//	1.1 times, in the same order                          85.8               83.1           91
//	1.5 times, in the same order                          62.5               61.7           67
//	2 times, in the same order                            46.9               45.8           50
//	1.5 times, shuffled                                   60.2               57.4           67
//	one object of 1.3 times                               69.8                  -           77
//	1.5 times, after four epochs of other data            62.5               61.1           67
//
// # A large node
//
// "-only large" scales a store with 4 TiB and 16 GiB down by 16,384, and compares its hits with those of a store with
// unlimited memory. It reads objects of 32 KiB by Zipf's law, and counts the second half of the requests.
package ratio

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"

	"rookery/bench/harness"
)

type options struct {
	trace, only, dir string
	seed             uint64
	share            int64
	whatIf           bool
}

func defineFlags(set *flag.FlagSet, o *options) {
	set.StringVar(&o.trace, "trace", "", "file of an additional trace: gzipped CSV with the columns size and lbn")
	set.Uint64Var(&o.seed, "seed", 1, "seed of the synthetic loads")
	set.StringVar(&o.only, "only", "", "run only this load: zipf, zipf+scans, moving, trace, epochs or large")
	set.Int64Var(&o.share, "share", 0,
		"measure only this capacity, in percent of the total size of all requested objects")
	set.BoolVar(&o.whatIf, "what-if", false,
		"compare the predictions for other disk sizes with full simulations instead")
	set.StringVar(&o.dir, "dir", os.TempDir(), "directory for the store's files, which are removed at the end")
}

// Command returns the benchmark as a subcommand.
func Command() harness.Command {
	const summary = "Compare hit ratios with LRU, S3-FIFO, SIEVE and W-TinyLFU"
	return harness.New("ratio", summary, defineFlags, run)
}

// run prints a table for each load, or for the one of -only.
func run(ctx context.Context, o options) error {
	if o.share != 0 {
		shares = []int64{o.share}
	}
	loads, err := chooseLoads(o.trace, o.only, o.seed)
	if err != nil {
		return err
	}
	all := true
	for _, l := range loads {
		ok, err := measure(ctx, o, l)
		if err != nil {
			return fmt.Errorf("%s: %w", l.name, err)
		}
		all = ok && all
	}
	for _, table := range []struct {
		name    string
		compare func(ctx context.Context, out io.Writer, dir string, seed uint64) (bool, error)
	}{{epochsName, compareEpochs}, {largeName, compareLargeNode}} {
		if !o.hasTable(table.name) {
			continue
		}
		ok, err := table.compare(ctx, os.Stdout, o.dir, o.seed)
		if err != nil {
			return fmt.Errorf("%s: %w", table.name, err)
		}
		all = ok && all
	}
	if !all {
		return harness.ErrMissed
	}
	return nil
}

// hasTable reports whether the flags choose a table that has loads of its own.
func (o *options) hasTable(name string) bool {
	wantsAll := o.only == "" && o.share == 0
	return !o.whatIf && (wantsAll || o.only == name)
}

// measure prints the table of one load, and reports whether every bar is met.
func measure(ctx context.Context, o options, l *load) (bool, error) {
	if o.whatIf {
		return compareForecasts(ctx, os.Stdout, l, o.dir)
	}
	c, err := compare(ctx, l, o.dir)
	if err != nil {
		return false, err
	}
	return c.print(os.Stdout), nil
}

// chooseLoads returns the loads of -trace and -only.
func chooseLoads(trace, only string, seed uint64) ([]*load, error) {
	loads := []*load{makeZipf(seed, false), makeZipf(seed, true), makeMoving(seed)}
	if trace != "" {
		l, err := readTrace(trace)
		if err != nil {
			return nil, err
		}
		loads = append(loads, l)
	}
	if only != "" {
		loads = slices.DeleteFunc(loads, func(l *load) bool { return l.name != only })
	}
	if len(loads) == 0 && only != epochsName && only != largeName {
		return nil, fmt.Errorf("no load is named %q", only)
	}
	return loads, nil
}
