// Handshakes between nodes take much of the processor time, and post-quantum ones take more.
//go:debug tlsmlkem=0

package harm

import (
	"flag"
	"fmt"
	"path"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/run"
	"rookery/internal/testkit"
)

var (
	seedsFlag    = flag.Uint64("seeds", 0, "TestWorlds runs the seeds from 1 to this one, and TestPeaks a tenth of them")
	seedFlag     = flag.Uint64("seed", 0, "TestWorlds and TestPeaks run only this seed")
	figuresFlag  = flag.Bool("figures", false, "print the figures also of a world that passes")
	timelineFlag = flag.Duration("timeline", 0, "print both runs of each world in steps of this length")
	logFlag      = flag.Bool("log", false, "print the nodes' logs")
)

// stuckAfter returns many times the real time that a world takes. The race detector makes a world far slower.
func stuckAfter() time.Duration {
	if testkit.RaceEnabled {
		return 35 * time.Minute
	}
	return 8 * time.Minute
}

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
	for seed := first; seed <= last; seed++ {
		w := newWorld(seed)
		t.Run(w.name, func(t *testing.T) {
			t.Parallel()
			judge(t, w, fmt.Sprint("make test-harm SEED=", seed), (*comparison).checkAll)
		})
	}
}

func TestSeedsCoverEachStoreWithEachClient(t *testing.T) {
	const seeds = 340 // of make test-harm
	met, sharesOf := map[string]bool{}, map[scope][]float64{}
	for seed := range uint64(seeds) {
		w := newWorld(seed + 1)
		met[path.Dir(w.name)] = true
		sharesOf[w.store.scope] = append(sharesOf[w.store.scope], w.store.share)
	}
	for _, store := range stores {
		for _, kind := range slices.Concat([]kind{store.first}, kinds, rereading) {
			if !met[store.name+"/"+kind.name] {
				t.Errorf("no seed up to %d has the store %s with the clients %s", seeds, store.name, kind.name)
			}
		}
	}
	for _, share := range shares {
		if !slices.Contains(sharesOf[scope{operation: reads}], share) {
			t.Errorf("no seed up to %d refuses a share of %v of the reads", seeds, share)
		}
	}
}

// judge runs a world straight, and compares each way through nodes with that run in a subtest. command repeats the world.
func judge(t *testing.T, w *world, command string, check func(*comparison)) {
	t.Helper()
	defer time.AfterFunc(stuckAfter(), func() {
		debug.SetTraceback("all")
		panic(w.name + " does not end. Look for a goroutine that spins, or waits for a mutex")
	}).Stop()
	control := simulate(t, w, straight)
	for _, by := range nodeWays {
		if by == confirmed && w.needsLifetime {
			continue
		}
		t.Run(string(by), func(t *testing.T) {
			for runs := map[bool]int{}; ; {
				c := &comparison{world: w, straight: control, nodes: simulate(t, w, by)}
				check(c)
				isHarmful := len(c.harms) > 0
				if runs[isHarmful]++; runs[isHarmful] > w.medianOf/2 {
					c.report(t, command)
					return
				}
			}
		})
	}
}

// report fails the test if the checks have found harm. command repeats the world.
func (c *comparison) report(t *testing.T, command string) {
	t.Helper()
	runs := []*outcome{c.straight, c.nodes}
	if len(c.harms) > 0 {
		t.Errorf("%v\n%sHARM %s\nrepeat with: %s", c.world, c.figures(runs...)+c.notes, strings.Join(c.harms, "\nHARM "), command)
	} else if *figuresFlag {
		t.Logf("%v\n%s", c.world, c.figures(runs...)+c.notes)
	}
	for _, o := range runs {
		if *timelineFlag > 0 {
			t.Logf("\n%s", c.timeline(o, *timelineFlag))
		}
	}
}
