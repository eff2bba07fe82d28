package wire

import (
	"time"

	"rookery/bench/harness"
	"rookery/bench/rounds"
)

// The ways of a row, as columns of its results.
const (
	straight = iota
	current
	release
)

const (
	// tolerance is the share of its bar with which a median still meets it.
	tolerance = 0.95
	// trialsToMiss is the number of trials before a row counts as missed. The rounds of one trial are not independent:
	// a connection on which BBR has left its start-up phase early stays slower.
	trialsToMiss = 3
)

// result has the measurements of a row. A trial is a series of rounds on new links, nodes and connections.
type result struct {
	row
	trials  int
	seconds [][]float64 // by round and way, of all trials
}

// speeds returns a way's speed in each round, as a share of another way's speed in the same round.
func (r result) speeds(way, of int) []float64 {
	shares := make([]float64, len(r.seconds))
	for i, round := range r.seconds {
		shares[i] = round[of] / round[way]
	}
	return shares
}

// ofBar returns this build's speed in each round, as a share of its bar.
func (r result) ofBar() []float64 {
	if r.bar == 0 {
		return r.speeds(current, release)
	}
	shares := r.speeds(current, straight)
	for i := range shares {
		shares[i] /= r.bar
	}
	return shares
}

func (r result) met() bool { return rounds.Median(r.ofBar()) >= tolerance }

func (r result) outcome() string {
	if r.met() && rounds.Median(r.ofBar()) < 1 {
		return "within 5 %"
	}
	return harness.Outcome(r.met())
}

// needsTrial reports whether the outcome is too uncertain to end the row. left is the time that the row has left.
func (r result) needsTrial(left time.Duration) bool {
	if r.trials == 0 {
		return true
	}
	low, high := rounds.Interval(r.ofBar())
	switch {
	case high < 0.25: // chance does not explain this, and such rounds are long
		return false
	case !r.met() && r.trials < trialsToMiss:
		return true
	}
	return left > 0 && low < tolerance && high >= tolerance
}
