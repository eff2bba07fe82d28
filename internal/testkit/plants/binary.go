package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var errBuild = errors.New("does not build")

// binary is the compiled tests of one package.
type binary struct {
	path string
	dir  string // the package's folder, in which its tests run
	bug  string // that is switched on; may be empty
}

// with returns a binary with switches, in which a plant's bug is on.
func (b binary) with(p *plant) binary {
	b.bug = p.name
	return b
}

// build compiles the tests of pkg into the folder scratch, with sources in place of the module's
// files of the same paths.
func build(ctx context.Context, root, pkg, scratch string, sources map[string]string) (binary, error) {
	overlay, err := writeOverlay(scratch, sources)
	if err != nil {
		return binary{}, fmt.Errorf("writing the overlay: %w", err)
	}
	b := binary{path: filepath.Join(scratch, "tests"), dir: filepath.Join(root, pkg)}
	// .ci/plants sets GOFLAGS as for make test, so both use the same cached packages. The build has a low priority, so
	// that it does not delay the tests that run beside it.
	cmd := exec.CommandContext(ctx, "nice", "go", "test", "-c", "-overlay", overlay, "-vet=off", "-ldflags=-s -w",
		"-o", b.path, pkg)
	cmd.Dir = root
	cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0")
	if output, err := cmd.CombinedOutput(); err != nil {
		return binary{}, fmt.Errorf("%s %w: %w\n%s", pkg, errBuild, err, lastLines(string(output)))
	}
	return b, nil
}

// compileSwitched compiles the module with all bugs that have a switch. Its error names the plants whose new text no
// longer fits the code around it.
func compileSwitched(ctx context.Context, root string, plants []*plant) error {
	scratch, err := os.MkdirTemp("", "rookery-plants-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(scratch) }()
	overlay, err := writeOverlay(scratch, newSwitched(root, plants).sources())
	if err != nil {
		return fmt.Errorf("writing the overlay: %w", err)
	}
	cmd := exec.CommandContext(ctx, "go", "build", "-overlay", overlay, "-o", os.DevNull, "./...")
	cmd.Dir = root
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("with the switches of all bugs, the module %w: %w\n%s", errBuild, err, output)
	}
	return nil
}

// writeOverlay writes sources into scratch and returns the path of a file for go's -overlay flag.
func writeOverlay(scratch string, sources map[string]string) (string, error) {
	replace := map[string]string{}
	for file, source := range sources {
		path := filepath.Join(scratch, strconv.Itoa(len(replace))+"-"+filepath.Base(file))
		if err := os.WriteFile(path, []byte(source), 0o600); err != nil {
			return "", err
		}
		replace[file] = path
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	path := filepath.Join(scratch, "overlay.json")
	return path, os.WriteFile(path, text, 0o600)
}

// outcome is the result of one run of a test.
type outcome int

const (
	// undecided means that the test was skipped, does not exist, hung, or crashed without a result.
	undecided outcome = iota
	passed
	failed
)

// runTest runs one test, because a panic would end the others too. It stops after the first
// failed subtest, because each may take long to fail. It also returns the end of the output.
func (b binary) runTest(ctx context.Context, t test, timeout time.Duration) (outcome, string) {
	ctx, cancel := context.WithTimeout(ctx, timeout+10*time.Second)
	defer cancel()
	name := regexp.QuoteMeta(t.name)
	pattern := "^" + strings.ReplaceAll(name, "/", "$/^") + "$"
	cmd := exec.CommandContext(ctx, b.path, "-test.run", pattern,
		"-test.v", "-test.failfast", "-test.timeout", timeout.String())
	cmd.Dir = b.dir
	cmd.WaitDelay = time.Second // a child of the test may keep the output open
	// By default rapid minimizes a failed case for 30 s and saves it in the source tree.
	cmd.Env = append(cmd.Environ(), "RAPID_NOFAILFILE=true", "RAPID_SHRINKTIME=1ms", switchVariable+"="+b.bug)
	bytes, err := cmd.CombinedOutput()
	output := string(bytes)
	switch {
	case err != nil && strings.Contains(output, "--- FAIL: "+t.function()+" "):
		return failed, lastLines(output)
	case err != nil:
		return undecided, lastLines(output + err.Error())
	case regexp.MustCompile("--- PASS: " + name + "[ /]").MatchString(output):
		return passed, lastLines(output)
	}
	return undecided, lastLines(output)
}

func lastLines(output string) string {
	lines := strings.Split(strings.TrimSpace(output), "\n")
	return strings.Join(lines[max(0, len(lines)-20):], "\n")
}
