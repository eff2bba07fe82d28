package main

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"text/tabwriter"

	"rookery/ring"
)

// version and commit are set by the linker (-X main.version=…) in make build. If they are empty, the
// build information of the binary is used.
var version, commit string

type versionCmd struct {
	JSON bool `name:"json" help:"Print JSON."`
}

// Help returns the last part of the --help text.
func (versionCmd) Help() string { return "Example:\n\n\trookery version --json\n" }

// Run prints the build of this binary. It sends no request to a node.
func (c *versionCmd) Run(p *process) error {
	b := readBuild()
	if c.JSON {
		return printJSON(p.stdout, b)
	}
	table := tabwriter.NewWriter(p.stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "rookery\t%s\n", b.Version)
	fmt.Fprintf(table, "commit\t%s\n", orNone(b.Commit))
	fmt.Fprintf(table, "go\t%s %s\n", b.Go, b.Platform)
	fmt.Fprintf(table, "ring\t%s\n", b.Ring)
	return table.Flush()
}

// build describes the build of a binary.
type build struct {
	Version  string `json:"version"`
	Commit   string `json:"commit"` // "" if it was not built in a checkout; ends in -dirty if that had changes
	Go       string `json:"go"`
	Platform string `json:"platform"`
	// Ring is the scheme that assigns owners. Nodes with different schemes do not read from each other.
	Ring string `json:"ring"`
}

func readBuild() build {
	b := build{
		Version: version, Commit: commit, Go: runtime.Version(),
		Platform: runtime.GOOS + "/" + runtime.GOARCH, Ring: ring.Fingerprint(),
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return b
	}
	if b.Version == "" {
		b.Version = info.Main.Version
	}
	for _, s := range info.Settings {
		switch {
		case commit != "":
		case s.Key == "vcs.revision":
			b.Commit = s.Value + b.Commit
		case s.Key == "vcs.modified" && s.Value == "true":
			b.Commit += "-dirty"
		}
	}
	return b
}
