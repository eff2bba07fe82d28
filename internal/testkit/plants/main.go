// Command plants plants known bugs and checks that the tests detect them. This finds tests that
// cannot fail. Each bug is one file in .ci/plants.d, whose format docs/dev/testing.md describes.
//
// The command runs in the module's root. It never changes the source: the compiler gets the edited
// files through -overlay.
//
// Bugs within function bodies share one binary for each package (switches.go), so a type error in one of them breaks
// them all. -check compiles these bugs, and names the one with the error. Every other bug needs its own build, so only
// a full run compiles it.
//
// A test gets three runs to fail, because a concurrency bug does not show in every run. A build error, a skipped test
// and a test that hangs for 90 s do not count as caught.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"time"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := run(ctx, ".", os.Args[1:], os.Stdout)
	stop()
	os.Exit(code)
}

// run runs the command for the module in root. It returns 0 if all plants pass, 1 if one does not, and 2 for a
// usage error.
func run(ctx context.Context, root string, args []string, out io.Writer) int {
	flags := flag.NewFlagSet("plants", flag.ContinueOnError)
	flags.SetOutput(out)
	flags.Usage = func() {
		fmt.Fprintln(out,
			"usage: .ci/plants [FLAG...] [NAME...]\n"+
				"A name may be a pattern such as 'council-*'. Without names all plants run.")
		flags.PrintDefaults()
	}
	checkOnly := flags.Bool("check", false, "only check that the bugs apply and compile, and that their tests exist")
	// Many tests mostly wait, so there are more jobs than processors.
	jobs := flags.Uint("jobs", uint(2*runtime.GOMAXPROCS(0)), "how many plants run at once")
	timeout := flags.Duration("timeout", 90*time.Second, "the limit for one run of one test")
	if err := flags.Parse(args); errors.Is(err, flag.ErrHelp) {
		return 0
	} else if err != nil {
		return 2
	}
	names, err := selectNames(root, flags.Args())
	if err != nil {
		fmt.Fprintln(out, err)
		return 2
	}

	plants := loadAll(root, names, out)
	good, outcome := len(plants), "invalid"
	if *checkOnly {
		err = compileSwitched(ctx, root, plants)
	} else {
		r := runner{root: root, jobs: max(1, int(*jobs)), timeout: *timeout, out: out}
		good, err = r.runAll(ctx, plants)
		outcome = "not caught"
	}
	if err != nil {
		fmt.Fprintln(out, err)
		return 1
	}
	fmt.Fprintf(out, "%d plants, %d %s\n", len(names), len(names)-good, outcome)
	if good < len(names) {
		return 1
	}
	return 0
}

// loadAll returns the plants that apply to the source, and reports the others.
func loadAll(root string, names []string, out io.Writer) []*plant {
	var plants []*plant
	for _, name := range names {
		p, err := load(root, name)
		if err != nil {
			fmt.Fprintf(out, "INVALID  %s: %v\n", name, err)
			continue
		}
		plants = append(plants, p)
	}
	return plants
}
