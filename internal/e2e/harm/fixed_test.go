package harm

import (
	"fmt"
	"testing"
	"time"
)

// The fixed worlds are part of every test run. Each has a bar of its own beside the four checks.

// runFixed runs a world on one node all three ways, and applies the four checks and a bar.
func runFixed(t *testing.T, w *world, bar func(*comparison)) {
	t.Helper()
	t.Parallel()
	w.name, w.nodes = t.Name(), 1
	shared := new(straightRun)
	c := medianOfThree(t, func() *comparison {
		c := compare(t, w, shared)
		bar(c)
		c.checkAll()
		return c
	})
	c.report(t, "go test ./internal/e2e/harm -run "+t.Name())
}

func TestStoreThatSlowsDownIsNotFlooded(t *testing.T) {
	// The store needs up to 39 s for the 300 requests that it gets before a node can notice.
	const fallsAt, lasts = 6 * time.Second, (6 + 39 + 5 + 15) * time.Second
	w := &world{
		store: character{takes: 500 * time.Millisecond, collapse: collapse{from: fallsAt, to: lasts, workers: 4}},
		teams: []team{crowd(300, 1)}, lasts: lasts,
	}
	runFixed(t, w, func(c *comparison) {
		last := span{lasts - 15*time.Second, lasts}
		if got := c.nodes.successes(allTeams, last); got < 100 {
			c.harm("bar", "%d objects are served in the last 15 s, want 100 of the store's 120 (fixed pool: %d)",
				got, c.fixed.successes(allTeams, last))
		}
	})
}

// takes80 refuses more than 80 requests at once.
var takes80 = character{distance: 2 * time.Millisecond, takes: 250 * time.Millisecond, atOnce: 80}

func TestReadsStayWithinTheLimitOfAStore(t *testing.T) {
	runFixed(t, &world{store: takes80, teams: []team{crowd(300, 64)}, lasts: 2 * settling}, func(c *comparison) {
		if got := c.nodes.tally(allTeams); (got.failedAttempts+got.waited)*500 > got.attempts {
			c.harm("bar", "%d of %d reads fail before retries, want at most 1 in 500", got.failedAttempts+got.waited, got.attempts)
		}
	})
}

func TestUploadsStayWithinTheLimitOfAStore(t *testing.T) {
	runFixed(t, &world{store: takes80, teams: []team{uploaders(200, 1)}, lasts: 2 * settling}, func(c *comparison) {
		got := c.nodes.tally(allTeams)
		if lost := got.calls - c.nodes.successes(allTeams, span{0, time.Hour}); lost > 0 {
			c.harm("bar", "%d of %d PUTs fail after retries, want none", lost, got.calls)
		}
	})
}

func TestGuessesDoNotGetAPoliteReaderRefused(t *testing.T) {
	w := &world{
		store: character{distance: 2 * time.Millisecond, takes: 100 * time.Millisecond, atOnce: 4},
		teams: []team{{name: "readers", clients: 1, work: loader{lists: true}.work, calls: 1 + folderObjects}}, lasts: time.Minute,
	}
	runFixed(t, w, func(c *comparison) {
		got := c.nodes.tally(allTeams)
		if failures, refusals := got.failedAttempts+got.waited, c.nodes.with(refused); failures > 0 || refusals > 100 {
			c.harm("bar", "%d reads fail and the store refuses %d requests, want none and at most 100", failures, refusals)
		}
	})
}

func TestPoolGrowsBeforeAHealthyStore(t *testing.T) {
	t.Parallel()
	w := &world{
		name: t.Name(), nodes: 1, lasts: 2 * time.Second,
		store: character{takes: 100 * time.Millisecond}, teams: []team{crowd(400, 1)},
	}
	o := simulate(t, w, defaultNodes)
	if got, failures := o.peak(span{0, w.lasts}), o.tally(allTeams).failedAttempts; got < 400 || failures > 0 {
		t.Errorf("within 2 s the store has %d misses at once and %d reads fail, want 400 and none\n%s",
			got, failures, w.timeline(o, 100*time.Millisecond))
	}
}

// In these worlds a store queues, and a second team reads beside prefetching on three nodes, or beside parallel parts.
func TestOptionalWorkYieldsAtAStoreThatQueues(t *testing.T) {
	for _, seed := range []uint64{82, 125} {
		w, shared := newWorld(seed), new(straightRun)
		t.Run(w.name, func(t *testing.T) {
			t.Parallel()
			if !w.hasOptionalWork || w.store.workers == 0 {
				t.Fatal("this seed now gives another kind of world")
			}
			judge(t, w, shared).report(t, fmt.Sprint("make test-harm SEED=", seed))
		})
	}
}
