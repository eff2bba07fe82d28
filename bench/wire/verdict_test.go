package wire

import (
	"testing"
	"time"
)

// withShares returns a result in which this build has these shares of the straight speed, and the release has 0.5.
func withShares(r row, shares ...float64) result {
	measured := result{row: r}
	for i, share := range shares {
		took := float64(1 + i) // the machine's speed varies between rounds
		measured.seconds = append(measured.seconds, []float64{straight: took, current: took / share, release: took / 0.5})
	}
	return measured
}

func TestOutcome(t *testing.T) {
	for _, c := range []struct {
		bar    float64
		shares []float64
		want   string
	}{
		{0.8, []float64{0.1, 0.81, 0.9}, "met"},
		{0.8, []float64{0.77}, "within 5 %"},
		{0.8, []float64{0.7, 0.75, 5}, "missed"},
		{0, []float64{0.51}, "met"},
		{0, []float64{0.48}, "within 5 %"},
		{0, []float64{0.47}, "missed"},
	} {
		r := withShares(row{bar: c.bar}, c.shares...)
		if got := r.outcome(); got != c.want || r.met() != (c.want != "missed") {
			t.Errorf("bar %v, shares %v: got %q and met %t, want %q", c.bar, c.shares, got, r.met(), c.want)
		}
	}
}

func TestTrialsGoOnWhileTheOutcomeIsUncertain(t *testing.T) {
	for _, c := range []struct {
		name   string
		trials int
		shares []float64
		left   time.Duration
		want   bool
	}{
		{name: "no trial", want: true},
		{name: "clearly met", trials: 1, shares: []float64{0.5, 0.6, 0.7}, left: time.Second},
		{name: "barely met", trials: 1, shares: []float64{0.4, 0.5, 0.6}, left: time.Second, want: true},
		{name: "barely met, and late", trials: 1, shares: []float64{0.4, 0.5, 0.6}},
		{name: "missed twice, and late", trials: 2, shares: []float64{0.3, 0.3, 0.4}, want: true},
		{name: "missed three times", trials: 3, shares: []float64{0.3, 0.3, 0.4}, left: time.Second},
		{name: "barely missed three times", trials: 3, shares: []float64{0.3, 0.4, 0.6}, left: time.Second, want: true},
		{name: "far below the bar", trials: 1, shares: []float64{0.02, 0.03, 0.1}, left: time.Second},
	} {
		r := withShares(row{}, c.shares...)
		r.trials = c.trials
		if got := r.needsTrial(c.left); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}
