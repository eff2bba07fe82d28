// Package estimate measures the CPU time and the memory of rookery estimate, with generated logs on its standard input.
package estimate

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/klauspost/compress/gzip"

	"rookery/bench/harness"
	"rookery/internal/estimate"
)

type options struct {
	binary, formats string
	load            load
	gzip, print     bool
}

func defineFlags(set *flag.FlagSet, o *options) {
	harness.BinaryFlag(set, &o.binary)
	set.StringVar(&o.formats, "formats", "s3,cloudfront,text,json", "the formats of the logs")
	set.IntVar(&o.load.lines, "lines", targetLines, "number of lines")
	set.IntVar(&o.load.objects, "objects", 20_000_000, "number of objects")
	set.BoolVar(&o.gzip, "gzip", false, "pack the log")
	set.BoolVar(&o.print, "print", false, "print the logs instead")
}

// The target: that many lines in that time and memory.
const (
	targetLines = 10_000_000
	targetCPU   = time.Minute
	targetBytes = 256 << 20
)

// Command returns the benchmark as a subcommand.
func Command() harness.Command {
	const summary = "Measure the CPU time and memory of rookery estimate"
	return harness.New("estimate", summary, defineFlags, run)
}

func run(ctx context.Context, o options) (err error) {
	for name := range strings.SplitSeq(o.formats, ",") {
		switch format := formats[name]; {
		case format.line == nil:
			return fmt.Errorf("no format %q", name)
		case o.print:
			err = errors.Join(err, write(os.Stdout, o, format))
		default:
			err = errors.Join(err, measure(ctx, o, name))
		}
	}
	return err
}

func write(to io.Writer, o options, f format) error {
	if !o.gzip {
		return o.load.write(bufio.NewWriterSize(to, 64<<10), f)
	}
	packed, _ := gzip.NewWriterLevel(to, gzip.BestSpeed) // the level is valid
	return errors.Join(o.load.write(bufio.NewWriterSize(packed, 64<<10), f), packed.Close())
}

// measure runs one estimate, and returns an error if it misses the target.
func measure(ctx context.Context, o options, format string) error {
	var out bytes.Buffer
	cmd := exec.CommandContext(ctx, o.binary, "estimate", "--json", "-")
	cmd.Stdout, cmd.Stderr = &out, os.Stderr
	stdin, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return err
	}
	var report estimate.Report
	written := write(stdin, o, formats[format])
	if err := errors.Join(written, stdin.Close(), cmd.Wait(), json.Unmarshal(out.Bytes(), &report)); err != nil {
		return err
	}
	cpu := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	peak := cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss
	if runtime.GOOS == "linux" {
		peak <<= 10
	}
	fmt.Printf("%-10s %d lines, %d scenarios, 1 in %d chunks: %.1f s of CPU, %d MiB\n",
		format, report.Input.Lines, len(report.Scenarios), report.Sample, cpu.Seconds(), peak>>20)
	switch {
	case report.Input.Unreadable > 0:
		return fmt.Errorf("%s: unreadable lines: %v", format, report.Input.Problems)
	case peak > targetBytes, o.load.lines <= targetLines && cpu > targetCPU:
		return fmt.Errorf("%s: more than %v or %d MiB", format, targetCPU, targetBytes>>20)
	}
	return nil
}
