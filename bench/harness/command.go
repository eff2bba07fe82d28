// Package harness has what all benchmarks share: the command line, exit codes, temporary directories,
// namespaces and tables. Package nodes starts their clusters and origins.
package harness

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
)

// ErrMissed is the error of a benchmark that has printed its results, of which one misses its bar.
var ErrMissed = errors.New("a result misses its bar")

// Exit codes of Main.
const (
	exitOK     = 0
	exitFailed = 1 // the measurement failed, or missed a bar
	exitUsage  = 2
)

// Command is a benchmark as a subcommand.
type Command struct {
	Name    string
	Summary string // one line for the list of subcommands

	parse func(args []string, help io.Writer) (run func(context.Context) error, err error)
}

// New returns a command whose flags are the fields of O. define declares them on the command's own
// FlagSet. run measures until it is done or its context ends.
func New[O any](name, summary string, define func(*flag.FlagSet, *O), run func(context.Context, O) error) Command {
	parse := func(args []string, help io.Writer) (func(context.Context) error, error) {
		set := flag.NewFlagSet(name, flag.ContinueOnError)
		set.SetOutput(io.Discard) // Main prints the error
		o, err := Parse(set, define, args)
		if errors.Is(err, flag.ErrHelp) {
			fmt.Fprintf(help, "Usage: bench %s [flags]\n\n%s.\n\n", name, summary)
			set.SetOutput(help)
			set.PrintDefaults()
		}
		return func(ctx context.Context) error { return run(ctx, o) }, err
	}
	return Command{Name: name, Summary: summary, parse: parse}
}

// Parse declares flags with define, and returns their values in args. If *O has a method Check,
// Parse also returns its error.
func Parse[O any](set *flag.FlagSet, define func(*flag.FlagSet, *O), args []string) (O, error) {
	var o O
	define(set, &o)
	if err := set.Parse(args); err != nil {
		return o, err
	}
	if set.NArg() > 0 {
		return o, fmt.Errorf("unexpected argument %q", set.Arg(0))
	}
	if checked, ok := any(&o).(interface{ Check() error }); ok {
		return o, checked.Check()
	}
	return o, nil
}

// BinaryFlag declares -binary, the program to measure, and its synonym -rookery.
func BinaryFlag(set *flag.FlagSet, path *string) {
	const built = "bin/rookery" // by make build
	set.StringVar(path, "binary", built, "the rookery `program` to measure")
	set.StringVar(path, "rookery", built, "the same as -binary")
}

// Main runs the command that args[0] names, or lists the commands. It returns the exit code: 1 if the
// benchmark fails or misses a bar, and 2 for a wrong command line.
func Main(ctx context.Context, commands []Command, args []string, stderr io.Writer) int {
	if len(args) == 0 || slices.Contains([]string{"help", "-h", "-help", "--help"}, args[0]) {
		list(stderr, commands)
		return exitOK
	}
	name := args[0]
	at := slices.IndexFunc(commands, func(c Command) bool { return c.Name == name })
	if at < 0 {
		fmt.Fprintf(stderr, "bench: unknown benchmark %q\n\n", name)
		list(stderr, commands)
		return exitUsage
	}
	run, err := commands[at].parse(args[1:], stderr)
	if errors.Is(err, flag.ErrHelp) {
		return exitOK
	}
	if err != nil {
		fmt.Fprintf(stderr, "bench %s: %v\n\"bench %[1]s -h\" lists the flags.\n", name, err)
		return exitUsage
	}
	if err := run(ctx); err != nil {
		fmt.Fprintf(stderr, "bench %s: %v\n", name, err)
		return exitFailed
	}
	return exitOK
}

func list(w io.Writer, commands []Command) {
	fmt.Fprint(w, "Usage: bench BENCHMARK [flags]\n\n")
	for _, c := range commands {
		fmt.Fprintf(w, "  %-10s%s\n", c.Name, c.Summary)
	}
	fmt.Fprint(w, "\n\"bench BENCHMARK -h\" lists the flags of one.\n")
}
