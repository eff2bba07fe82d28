package retry

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// untilTrial waits until a slow request may be replaced, and returns how many seconds that took.
func untilTrial(s *latencies) (seconds int) {
	for ; seconds < 1000 && !s.mayHedge(headerPhase, time.Second); seconds++ {
		time.Sleep(time.Second)
	}
	return seconds
}

func TestTrialPauseDoublesUntilATrialIsFaster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := latencies{timing: &testTiming}
		var pauses []int
		for range 9 {
			pauses = append(pauses, untilTrial(&s))
			s.add(headerPhase, time.Minute, time.Now(), true)
		}
		s.add(headerPhase, 30*time.Millisecond, time.Now(), true)
		time.Sleep(time.Second)
		pauses = append(pauses, untilTrial(&s), untilTrial(&s))
		if want := []int{0, 2, 4, 8, 16, 32, 64, 120, 120, 0, 2}; !slices.Equal(pauses, want) {
			t.Errorf("pauses of %v seconds, want %v", pauses, want)
		}
	})
}

func TestOneBadConnectionDoesNotDefineTheUsualSpeed(t *testing.T) {
	s := latencies{timing: &testTiming}
	for range medianSamples {
		s.add(bodyPhase, time.Minute, time.Now(), false)
	}
	if allowed, isKnown := s.allowed(bodyPhase); isKnown {
		t.Errorf("%v are allowed after slow samples only", allowed)
	}
	for _, ms := range []int{40, 50, 60, 50, 60_000} {
		s.add(bodyPhase, time.Duration(ms)*time.Millisecond, time.Now(), false)
	}
	if allowed, isKnown := s.allowed(bodyPhase); !isKnown || allowed != 400*time.Millisecond {
		t.Errorf("%v are allowed (known: %v), want eight times the median", allowed, isKnown)
	}
}

// s3.hedge must work at a store that is too slow for its usual time to become known.
func TestQuantileCountsSlowSamplesToo(t *testing.T) {
	s := latencies{timing: &testTiming}
	for i := range 2 * keptSamples {
		if _, isKnown := s.quantile(0.5); isKnown != (i >= quantileSamples) {
			t.Fatalf("after %d samples the quantile is known: %t", i, isKnown)
		}
		s.add(headerPhase, time.Duration(i+2)*time.Second, time.Now(), false)
	}
	if got, _ := s.quantile(0.5); got != 194*time.Second {
		t.Errorf("got %v, want the median of the last %d samples", got, keptSamples)
	}
}
