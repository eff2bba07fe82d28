package purgesim

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/history"
)

var (
	operationsFlag = flag.Int("operations", short, "how many operations are simulated")
	seedFlag       = flag.Uint64("seed", 1, "what the operations follow from; 0 takes the time")
)

// clients is the number of concurrent clients.
const clients = 24

// setting configures one run of the simulation.
type setting struct {
	name       string
	council    func(*world) assembly
	hosts      []string // run from the start
	spares     []string // may arrive later
	operations int
	isHealthy  bool // no faults are injected, so no answer is excused
	hasTier    bool
}

// TestPurgeIsAPromise runs the simulation and checks its history.
func TestPurgeIsAPromise(t *testing.T) {
	testkit.Slow(t)
	seed := chooseSeed()
	model := func(w *world) assembly { return newModel(w) }
	raft := func(w *world) assembly { return newRaftCouncil(w) }
	for _, s := range []setting{
		{name: "healthy", council: raft, operations: *operationsFlag / 2, isHealthy: true},
		{name: "model", council: model, operations: *operationsFlag},
		{name: "raft", council: raft, operations: *operationsFlag},
		{name: "tier", council: model, operations: *operationsFlag, hasTier: true},
	} {
		s.hosts = hostNames
		inBubble(t, s.name, seed, func(t *testing.T) {
			w, v := simulate(t, seed, s, func(w *world) error { return w.run(seed, s.operations, clients, s.isHealthy) })
			if fromTier := w.counts.answersFrom("redis"); s.hasTier && 50*fromTier < v.Gets {
				t.Errorf("%d of %d answers came from the tier: too few to mean anything", fromTier, v.Gets)
			}
			checkPurgeCoverage(t, v)
			checkUnseenCoverage(t, v, s)
		})
	}
}

func chooseSeed() uint64 {
	if *seedFlag == 0 {
		return uint64(time.Now().UnixNano())
	}
	return *seedFlag
}

// inBubble runs a subtest on the fake clock, and prints its seed and the real time that it took.
func inBubble(t *testing.T, name string, seed uint64, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) {
		t.Logf("seed %d", seed)
		began := time.Now()
		synctest.Test(t, test)
		t.Logf("simulated in %v", time.Since(began).Round(time.Millisecond))
	})
}

// keepViolations is the number of violations that are printed.
const keepViolations = 10

// simulate calls run on a new world, checks the history, and ends all processes.
func simulate(t *testing.T, seed uint64, s setting, run func(*world) error) (*world, *history.Summary) {
	began := time.Now()
	w, err := newWorld(seed, s)
	defer func() {
		if err := w.close(); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Minute) // lets the remaining timers expire
	}()
	if err == nil {
		err = run(w)
	}
	if err != nil {
		t.Error(err)
	}
	v, err := w.record.Check()
	testkit.Must(t, err)
	t.Logf("%v of simulated time; %v", time.Since(began).Round(time.Second), v)
	for i, violation := range v.Violations {
		if i < keepViolations {
			t.Errorf("%v\n%s", violation, w.counts.before(violation))
		}
	}
	w.counts.report(t, v.Gets)
	return w, v
}

// checkPurgeCoverage fails a run in which purges bound too few answers.
func checkPurgeCoverage(t *testing.T, v *history.Summary) {
	// A short run may spend most of its time in one fault.
	leastBound, leastComplete := 0.5, 0.25
	if *operationsFlag < 20_000 {
		leastBound, leastComplete = 0.1, 0.02
	}
	if bound := float64(v.Newer) / float64(v.Gets); bound < leastBound {
		t.Errorf("only %.0f %% of the answers could have been older than a purge allows", 100*bound)
	}
	if 10*v.Acknowledged < v.Overwrites {
		t.Errorf("only %d of %d overwrites were acknowledged writes", v.Acknowledged, v.Overwrites)
	}
	if share := float64(v.Complete) / float64(v.Purges); share < leastComplete {
		t.Errorf("only %.0f %% of the purges were complete", 100*share)
	}
}

