package harness_test

import (
	"context"
	"errors"
	"flag"
	"io/fs"
	"os"
	"strings"
	"testing"

	"rookery/bench/harness"
)

type options struct{ binary string }

func (o *options) Check() error {
	if o.binary == "" {
		return errors.New("no program")
	}
	return nil
}

func TestExitCodesAndMessages(t *testing.T) {
	define := func(set *flag.FlagSet, o *options) { harness.BinaryFlag(set, &o.binary) }
	run := func(_ context.Context, o options) error {
		if o.binary == "slow" {
			return harness.ErrMissed
		}
		return nil
	}
	commands := []harness.Command{harness.New("hits", "Measure hits", define, run)}
	for _, c := range []struct {
		args    string
		code    int
		message string
	}{
		{"", 0, "hits      Measure hits"},
		{"-h", 0, "hits      Measure hits"},
		{"hits", 0, ""},
		{"hits -h", 0, "-binary program"},
		{"hits -binary slow", 1, "bench hits: a result misses its bar"},
		{"hits -rookery slow", 1, "bench hits: a result misses its bar"},
		{"misses", 2, `unknown benchmark "misses"`},
		{"hits -other", 2, "not defined: -other"},
		{"hits 4k", 2, `unexpected argument "4k"`},
		{"hits -binary=", 2, "no program"},
	} {
		var out strings.Builder
		code := harness.Main(t.Context(), commands, strings.Fields(c.args), &out)
		if code != c.code || !strings.Contains(out.String(), c.message) {
			t.Errorf("%q: exit code %d with %q, want %d with %q", c.args, code, &out, c.code, c.message)
		}
	}
}

func TestTempDirIsRemovedAfterAFailure(t *testing.T) {
	var used string
	err := harness.InTempDir(func(dir string) error {
		used = dir
		return harness.ErrMissed
	})
	if _, statErr := os.Stat(used); !errors.Is(err, harness.ErrMissed) || !errors.Is(statErr, fs.ErrNotExist) {
		t.Errorf("error %v; the directory: %v", err, statErr)
	}
}

func TestTable(t *testing.T) {
	var out strings.Builder
	table := harness.Table{Out: &out, Widths: []int{5}}
	table.Head("row", "bar")
	table.Row("4k", harness.Outcome(false))
	if want := "| row   | bar |\n| ---   | --- |\n| 4k    | missed |\n"; out.String() != want {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
}
