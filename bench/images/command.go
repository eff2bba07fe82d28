// Package images compares both image engines with libvips' own thumbnail: the CPU time of a warm process for one
// image, the quality of the result, and its size. It also compares the cost of a cached variant with a plain hit,
// and the latency of hits beside idle and busy workers.
//
// # Method
//
// The benchmark reduces a generated JPEG (4000×3000, 4:2:0, quality 92) to 800×600, with quality 80, or 55 for AVIF.
// The PNG goes from 1632×1224 to 400×300.
//
//   - The rival (thumbnail/main.go) is libvips with one thread, no operation cache, and effort 1 for AVIF.
//   - The engines are warm worker processes. The node's CPU time is not counted.
//   - The rival also measures PSNR, over R, G and B.
//   - "cached" compares a node's CPU time for a cached variant and for a plain object with the same bytes: 30 pairs of
//     rounds, each with 2,000 requests from 8 clients.
//   - "saturated" times 500 hits of 4 KiB a second, while two clients per processor request new variants. Such rounds
//     alternate with idle ones, and the figure is their median p99.
//
// rows.go has the bars for CPU time, PSNR and file size. `make bench-images` needs Linux, a C compiler and pkg-config.
//
// The last run missed one bar. The Go engine's AVIF of the generated photo is too large, because that engine keeps more
// detail than libvips at the same quality number. With real photos (ARGS='-photo FILE'), the bar was met.
package images

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"rookery/bench/harness"
)

type options struct {
	binary, vips, thumbnail string
	photo, only, keep       string
	seed                    uint64
	rounds                  int
}

func defineFlags(set *flag.FlagSet, o *options) {
	harness.BinaryFlag(set, &o.binary)
	set.StringVar(&o.vips, "vips", "bin/rookery-vips", "the rookery-vips `program` to measure; empty for none")
	set.StringVar(&o.thumbnail, "thumbnail", "bin/thumbnail", "the `program` built from bench/images/thumbnail")
	set.StringVar(&o.photo, "photo", "", "a JPEG `file` to use instead of the generated photo")
	set.Uint64Var(&o.seed, "seed", 1, "seed of the generated photo")
	set.IntVar(&o.rounds, "rounds", 15, "number of rounds; the results are their medians")
	set.StringVar(&o.only, "only", "", "rows to measure, separated by commas: "+strings.Join(rowNames(), ", "))
	set.StringVar(&o.keep, "keep", "", "a `directory` in which to keep the sources and the results")
}

// The rows that measure a whole node.
const (
	cachedRow    = "cached"
	saturatedRow = "saturated"
)

func rowNames() (names []string) {
	for _, r := range rows {
		names = append(names, r.name)
	}
	return append(names, cachedRow, saturatedRow)
}

// Check refuses flags with which nothing would be measured.
func (o *options) Check() error {
	for name := range strings.SplitSeq(o.only, ",") {
		if o.only != "" && !slices.Contains(rowNames(), name) {
			return fmt.Errorf("-only: there is no row %q", name)
		}
	}
	if o.rounds < 1 {
		return errors.New("-rounds must be at least 1")
	}
	return nil
}

func (o *options) wants(row string) bool {
	return o.only == "" || slices.Contains(strings.Split(o.only, ","), row)
}

// Command returns the benchmark as a subcommand.
func Command() harness.Command {
	return harness.New("images", "Compare the image engines with libvips' thumbnail", defineFlags, run)
}

func run(ctx context.Context, o options) error {
	if o.keep == "" {
		return harness.InTempDir(func(dir string) error { return runIn(ctx, o, dir) })
	}
	if err := os.MkdirAll(o.keep, 0o755); err != nil {
		return err
	}
	return runIn(ctx, o, o.keep)
}

func runIn(ctx context.Context, o options, dir string) error {
	version, err := exec.CommandContext(ctx, o.thumbnail, "version").Output()
	if err != nil {
		return fmt.Errorf("%w; make bench-images builds %s", err, o.thumbnail)
	}
	photo, err := loadPhoto(o)
	if err != nil {
		return err
	}
	fmt.Printf("libvips %s; a photo of %d KB; medians of %d rounds\n\n",
		strings.TrimSpace(string(version)), len(photo)/1000, o.rounds)
	table := harness.Table{Out: os.Stdout, Widths: []int{7, 9, 6, 19, 5, 5, 5, 5, 8}}
	table.Head("row", "engine", "CPU ms", "times (95 %)", "dB", "Δ dB", "KB", "Δ %", "peak MiB", "bars")
	allMet := true
	for _, r := range rows {
		if !o.wants(r.name) {
			continue
		}
		results, err := measureRow(ctx, o, r, photo, dir)
		if err != nil {
			return fmt.Errorf("row %s: %w", r.name, err)
		}
		allMet = report(table, r, results) && allMet
	}
	hitsMet, err := measureHits(ctx, o, photo)
	if err == nil && !(allMet && hitsMet) {
		return harness.ErrMissed
	}
	return err
}
