package main

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

const source = `package a

func F() { println() }

func (t *T) G() {
	println()
}
`

// measured saves a run in which the profile was counted for the product.
func measured(t *testing.T, dir string, p *product, suite, outcome, profile string) {
	t.Helper()
	hashes, err := json.Marshal(p.hashes())
	err = errors.Join(err, os.WriteFile(filepath.Join(dir, "hashes"), hashes, 0o600),
		os.WriteFile(filepath.Join(dir, "profile"), []byte("mode: set\n"+profile), 0o600), save(dir, suite, outcome))
	testkit.Must(t, err)
}

func wantReport(t *testing.T, dir string, p *product, passes bool, parts ...string) {
	t.Helper()
	runs, err := loadRuns(dir)
	testkit.Must(t, err)
	var out strings.Builder
	if err := report(&out, dir, p, runs, []string{"test", "video"}); (err == nil) != passes {
		t.Errorf("error %v, want to pass: %t\n%s", err, passes, &out)
	}
	for _, part := range parts {
		if !strings.Contains(out.String(), part) {
			t.Errorf("no %q in\n%s", part, &out)
		}
	}
}

func TestRunsAddUpUntilTheirFilesChange(t *testing.T) {
	dir := t.TempDir()
	p := &product{sources: map[string][]byte{"a/a.go": []byte(source), "a/cgo.go": []byte(source)}, leftOut: []string{"bench"}}

	measured(t, dir, p, "test", "passed", "rookery/a/a.go:3.10,3.23 9 1\nrookery/a/a.go:5.17,7.2 1 0\nrookery/bench/b.go:1.1,2.2 50 1\n")
	wantReport(t, dir, p, false, "Total: 90.00 % (9 of 10", "1 of     1    0.0 % covered  a/a.go:5 T.G", "90.0 % covered  a\n",
		"links them:\n  bench\n", "compiled them:\n  a/cgo.go\n", "not run:       video\n")

	measured(t, dir, p, "video", "failed", "rookery/a/a.go:3.10,3.23 9 0\nrookery/a/a.go:5.17,7.2 1 1\n")
	wantReport(t, dir, p, false, "Total: 100.00 % (10 of 10")

	measured(t, dir, p, "video", "skipped: no ffmpeg", "")
	wantReport(t, dir, p, true, "Total: 100.00 % (10 of 10", "video          skipped: no ffmpeg\n")

	p.sources["a/a.go"] = []byte("\n" + source)
	measured(t, dir, p, "build", "passed", "rookery/a/a.go:4.10,4.23 9 0\nrookery/a/a.go:6.17,8.2 1 0\n")
	wantReport(t, dir, p, false, "Total: 0.00 % (0 of 10", "test           passed; files that have changed since, and lost these counts: 1")
}

func TestNoCountsFail(t *testing.T) { wantReport(t, t.TempDir(), &product{}, false) }

func TestBrokenProfile(t *testing.T) {
	if _, err := parseProfile("mode: set\nrookery/a/a.go:3.10,3.23 9\n", nil); err == nil {
		t.Error("a line without a count was accepted")
	}
}
