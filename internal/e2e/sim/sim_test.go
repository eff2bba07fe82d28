package sim

import (
	"flag"
	"fmt"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"
)

var (
	durationFlag = flag.Duration("duration", 0, "how long TestLongRun lasts; 0 skips it")
	seedFlag     = flag.Uint64("seed", 0, "the first seed of TestLongRun; 0 takes the time")
	historyFlag  = flag.Int("history", 40, "how many events a failure prints")
)

// stuckAfter is several hundred times the real time that a schedule takes.
const stuckAfter = 5 * time.Minute

// enoughSchedules is the length of a run from which it must reach every state and transition of the fetches.
const enoughSchedules = 200

// TestFixedSeeds runs the same schedules in each test run, until one fails. It is not marked as slow, because it guards
// every change.
func TestFixedSeeds(t *testing.T) {
	total := tally{}
	for seed := range uint64(fixedSeeds) {
		if !runSchedule(t, seed+1, total) {
			return
		}
	}
	for n := range uint64(fixedFleets) {
		if !runSchedule(t, firstFleet+n, total) {
			return
		}
	}
	t.Logf("what happened:\n%v", total)
}

// TestConfirmedSeeds is like TestFixedSeeds for buckets without a TTL.
func TestConfirmedSeeds(t *testing.T) {
	total := tally{}
	for n := range min(fixedSeeds, seedsOfAKind/2) {
		if !runSchedule(t, uint64(firstConfirmed+n), total) {
			return
		}
	}
	t.Logf("what happened:\n%v", total)
	if total[confirmedAfterChange] == 0 {
		t.Error("no confirmed read followed a change, want some")
	}
}

// TestRareSchedules runs those schedules of long runs that reach a case which the fixed ones lack.
func TestRareSchedules(t *testing.T) {
	runSchedule(t, 1798818912010, tally{}) // S3 fails between the stored and the missing bytes of a relay
	runSchedule(t, 161, tally{})           // a purge arrives while S3 answers a cold range
}

// TestLongRun runs the schedules of consecutive seeds, until the time is over or five have failed.
func TestLongRun(t *testing.T) {
	if *durationFlag == 0 {
		t.Skip("make sim runs this test")
	}
	first, began, total := *seedFlag, time.Now(), tally{}
	if first == 0 {
		first = uint64(began.Unix()) * 1000
	}
	var count uint64
	for failed := 0; failed < 5 && (count == 0 || time.Since(began) < *durationFlag); count++ {
		if !runSchedule(t, first+count, total) {
			failed++
		}
	}
	t.Logf("%d schedules from seed %d on, %.0f a minute:\n%v",
		count, first, float64(count)/time.Since(began).Minutes(), total)
	if never := total.unreached(); count >= enoughSchedules && len(never) > 0 {
		t.Errorf("%d schedules never reached %q, want each state and transition", count, never)
	}
}

// runSchedule runs the schedule of a seed in a subtest, adds its counts to total, and reports whether it has passed.
func runSchedule(t *testing.T, seed uint64, total tally) bool {
	p := newPlan(seed)
	defer time.AfterFunc(stuckAfter, func() {
		debug.SetTraceback("all")
		panic(fmt.Sprintf("%v does not end. Look for a goroutine that spins, or waits for a mutex", p))
	}).Stop()
	return t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			for what, n := range simulate(t, p) {
				total[what] += n
			}
		})
	})
}
