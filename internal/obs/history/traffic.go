// Package history keeps the recent past that the operators' page shows: a node's traffic of the last
// hour, its buckets' errors of the last minutes, and the latest purges of operators. All are bounded, and those of
// several nodes can be added up. The package uses no disk, no network and no goroutines.
//
// An entry of the history of purges keeps three keys and three warnings. It is stored within 2 s, and copied to two
// other nodes.
package history

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// StepLength is the resolution of the traffic. Steps begin at multiples of it, so those of all nodes match.
	StepLength = 15 * time.Second
	// Span is how long the traffic is kept.
	Span = time.Hour
)

// Answers counts the answers to clients by their source, and by their duration.
type Answers struct {
	Hot, Disk, Peer, Redis, Origin, Other uint64
	// Durations has a count for each of Series.Bounds, and one more for longer answers.
	Durations []uint64
	Details
}

// Details tell responses apart that the sources count together.
type Details struct {
	// Confirmed are those of Answers' hits for which S3 was asked first.
	Confirmed Hits
	// Lists and Writes have succeeded. Errors are the responses that refuse a request. All are in Answers' sources
	// too, except for Unrouted: those of the Errors whose requests have reached no bucket.
	Lists, Writes, Errors, Unrouted uint64
}

// Hits counts responses from the cache by their source.
type Hits struct{ Hot, Disk, Peer, Redis uint64 }

func (d *Details) combine(other *Details, f func(own, other uint64) uint64) {
	a, b := &d.Confirmed, &other.Confirmed
	a.Hot, a.Disk, a.Peer, a.Redis = f(a.Hot, b.Hot), f(a.Disk, b.Disk), f(a.Peer, b.Peer), f(a.Redis, b.Redis)
	d.Lists, d.Writes = f(d.Lists, other.Lists), f(d.Writes, other.Writes)
	d.Errors, d.Unrouted = f(d.Errors, other.Errors), f(d.Unrouted, other.Unrouted)
}

// combine sets each count to f of itself and of the same count in other. It never changes a shared slice.
func (a *Answers) combine(other *Answers, f func(own, other uint64) uint64) {
	a.Hot, a.Disk, a.Peer = f(a.Hot, other.Hot), f(a.Disk, other.Disk), f(a.Peer, other.Peer)
	a.Redis, a.Origin, a.Other = f(a.Redis, other.Redis), f(a.Origin, other.Origin), f(a.Other, other.Other)
	a.Details.combine(&other.Details, f)
	durations := make([]uint64, max(len(a.Durations), len(other.Durations)))
	copy(durations, a.Durations)
	for i, n := range other.Durations {
		durations[i] = f(durations[i], n)
	}
	a.Durations = durations
}

func plus(a, b uint64) uint64 { return a + b }

// minus is 0 for a counter that has fallen, as after a reload that removed a bucket.
func minus(a, b uint64) uint64 { return a - min(a, b) }

// Step has the answers of a short time.
type Step struct {
	Start   int64   // in seconds since 1970
	Seconds float64 // how long answers were counted; less than StepLength in the first and the current step
	Answers
}

// Series is the traffic of one node or of several, with the oldest step first.
type Series struct {
	Bounds []float64 // the upper bounds of the durations, in seconds
	Steps  []Step
}

// Traffic turns samples of a node's counters into steps. The zero value has none. Safe for concurrent use.
type Traffic struct {
	mu      sync.Mutex
	sampled time.Time
	total   Answers // at that time
	steps   []Step
}

// Sample ends a step. total has the answers since the node started. Sample must be called when the node starts, and
// at the beginning of each step.
func (t *Traffic) Sample(now time.Time, total Answers) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.steps, t.sampled, t.total = t.until(now, total), now, total
}

// Steps returns the steps of the last Span, including the current one. total is as in Sample.
func (t *Traffic) Steps(now time.Time, total Answers) []Step {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.until(now, total)
}

// until returns a copy of the steps with one more, which ends now. It leaves out steps that are too old, and
// those that are in the future because the clock was set back. The caller holds mu.
func (t *Traffic) until(now time.Time, total Answers) []Step {
	if t.sampled.IsZero() {
		return nil
	}
	total.combine(&t.total, minus)
	length := max(0, now.Sub(t.sampled))
	last := Step{Start: now.Add(-length / 2).Truncate(StepLength).Unix(), Seconds: length.Seconds(), Answers: total}
	steps := slices.DeleteFunc(slices.Clone(t.steps), func(s Step) bool {
		return s.Start < now.Add(-Span).Unix() || s.Start > last.Start
	})
	if n := len(steps) - 1; n >= 0 && steps[n].Start == last.Start {
		steps[n].combine(&last.Answers, plus)
		steps[n].Seconds += last.Seconds
		return steps
	}
	return append(steps, last)
}

// Merge adds up the traffic of several nodes.
func Merge(all ...Series) Series {
	var sum Series
	steps := map[int64]Step{}
	for _, series := range all {
		if len(sum.Bounds) == 0 {
			sum.Bounds = series.Bounds
		}
		for _, s := range series.Steps {
			other := steps[s.Start]
			s.combine(&other.Answers, plus)
			s.Seconds = max(s.Seconds, other.Seconds)
			steps[s.Start] = s
		}
	}
	sum.Steps = slices.SortedFunc(maps.Values(steps), func(a, b Step) int { return cmp.Compare(a.Start, b.Start) })
	return sum
}

// Quantile estimates the duration, in seconds, within which a part of the answers was sent. bounds are
// those of the Series. ok is false without answers.
func (a *Answers) Quantile(bounds []float64, part float64) (seconds float64, ok bool) {
	var all uint64
	for _, n := range a.Durations {
		all += n
	}
	rest, low := float64(all)*part, 0.0
	for i, n := range a.Durations {
		high := low // beyond the last bound, nothing more is known
		if i < len(bounds) {
			high = bounds[i]
		}
		if n > 0 && rest <= float64(n) {
			return low + (high-low)*rest/float64(n), true
		}
		rest, low = rest-float64(n), high
	}
	return 0, false
}
