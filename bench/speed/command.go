//go:build linux

// Package speed compares Rookery with nginx, Varnish and Traffic Server as caching proxies. It measures the requests
// for each second of CPU time of the server, for the same objects from the same origin, in interleaved rounds of one
// run. It also measures the time of cold reads, and the reads from the disk for each hit.
//
// The servers share one core, and only one of them is busy at a time. The origin and the clients are this
// process, on the other cores.
//
// The bars guard against regressions. docs/dev/benchmarks.md says how they are chosen.
//
// # Reads from the disk
//
// "8k-disk" has the objects of "8k". Each round drops the server's files, including Rookery's index, from the page
// cache, and reads 400 random objects. Directories and inodes stay cached, which helps nginx. The figure is the
// device's read requests for each hit that reads the disk; other activity can raise it to 1.4.
//
// "8k-uncached" and "110k-uncached" drop the pages too. These rows, "64m-mixed" and "64m-alone" have two processors and
// one client. In "64m-mixed", the chunks of eight objects alternate on the disk. To try another read-ahead, put
// "TMPDIR" on a loop device and use "blockdev --setra".
//
// # Cold reads
//
// A round of "cold-range" reads ten random ranges of 64 KiB from new objects of 64 MiB; each must cost one request.
// "cold-get" and "cold-get-hop" read 192 MiB through one node and through three, for at most three rounds.
package speed

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"rookery/bench/harness"
)

// Command returns the benchmark as a subcommand.
func Command() harness.Command {
	const summary = "Compare with nginx, Varnish and Traffic Server, and cold reads with S3"
	return harness.New("speed", summary, defineFlags, run)
}

func run(ctx context.Context, o options) error {
	c, err := splitCores()
	if err != nil {
		return err
	}
	if err := c.pinLoad(); err != nil {
		return err
	}
	return harness.InTempDir(func(dir string) error {
		ok, err := runIn(ctx, &o, &c, dir)
		if err == nil && !ok {
			return harness.ErrMissed
		}
		return err
	})
}

// runIn starts the origin, runs the measurement that the flags choose, and reports whether all bars are met.
func runIn(ctx context.Context, o *options, c *cores, dir string) (ok bool, err error) {
	if err := os.Chmod(dir, 0o755); err != nil { // Varnish runs as another user
		return false, err
	}
	from, err := startOrigin(o.origin)
	if err != nil {
		return false, fmt.Errorf("origin: %w", err)
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	o.fetches = from.requests
	shared := &setup{cores: c, dir: dir, binary: o.binary, against: o.against, origin: from, logs: o.logs}
	switch {
	case o.memory:
		return measureMemory(ctx, shared)
	case o.start:
		return measureStart(ctx, shared, o.objects)
	}
	return compareAll(ctx, o, shared)
}

// compareAll measures the rows, writes the files of -json and -svg, and reports whether all bars are met.
func compareAll(ctx context.Context, o *options, shared *setup) (ok bool, err error) {
	r := newReport(ctx, o.binary)
	fmt.Printf("%s. %s.\n\n", r.Machine, strings.Join(r.Versions, ", "))
	if r.Results, err = compare(ctx, o, shared); err != nil {
		return false, err
	}
	ok = true
	for _, found := range r.Results {
		ok = ok && found.met()
	}
	return ok, r.write(o)
}