// checkUnseenCoverage fails a run in which too few changes and lists bound later reads, or in which
// changes and purges do not match.
func checkUnseenCoverage(t *testing.T, v *history.Summary, s setting) {
	changes, lists := v.Changes, v.Lists
	t.Log(changes)
	t.Log(lists)
	if s.isHealthy && changes.Excused+lists.Excused > 0 {
		t.Errorf("%d changes and %d reads were excused in a healthy cluster", changes.Excused, lists.Excused)
	}
	if !s.isHealthy && s.operations < 20_000 { // the run may spend all its time in one fault
		return
	}
	if least := s.operations / 1000; changes.Checked <= least {
		t.Errorf("only %d changes were checked, want more than %d", changes.Checked, least)
	}
	if 4*lists.Checked < v.Gets {
		t.Errorf("only %d of %d answers were checked against a list", lists.Checked, v.Gets)
	}
	// Another purge can cover the old version after the simulation has compared the versions and before the node
	// does.
	if 50*changes.Unpurged > changes.Checked+changes.Excused+changes.Unanswered+changes.Shared {
		t.Errorf("%d changes had no purge", changes.Unpurged)
	}
	// Without faults only the owner finds a change. Its next answer may show a second change before the purge.
	if s.isHealthy && 10*changes.Repeated > changes.Orders {
		t.Errorf("%d of %d purges were repeated", changes.Repeated, changes.Orders)
	}
}

// before describes the events that preceded a violation.
func (c *counts) before(v history.Violation) string {
	first, last := v.Get.Invoked, v.Get.Completed
	if v.Purge != nil {
		first = min(first, v.Purge.Invoked)
	}
	var lines []string
	for i, e := range c.events {
		if e.at <= last && (i+10 >= len(c.events) || c.events[i+10].at >= first) {
			lines = append(lines, fmt.Sprintf("        %d, %v: %s", e.at, e.time.Format("05.000"), e.what))
		}
	}
	return strings.Join(lines, "\n")
}

// answersFrom returns how many answers came from a source, on any node.
func (c *counts) answersFrom(source string) (answers int) {
	for how, n := range c.answered {
		if strings.Contains(how, source) {
			answers += n
		}
	}
	return answers
}

// report prints the counts, and fails if the run exercised too little to be meaningful.
func (c *counts) report(t *testing.T, answers int) {
	hits := 0
	var lines []string
	for _, how := range slices.Sorted(maps.Keys(c.answered)) {
		lines = append(lines, fmt.Sprintf("%s %d", how, c.answered[how]))
		// An answer from a partly cached object is not a hit, but can be just as stale.
		if strings.HasPrefix(how, "HIT") || strings.Contains(how, "disk") || strings.Contains(how, "redis") {
			hits += c.answered[how]
		}
	}
	t.Logf("answers: %s; %d refused", strings.Join(lines, ", "), c.refused)
	lines = nil
	for _, what := range slices.Sorted(maps.Keys(c.troubles)) {
		lines = append(lines, fmt.Sprintf("%s %d", what, c.troubles[what]))
	}
	t.Logf("troubles: %s", strings.Join(lines, ", "))
	if c.troubles["new council"] >= 10 && c.troubles["new council founded"] == 0 {
		t.Errorf("not one of %d new councils was founded", c.troubles["new council"])
	}
	slices.Sort(c.took)
	if n := len(c.took); n > 0 {
		t.Logf("purges complete after: p50 %v, p99 %v, at most %v", c.took[n/2], c.took[n*99/100], c.took[n-1])
	}
	if hits*5 < answers {
		t.Errorf("%d hits in %d answers: too few to mean anything", hits, answers)
	}
	if variantHits := c.answered["HIT "+ofVariant]; variantHits*200 < answers {
		t.Errorf("%d hits of variants in %d answers: too few to mean anything", variantHits, answers)
	}
	if partHits := c.answered["HIT "+ofPart]; partHits*200 < answers {
		t.Errorf("%d hits of parts in %d answers: too few to mean anything", partHits, answers)
	}
	if c.refused > answers {
		t.Errorf("%d reads were refused, %d answered", c.refused, answers)
	}
}
