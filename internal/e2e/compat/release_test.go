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

// release is a published version.
type release struct{ releases.Release }

// allReleases has the previous release last.
var allReleases = []release{
	{releases.V010},
	{releases.V020},
	{releases.V030},
	{releases.V040},
	{releases.V050},
	{releases.V060},
	{releases.V070},
	{releases.V080},
	{releases.V090},
	{releases.V0100},
}

// isBefore reports whether the release is older than another one.
func (r release) isBefore(other releases.Release) bool {
	return slices.Index(allReleases, r) < slices.Index(allReleases, release{other})
}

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
