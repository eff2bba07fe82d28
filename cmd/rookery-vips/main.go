//go:build vips

// Command rookery-vips is the image engine with libvips. Nodes start it as a worker for buckets with
// images.engine: vips, and look for it next to their own binary and in PATH. "make build-vips" builds it.
package main

import (
	"fmt"
	"os"

	"rookery/internal/derive/image/vipsengine"
	"rookery/internal/derive/worker"
)

// The Makefile sets these.
var version, commit = "unknown", ""

func main() {
	worker.Main(vipsengine.Start)
	if len(os.Args) != 2 || os.Args[1] != "version" && os.Args[1] != "--version" {
		fmt.Fprintln(os.Stderr, "Usage: rookery-vips version")
		fmt.Fprintln(os.Stderr, "Nodes start this program for buckets with images.engine: vips.")
		os.Exit(2)
	}
	fmt.Printf("rookery-vips %s, commit %s, libvips %s\n", version, commit, vipsengine.Version())
}
