package harm

import (
	"testing"
	"time"
)

// The fixed worlds are part of every test run.

// judgeFixed runs a world on one node each way, and applies the checks and a bar, which may be nil.
func judgeFixed(t *testing.T, w *world, bar func(*comparison)) {
	t.Helper()
	t.Parallel()
	w.name, w.nodes = t.Name(), 1
	judge(t, w, "go test ./internal/e2e/harm -run "+t.Name(), func(c *comparison) {
		c.checkAll()
		if bar != nil {
			bar(c)
		}
	})
}

func TestRandomRefusalsDoNotSlowReads(t *testing.T) {
	judgeFixed(t, &world{
		store: character{distance: 2 * time.Millisecond, takes: 200 * time.Millisecond, scope: scope{operation: reads}, share: 0.2},
		teams: []team{crowd(16, 1)}, lasts: refusalsRun,
	}, nil)
}

// The throttled readers use up the retry budget, and fill the queue of the refused reads.
func TestChanceRefusalsDoNotWaitBehindAThrottledFolder(t *testing.T) {
	store := character{distance: 2 * time.Millisecond, takes: 100 * time.Millisecond, scope: scope{prefix: treePrefix}, share: 1}
	store.anyShare = 0.05
	judgeFixed(t, &world{
		store: store, teams: []team{crowd(4, 1), demand{rate: 15, share: 0.8}.treeReaders()}, lasts: refusalsRun,
		medianOf: 7,
	}, nil)
}

func TestCrowdRecoversFromAnOutageOfASecond(t *testing.T) {
	judgeFixed(t, &world{
		store: character{distance: 2 * time.Millisecond, takes: 500 * time.Millisecond, outage: span{time.Second, 2 * time.Second}},
		teams: []team{crowd(48, 1)}, lasts: 2*time.Second + settling + shortestSpan,
	}, nil)
}

func TestGuessesDoNotGetAPoliteReaderRefused(t *testing.T) {
	w := &world{
		store: character{distance: 2 * time.Millisecond, takes: 100 * time.Millisecond, atOnce: 4},
		teams: []team{{name: "readers", clients: 1, work: loader{lists: true}.work}},
		lasts: 15 * time.Second, hasOptionalWork: true,
	}
	judgeFixed(t, w, func(c *comparison) {
		got := c.nodes.tally(allTeams)
		if refusals := c.nodes.with(refused); got.failedAttempts > 0 || 3*refusals > got.calls {
			c.harm("bar", "%d of %d reads fail and the store refuses %d requests, want none and at most a third as many",
				got.failedAttempts, got.calls, refusals)
		}
	})
}

// A crowd of 160 saturates a store that takes 80 requests at once, unless the operator shields it.
func TestSettingsThatShieldAStore(t *testing.T) {
	const pool, freesSlots = "connection_pool_size: 50", "connection_pool_counts_bodies: false"
	for _, c := range []struct {
		name     string
		settings []string
		shields  bool
	}{
		{"default", nil, false},
		{"set pool", []string{pool, freesSlots}, true},
		{"rate limit", []string{"rate_limit: {requests_per_second: 50}"}, true},
		{"growing pool", []string{pool, freesSlots, "connection_pool_grows: true"}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := &world{
				nodes: 1, s3Settings: c.settings, teams: []team{crowd(160, 1)}, lasts: time.Second,
				store: character{distance: 2 * time.Millisecond, takes: 400 * time.Millisecond, atOnce: 80},
			}
			o := simulate(t, w, confirmed)
			refusals, failures := o.with(refused), o.tally(allTeams).failedAttempts
			if c.shields && refusals+failures > 0 {
				t.Errorf("the store refuses %d requests and %d reads fail, want none\n%s", refusals, failures, w.figures(o))
			}
			if !c.shields && refusals < 80 {
				t.Errorf("the store refuses %d requests, want at least the 80 that it has no room for\n%s", refusals, w.figures(o))
			}
		})
	}
}

// queuesBeyond3 has room for the clients of the two worlds below, but not for their optional work.
var queuesBeyond3 = character{distance: 2 * time.Millisecond, takes: 50 * time.Millisecond, workers: 3}

func TestPrefetchingYieldsAtAStoreThatQueues(t *testing.T) {
	reader := team{name: "readers", clients: 1, work: loader{lists: true}.work, pace: 25 * time.Millisecond}
	judgeFixed(t, &world{store: queuesBeyond3, teams: []team{reader, secondTeam()}, lasts: shortestRun, hasOptionalWork: true}, nil)
}

func TestPartsYieldAtAStoreThatQueues(t *testing.T) {
	downloads := team{name: "readers", clients: 2, work: large, pace: 250 * time.Millisecond}
	w := &world{store: queuesBeyond3, teams: []team{downloads, secondTeam()}, lasts: shortestRun, hasOptionalWork: true}
	w.store.bandwidth = 2 * mib
	judgeFixed(t, w, nil)
}
