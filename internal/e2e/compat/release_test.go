package compat

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/releases"
)

// root is the folder of today's source.
const root = "../../.."

// release is a published version, with the paths in its source that the tests read.
type release struct {
	releases.Release
	format                  int // of its data directories
	configPackage           string
	filesKit                string // the file in testdata that makes the release write its manual's examples
	routesPage, metricsPage string
	// exits and adminRequests are for the commands and routes that 0.1.0 does not have.
	exits         []exit
	adminRequests []request
	// corrected are the keys whose effective value differs from the release's on purpose,
	// each with the reason. Lists are written [].
	corrected map[string]string
}

var (
	release010 = release{
		Release: releases.V010, format: 1, configPackage: "config", filesKit: "files-0.1.0.go.txt",
		routesPage: "docs/operations.md", metricsPage: "docs/operations.md",
		corrected: map[string]string{"prices.egress_per_gb": "had no effect; 0 is right in the region of S3"},
	}
	release020 = release{
		Release: releases.V020, format: 2, configPackage: "internal/config", filesKit: "files-0.2.0.go.txt",
		routesPage: "docs/admin.md", metricsPage: "docs/metrics.md",
		exits: exitsSince020, adminRequests: adminRequestsSince020,
	}
	release030 = release{
		Release: releases.V030, format: 3, configPackage: "internal/config", filesKit: "files-0.2.0.go.txt",
		routesPage: "docs/admin.md", metricsPage: "docs/metrics.md",
		exits:         slices.Concat(exitsSince030, exitsSince020),
		adminRequests: slices.Concat(adminRequestsSince030, adminRequestsSince020),
	}
	release040 = release{
		Release: releases.V040, format: 4, configPackage: "internal/config", filesKit: "files-0.2.0.go.txt",
		routesPage: "docs/admin.md", metricsPage: "docs/metrics.md",
		exits:         slices.Concat(exitsSince040, exitsSince030, exitsSince020),
		adminRequests: slices.Concat(adminRequestsSince030, adminRequestsSince020),
	}
	release050 = release{
		Release: releases.V050, format: 5, configPackage: "internal/config", filesKit: "files-0.2.0.go.txt",
		routesPage: "docs/admin.md", metricsPage: "docs/metrics.md",
		exits:         slices.Concat(exitsSince050, exitsSince040, exitsSince030, exitsSince020),
		adminRequests: slices.Concat(adminRequestsSince050, adminRequestsSince030, adminRequestsSince020),
	}
	release060 = release{
		Release: releases.V060, format: 6, configPackage: "internal/config", filesKit: "files-0.2.0.go.txt",
		routesPage: "docs/reference/admin.md", metricsPage: "docs/metrics.md",
		exits:         slices.Concat(exitsSince060, release050.exits),
		adminRequests: slices.Concat(adminRequestsSince060, release050.adminRequests),
	}
	release070 = release{
		Release: releases.V070, format: 7, configPackage: "internal/config", filesKit: "files-0.2.0.go.txt",
		routesPage: "docs/reference/admin.md", metricsPage: "docs/metrics.md",
		exits:         release060.exits,
		adminRequests: slices.Concat(adminRequestsSince070, release060.adminRequests),
	}
	release080 = release{
		Release: releases.V080, format: 8, configPackage: "internal/config", filesKit: "files-0.2.0.go.txt",
		routesPage: "docs/reference/admin.md", metricsPage: "docs/metrics.md",
		exits: release070.exits, adminRequests: release070.adminRequests,
	}
	release090 = release{
		Release: releases.V090, format: 9, configPackage: "internal/config", filesKit: "files-0.2.0.go.txt",
		routesPage: "docs/reference/admin.md", metricsPage: "docs/metrics.md",
		exits: slices.Concat(exitsSince090, release080.exits), adminRequests: release080.adminRequests,
	}
	allReleases = []release{
		release010, release020, release030, release040, release050, release060, release070, release080, release090,
	}
)

// unpack takes the release's source out of the repository's history and returns its folder.
func (r release) unpack(t *testing.T) string {
	t.Helper()
	source := t.TempDir()
	err := r.Unpack(t.Context(), root, source)
	if errors.Is(err, releases.ErrNoHistory) {
		t.Skip(err)
	}
	testkit.Must(t, err)
	return source
}

// build builds the release's program from its source.
func (r release) build(t *testing.T, source string) build {
	t.Helper()
	program := filepath.Join(t.TempDir(), "rookery")
	testkit.Must(t, r.Build(t.Context(), source, program))
	return build{r.Number, program}
}

// inSource runs a command in a module's folder and returns its standard output.
func inSource(t *testing.T, source string, args ...string) string {
	t.Helper()
	out, err := releases.Output(t.Context(), source, args...)
	testkit.Must(t, err)
	return out
}

// copyToEmptyDir returns the path of a copy of a program. Like the releases, the copy has no rookery-vips beside it.
func copyToEmptyDir(t *testing.T, program string) string {
	t.Helper()
	to := filepath.Join(t.TempDir(), filepath.Base(program))
	testkit.Must(t, os.WriteFile(to, []byte(read(t, program)), 0o700))
	return to
}

// programFrom returns the path of the program that an environment variable names, or skips the test.
func programFrom(t *testing.T, variable string) string {
	t.Helper()
	program, err := filepath.Abs(testkit.Env(t, variable, "test-compat"))
	testkit.Must(t, err)
	return program
}
