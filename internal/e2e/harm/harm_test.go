// Handshakes between nodes take much of the processor time, and post-quantum ones take more.
//go:debug tlsmlkem=0

package harm

import (
	"flag"
	"fmt"
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"time"

	"rookery/internal/run"
)

var (
	seedsFlag    = flag.Uint64("seeds", 0, "TestWorlds runs the seeds from 1 to this one")
	seedFlag     = flag.Uint64("seed", 0, "TestWorlds runs only this seed")
	figuresFlag  = flag.Bool("figures", false, "print the figures also of a world that passes")
	timelineFlag = flag.Duration("timeline", 0, "print the three runs of each world in steps of this length")
	logFlag      = flag.Bool("log", false, "print the nodes' logs")
)

// stuckAfter is about a hundred times the real time that a world takes.
const stuckAfter = 8 * time.Minute

func TestMain(m *testing.M) {
	run.ServeIfWorker()
	debug.SetGCPercent(400)
	debug.SetMemoryLimit(3 << 30)
	m.Run()
}

// TestWorlds runs the generated worlds.
func TestWorlds(t *testing.T) {
	first, last := uint64(1), *seedsFlag
	if *seedFlag != 0 {
		first, last = *seedFlag, *seedFlag
	}
	if last == 0 {
		t.Skip("make test-harm runs this test")
	}
	var shared *straightRun
	for seed := first; seed <= last; seed++ {
		if shared == nil || seed%2 == 1 {
			shared = new(straightRun)
		}
		w, shared := newWorld(seed), shared
		t.Run(w.name, func(t *testing.T) {
			t.Parallel()
			judge(t, w, shared).report(t, fmt.Sprint("make test-harm SEED=", seed))
		})
	}
}

// judge runs a world, and applies the checks.
func judge(t *testing.T, w *world, shared *straightRun) *comparison {
	t.Helper()
	return medianOfThree(t, func() *comparison {
		c := compare(t, w, shared)
		c.checkAll()
		return c
	})
}

// medianOfThree returns the first run if it shows no harm. Otherwise two of three runs decide, because a seed does not
// fix the order of goroutines.
func medianOfThree(t *testing.T, run func() *comparison) *comparison {
	t.Helper()
	first := run()
	if len(first.harms) == 0 {
		return first
	}
	if second := run(); len(second.harms) > 0 {
		return second
	}
	t.Logf("ONCE %s", strings.Join(first.harms, "\nONCE "))
	return run()
}

// straightRun is the straight run of the worlds that differ only in their nodes.
type straightRun struct {
	once    sync.Once
	outcome *outcome
}

// compare runs a world all three ways.
func compare(t *testing.T, w *world, shared *straightRun) *comparison {
	t.Helper()
	defer time.AfterFunc(stuckAfter, func() {
		debug.SetTraceback("all")
		panic(w.name + " does not end. Look for a goroutine that spins, or waits for a mutex")
	}).Stop()
	c := &comparison{world: w, fixed: simulate(t, w, fixedPool), nodes: simulate(t, w, defaultNodes)}
	shared.once.Do(func() { shared.outcome = simulate(t, w, straight) })
	if c.straight = shared.outcome; c.straight == nil {
		t.Fatal("the straight run has failed in the other seed of this world")
	}
	return c
}

// report fails the test if the checks have found harm. command repeats the world.
func (c *comparison) report(t *testing.T, command string) {
	t.Helper()
	runs := []*outcome{c.straight, c.fixed, c.nodes}
	if len(c.harms) > 0 {
		t.Errorf("%v\n%sHARM %s\nrepeat with: %s", c.world, c.figures(runs...), strings.Join(c.harms, "\nHARM "), command)
	} else if *figuresFlag {
		t.Logf("%v\n%s", c.world, c.figures(runs...))
	}
	for _, miss := range c.known {
		t.Logf("KNOWN %s", miss)
	}
	for _, o := range runs {
		if *timelineFlag > 0 {
			t.Logf("\n%s", c.timeline(o, *timelineFlag))
		}
	}
}
