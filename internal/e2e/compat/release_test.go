package compat

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// root is the folder of today's source.
const root = "../../.."

// release is a published version, with the paths in its source that the tests read.
type release struct {
	number, commit          string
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
		number: "0.1.0", commit: "c6ee4254911011c7ed13779cfbf16ab177232583",
		format: 1, configPackage: "config", filesKit: "files-0.1.0.go.txt",
		routesPage: "docs/operations.md", metricsPage: "docs/operations.md",
		corrected: map[string]string{"prices.egress_per_gb": "had no effect; 0 is right in the region of S3"},
	}
	release020 = release{
		number: "0.2.0", commit: "9d94ec295a2be23260efd1fd5aa91d44e9211951",
		format: 2, configPackage: "internal/config", filesKit: "files-0.2.0.go.txt",
		routesPage: "docs/admin.md", metricsPage: "docs/metrics.md",
		exits: exitsSince020, adminRequests: adminRequestsSince020,
	}
	release030 = release{
		number: "0.3.0", commit: "2cb5d2a7bae1224528821ab18ae0201a1131f113",
		format: 3, configPackage: "internal/config", filesKit: "files-0.2.0.go.txt",
		routesPage: "docs/admin.md", metricsPage: "docs/metrics.md",
		exits:         slices.Concat(exitsSince030, exitsSince020),
		adminRequests: slices.Concat(adminRequestsSince030, adminRequestsSince020),
	}
	release040 = release{
		number: "0.4.0", commit: "b729ab997661725827c1899ad6cbdcf15020bf9c",
		format: 4, configPackage: "internal/config", filesKit: "files-0.2.0.go.txt",
		routesPage: "docs/admin.md", metricsPage: "docs/metrics.md",
		exits:         slices.Concat(exitsSince040, exitsSince030, exitsSince020),
		adminRequests: slices.Concat(adminRequestsSince030, adminRequestsSince020),
	}
	releases = []release{release010, release020, release030, release040}
)

// unpack takes the release's source out of the repository's history and returns its folder.
func (r release) unpack(t *testing.T) string {
	t.Helper()
	if out, err := exec.Command("git", "-C", root, "cat-file", "-e", r.commit+"^{commit}").CombinedOutput(); err != nil {
		t.Skipf("the history here lacks %s (%.7s); in a shallow clone, run git fetch --unshallow (%v: %s)",
			r.number, r.commit, err, bytes.TrimSpace(out))
	}
	archive, err := exec.Command("git", "-C", root, "archive", "--format=tar", r.commit).Output()
	if err != nil {
		t.Fatalf("git archive: %v", err)
	}
	source := t.TempDir()
	unpack := exec.Command("tar", "-x", "-C", source)
	unpack.Stdin = bytes.NewReader(archive)
	if out, err := unpack.CombinedOutput(); err != nil {
		t.Fatalf("tar: %v: %s", err, out)
	}
	return source
}

// build builds the release's program from its source. The compiler's settings are those of
// make test, so that the libraries need not be compiled again.
func (r release) build(t *testing.T, source string) build {
	t.Helper()
	program := filepath.Join(t.TempDir(), "rookery")
	inSource(t, source, "go", "build", "-pgo=off", "-buildvcs=false", "-ldflags",
		"-s -w -X main.version="+r.number, "-o", program, "./cmd/rookery")
	return build{r.number, program}
}

// inSource runs a command in a module's folder and returns its standard output.
func inSource(t *testing.T, source string, args ...string) string {
	t.Helper()
	var errs bytes.Buffer
	c := exec.CommandContext(t.Context(), args[0], args[1:]...)
	c.Dir, c.Stderr = source, &errs
	c.Env = append(c.Environ(), "CGO_ENABLED=0", "GOWORK=off")
	out, err := c.Output()
	if err != nil {
		t.Fatalf("%s, in %s: %v\n%s%s", strings.Join(args, " "), source, err, out, &errs)
	}
	return string(out)
}

// copyToEmptyDir returns the path of a copy of a program. Like the releases, the copy has no rookery-vips beside it.
func copyToEmptyDir(t *testing.T, program string) string {
	t.Helper()
	to := filepath.Join(t.TempDir(), filepath.Base(program))
	if err := os.WriteFile(to, []byte(read(t, program)), 0o700); err != nil {
		t.Fatal(err)
	}
	return to
}

// programFrom returns the path of the program that an environment variable names, or skips the test.
func programFrom(t *testing.T, variable string) string {
	t.Helper()
	program := os.Getenv(variable)
	if program == "" {
		t.Skip(variable + " names no program: see make test-compat")
	}
	program, err := filepath.Abs(program)
	if err != nil {
		t.Fatal(err)
	}
	return program
}
