//go:build linux

package ci

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

const (
	passedTest  = "=== RUN   TestA\n--- PASS: TestA (0.00s)\n"
	skippedTest = "=== RUN   TestB\n    b_test.go:9: no browser\n--- SKIP: TestB (0.00s)\n"
	// A test passes if all of its subtests skip themselves.
	skippedSubtests = "=== RUN   TestCompat\n=== RUN   TestCompat/0.7.0\n=== RUN   TestCompat/0.7.0/disk\n" +
		"    c_test.go:9: no history\n--- PASS: TestCompat (0.00s)\n    --- PASS: TestCompat/0.7.0 (0.00s)\n" +
		"        --- SKIP: TestCompat/0.7.0/disk (0.00s)\n"
)

func TestASkippedStepFailsUnlessItIsExcused(t *testing.T) {
	for _, c := range []struct {
		name, args, tests string
		code              int
		line              string
	}{
		{name: "a test has passed", args: "acme", tests: passedTest + skippedTest, line: "ok   acme"},
		{name: "go test without -v", args: "acme", tests: "ok  \trookery/a\t0.1s\n", line: "ok   acme"},
		{name: "the step skips", args: "kubernetes-cluster acme", tests: passedTest, code: 1, line: "--excuse kubernetes-cluster\n"},
		{name: "all tests skip", args: "acme", tests: skippedTest, code: 1, line: "skip acme: all tests have skipped themselves: no browser"},
		{name: "all subtests skip", args: "acme", tests: skippedSubtests, code: 1, line: "themselves: no history"},
		{name: "the main test skips", args: "compat", tests: passedTest + skippedSubtests, code: 1, line: "skip compat: "},
		{name: "both are excused", args: "--excuse acme,kubernetes-cluster kubernetes-cluster acme", tests: skippedTest, line: "2 skipped"},
		{name: "another is excused", args: "--excuse compat-older compat", tests: skippedSubtests, code: 1, line: "--excuse compat\n"},
		{name: "a failure has no excuse", args: "--excuse acme acme", tests: "--- FAIL: TestA\n", code: 1, line: "FAIL acme"},
		{name: "an unknown excuse", args: "--excuse acne acme", code: 2, line: "unknown step: acne"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			if code, output := run(t, c.args, c.tests); code != c.code || !strings.Contains(output, c.line) {
				t.Errorf("got the exit code %d and this output, want %d and %q:\n%s", code, c.code, c.line, output)
			}
		})
	}
}

// run runs .ci/run with a make that prints the output of tests, and fails if one of them has failed.
func run(t *testing.T, args, tests string) (code int, output string) {
	t.Helper()
	dir := t.TempDir()
	testkit.Must(t, os.Symlink(absolute(t, "testdata/make"), filepath.Join(dir, "make")))
	command := exec.CommandContext(t.Context(), absolute(t, "../../../.ci/run"), strings.Fields(args)...)
	command.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"), "TMPDIR="+dir, "KUBECONFIG=", "TESTS="+tests)
	text, err := command.CombinedOutput()
	if _, exited := errors.AsType[*exec.ExitError](err); !exited {
		testkit.Must(t, err)
	}
	return command.ProcessState.ExitCode(), string(text)
}

func absolute(t *testing.T, path string) string {
	t.Helper()
	path, err := filepath.Abs(path)
	testkit.Must(t, err)
	return path
}
