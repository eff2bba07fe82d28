// Package video compares the CPU time of making a clip's segments with ffmpeg's: remuxing with
// "ffmpeg -c copy" for each segment, and transcoding with one run over the whole clip.
package video

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"rookery/bench/harness"
	"rookery/internal/derive/video/ffmpeg"
	"rookery/internal/derive/video/mp4"
)

type options struct {
	clip            string
	seconds, height int
}

func defineFlags(set *flag.FlagSet, o *options) {
	set.StringVar(&o.clip, "clip", "", "an MP4 `file` to use instead of the generated clip of 1080p30")
	set.IntVar(&o.seconds, "seconds", 60, "length of the generated clip")
	set.IntVar(&o.height, "height", 720, "height of the rendition")
}

// Check refuses flags with which nothing would be measured.
func (o *options) Check() error {
	if o.seconds < 1 || o.height < 2 {
		return errors.New("-seconds must be at least 1, and -height at least 2")
	}
	return nil
}

// Command returns the benchmark as a subcommand.
func Command() harness.Command {
	return harness.New("video", "Compare remuxing and transcoding with ffmpeg", defineFlags,
		func(ctx context.Context, o options) error {
			return harness.InTempDir(func(dir string) error { return run(ctx, o, dir) })
		})
}

func run(ctx context.Context, o options, dir string) error {
	program, err := ffmpeg.Find(ctx)
	if err != nil {
		return err
	}
	c := &clip{program: program, path: o.clip}
	if c.path == "" {
		c.path = filepath.Join(dir, "clip.mp4")
		if err := c.generate(ctx, o.seconds); err != nil {
			return err
		}
	}
	file, err := os.Open(c.path)
	if err != nil {
		return err
	}
	defer file.Close()
	if err := c.readIndex(ctx, file); err != nil {
		return err
	}
	t := c.index.Video
	fmt.Printf("ffmpeg %s; %.0f s of %dx%d at %.0f frames a second, in %d segments; to %dp\n\n",
		program.Version, t.Duration().Seconds(), t.Width, t.Height, t.FrameRate(), len(t.Cuts), o.height)
	remuxed, err := c.remux(ctx)
	if err != nil {
		return err
	}
	transcoded, err := c.transcode(ctx, ffmpeg.Rendition{Height: o.height})
	if err != nil {
		return err
	}
	table := harness.Table{Out: os.Stdout, Widths: []int{10, 10, 13, 6, 7, 8, 9}}
	table.Head("row", "CPU ms", "ffmpeg CPU ms", "times", "at most", "KB", "ffmpeg KB", "bar")
	remuxMet, transcodeMet := remuxed.report(table, "remux", 0.2), transcoded.report(table, "transcode", 1.3)
	if !remuxMet || !transcodeMet {
		return harness.ErrMissed
	}
	return nil
}

// readIndex prepares the clip to be read by ranges, as a node reads it from its cache.
func (c *clip) readIndex(ctx context.Context, file *os.File) error {
	info, err := file.Stat()
	if err != nil {
		return err
	}
	c.ranges = func(_ context.Context, p []byte, offset int64) error {
		_, err := file.ReadAt(p, offset)
		return err
	}
	start := cpuTime()
	c.index, err = mp4.Read(ctx, c.ranges, info.Size(), mp4.Limits{})
	c.indexTime = cpuTime() - start
	if err == nil && c.index.Video == nil {
		err = errors.New("the clip has no video")
	}
	return err
}

// cost is the CPU time and the output of all segments.
type cost struct {
	cpu   time.Duration
	bytes int
}

type comparison struct{ own, rival cost }

// report prints a row, and returns whether it meets the bar.
func (c comparison) report(table harness.Table, row string, bar float64) bool {
	times := float64(c.own.cpu) / float64(c.rival.cpu)
	table.Row(row, fmt.Sprint(c.own.cpu.Milliseconds()), fmt.Sprint(c.rival.cpu.Milliseconds()),
		fmt.Sprintf("%.3f", times), fmt.Sprint(bar), fmt.Sprint(c.own.bytes/1000), fmt.Sprint(c.rival.bytes/1000),
		harness.Outcome(times <= bar))
	return times <= bar
}
