package cost

import (
	"flag"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/bench/harness"
	"rookery/bench/s3sim"
)

func TestDayHasItsReadsAndChanges(t *testing.T) {
	d := day{objects: 1000, perSecond: 10, hours: 2}
	reads, changed := make([]float64, d.objects), map[[2]int]bool{}
	var all, last int64
	for s := range d.steps() {
		if int64(s.at) < last || s.at >= d.length() {
			t.Fatalf("%+v after %s", s, time.Duration(last))
		}
		last = int64(s.at)
		if s.change {
			changed[[2]int{int(s.at / time.Hour), s.object}] = true
		} else {
			reads[s.object]++
			all++
		}
	}
	if all != 72_000 || len(changed) != 20 {
		t.Errorf("%d reads and %d changes, want 72000 and 20", all, len(changed))
	}
	const harmonic = 7.4855 // the sum of 1/n up to 1,000
	for _, rank := range []int{1, 2, 10} {
		if want := 72_000 / harmonic / float64(rank); math.Abs(reads[rank-1]-want) > 0.1*want {
			t.Errorf("rank %d has %.0f reads, want about %.0f", rank, reads[rank-1], want)
		}
	}
}

func TestIdealRequests(t *testing.T) {
	d := day{objects: 100, perSecond: 10, hours: 3} // the first of three changes precedes the first read of its object
	for lifetime, want := range map[time.Duration]int{24 * time.Hour: 100 + 2, 0: 108_000} {
		if got := d.idealRequests(lifetime); got != want {
			t.Errorf("lifetime %s: %d requests, want %d", lifetime, got, want)
		}
	}
}

func TestSizes(t *testing.T) {
	sizes := slices.Sorted(slices.Values(day{objects: 100_000}.sizes()))
	if median := sizes[50_000]; median < 11<<10 || median > 13<<10 || sizes[0] != leastBytes || sizes[99_999] > mostBytes {
		t.Errorf("sizes from %d to %d, median %d", sizes[0], sizes[99_999], median)
	}
}

func TestBillsMustAgree(t *testing.T) {
	counts := s3sim.Counts{Gets: 700, MissingGets: 100, Heads: 200, Others: 1000, Bytes: 2 << 30}
	if !billOf(counts).agrees(bill{2000, 2 << 30, 0.0054, 0.18}) {
		t.Errorf("bill %+v", billOf(counts))
	}
	for _, wrong := range []bill{{2001, 2 << 30, 0.0054, 0.18}, {2000, 2 << 30, 0.0054004, 0.18}, {2000, 2 << 30, 0.0054, 0.183}} {
		r := result{origin: bills{billOf(counts), billOf(counts)}, savings: bills{billOf(counts), wrong}}
		if r.check() == nil {
			t.Errorf("%+v was accepted", wrong)
		}
	}
}

func TestLifetimesMustBeScaledOrLong(t *testing.T) {
	for args, want := range map[string]time.Duration{
		"": 24 * time.Hour, "-lifetime 1h -speed 60": time.Minute,
		"-lifetime 1h": 0, "-hours 25": 0, "-lifetime 1h -speed 1000": 0, "-speed -1": 0, "-objects 99": 0, "-only x": 0,
	} {
		o, err := harness.Parse(flag.NewFlagSet("", flag.ContinueOnError), defineFlags, strings.Fields(args))
		if (err != nil) != (want == 0) || err == nil && o.realLifetime() != want {
			t.Errorf("%q: %s, %v; want %s", args, o.realLifetime(), err, want)
		}
	}
}
