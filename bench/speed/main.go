// Command speed compares Rookery with nginx, Varnish and Traffic Server as caching proxies. It measures the requests
// for each second of CPU time of the server, for the same objects from the same origin, in interleaved rounds of one
// run. It also measures the time of cold reads, and the reads from the disk for each hit.
//
// The servers share one core, and only one of them is busy at a time. The origin and the clients are this
// process, on the other cores.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
)

func main() {
	o, err := parseOptions(os.Args[1:])
	if errors.Is(err, errHelp) {
		os.Exit(0)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	ok := false
	if err == nil {
		ok, err = run(ctx, &o)
	}
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench/speed:", err)
	}
	if err != nil || !ok {
		os.Exit(1)
	}
}

// run prepares the setup, runs the measurement of the flags, and reports whether all bars are met.
func run(ctx context.Context, o *options) (ok bool, err error) {
	c, err := splitCores()
	if err != nil {
		return false, err
	}
	if err := c.pinLoad(); err != nil {
		return false, err
	}
	dir, err := os.MkdirTemp("", "rookery-bench-speed-")
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if err := os.Chmod(dir, 0o755); err != nil { // Varnish runs as another user
		return false, err
	}
	from, err := startOrigin(o.origin)
	if err != nil {
		return false, fmt.Errorf("origin: %w", err)
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	o.fetches = from.requests.Load
	shared := &setup{cores: &c, dir: dir, binary: o.binary, against: o.against, origin: from, logs: o.logs}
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
