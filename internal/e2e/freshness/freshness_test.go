package freshness

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes/inproc"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed")
	seeds     = flag.Uint64("seeds", 3, "how many schedules each test runs")
)

func TestMain(m *testing.M) { inproc.Main(m) }

// ttls are shorter than the default TTL of 404s, and than most TTLs in the objects' headers.
var ttls = []time.Duration{time.Second, 2 * time.Second, 3 * time.Second}

func TestNoReadIsOlderThanItsTTL(t *testing.T) {
	total := forEachSeed(t, func(w *world) {
		w.ttl = pick(w.random(0), ttls...)
		key := fmt.Sprintf("ttl: %v", w.ttl)
		w.run([]settings{
			{topCache: key},
			{topCache: "freshness: {default: 1h}", cache: key},
			{cache: `freshness: {default: 1h}, rules: [{match: "*", ` + key + "}]"},
		}[w.seed%3])
	})
	total.require(t, outdatedObject, outdated404, notModified, failed)
}

func TestReadsWithoutATTLAreLinearisableBesideALaggingReplica(t *testing.T) {
	total := forEachSeed(t, func(w *world) {
		w.run(settings{
			cache: "ttl: 0s, freshness: {stale_if_error: 0s}",
			s3: fmt.Sprintf("routing: %s, replicas: [{name: lagging, bucket: %s, endpoint: %q, anonymous: true}]",
				[]string{"priority", "latency"}[w.seed%2], bucket, w.replica.URL),
		})
		summary, err := w.record.Check()
		testkit.Must(w.t, err)
		for _, v := range summary.Violations {
			w.fail("%v", v)
		}
		w.counts[firstAfterChange] = summary.Confirmed.Changed
	})
	total.require(t, firstAfterChange, current404, notModified, failed)
}

// The events without which a test has shown nothing.
const (
	outdatedObject   = "outdated objects within the TTL"
	outdated404      = "outdated 404s within the TTL"
	current404       = "current 404s"
	notModified      = "304s"
	failed           = "failed reads"
	firstAfterChange = "first reads after a change"
)

// tally counts events.
type tally map[string]int

func (c tally) require(t *testing.T, events ...string) {
	t.Helper()
	t.Log(c)
	for _, event := range events {
		if c[event] == 0 {
			t.Errorf("got no %s, want some", event)
		}
	}
}

// forEachSeed runs a schedule in a bubble for each seed, and adds up their events.
func forEachSeed(t *testing.T, schedule func(*world)) tally {
	total := tally{}
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, seed)
				schedule(w)
				for event, n := range w.counts {
					total[event] += n
				}
			})
		})
	}
	return total
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// upTo returns a duration below most.
func upTo(r *rand.Rand, most time.Duration) time.Duration {
	return time.Duration(r.Int64N(int64(most)))
}
