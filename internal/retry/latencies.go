package retry

import (
	"cmp"
	"slices"
	"sync"
	"time"
)

// phase is a part of a request that is timed separately.
type phase uint8

const (
	headerPhase phase = iota // the wait for the header
	bodyPhase                // the wait for a chunk of the body
	// smallBodyPhase is the wait for all of a body of at most smallBodyBytes, which is timed as a bodyPhase too.
	smallBodyPhase
	phases
)

const (
	// A request is overdue when it takes more than farBehind times the bucket's usual time. That is the median of the
	// last medianSamples durations, and is known once knownSamples durations were not overdue.
	farBehind, medianSamples, knownSamples = 8, 31, 4
	// s3.hedge takes its quantile from the last keptSamples durations, and begins once there are quantileSamples.
	keptSamples, quantileSamples = 128, 20
	// The median and the quantile are computed again after this many new durations.
	recomputeEvery = 4
)

// latencies records how long a bucket's S3 takes. All rules for hedges use it. Safe for concurrent use.
type latencies struct {
	timing *Timing

	mu          sync.Mutex
	byPhase     [phases]samples
	sorted      []time.Duration // the header's samples in ascending order, for quantile
	sortedAt    int             // how many such samples there had been when they were sorted
	nextTrialAt time.Time
	// trialPause is the time between two hedges that test whether hedging helps (see mayHedge). A fast hedge resets it.
	trialPause time.Duration
}

// samples has the recent durations of one phase.
type samples struct {
	ring     [keptSamples]time.Duration
	count    int
	inTime   int // how many durations were not overdue
	knownAt  int // the value of count when the usual time became known; 0 until then
	median   time.Duration
	inTimeAt time.Time // when a request last completed the phase without being overdue
}

// computeMedian sets s.median. It skips the durations above limit that were measured before the usual time was known,
// so that one bad connection cannot define the usual time.
func (s *samples) computeMedian(limit time.Duration) {
	recent := make([]time.Duration, 0, medianSamples)
	for i := s.count - 1; i >= max(0, s.count-keptSamples) && len(recent) < medianSamples; i-- {
		wasKnown := s.knownAt > 0 && i >= s.knownAt
		if took := s.ring[i%keptSamples]; wasKnown || took <= limit {
			recent = append(recent, took)
		}
	}
	if slices.Sort(recent); len(recent) > 0 {
		s.median = recent[len(recent)/2]
	}
}

// add records how long a phase took, and now is when it ended. isHedged is true if the fetch has had a hedge.
func (l *latencies) add(p phase, took time.Duration, now time.Time, isHedged bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := &l.byPhase[p]
	s.ring[s.count%keptSamples] = took
	s.count++
	if allowed, _ := l.allowedLocked(p); took <= allowed {
		s.inTime, s.inTimeAt = s.inTime+1, now
		if isHedged {
			l.nextTrialAt, l.trialPause = time.Time{}, 0
		}
	}
	if s.knownAt == 0 && s.inTime == knownSamples {
		s.knownAt = s.count
	}
	if s.inTime <= medianSamples || s.count%recomputeEvery == 0 {
		s.computeMedian(farBehind * l.timing.AssumedTime)
	}
}

// allowed returns how long a phase may take before the request is overdue, and whether its usual time is known.
func (l *latencies) allowed(p phase) (d time.Duration, isKnown bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.allowedLocked(p)
}

// allowedLocked is allowed for callers that hold mu.
func (l *latencies) allowedLocked(p phase) (d time.Duration, isKnown bool) {
	if s := &l.byPhase[p]; s.knownAt > 0 {
		return farBehind * max(s.median, l.timing.LeastTime), true
	}
	return farBehind * l.timing.AssumedTime, false
}

// usual returns how long a phase usually takes.
func (l *latencies) usual(p phase) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return cmp.Or(l.byPhase[p].median, l.timing.AssumedTime)
}

// quantile returns the time within which the given fraction of the recent headers has arrived, if that is known.
func (l *latencies) quantile(fraction float64) (d time.Duration, isKnown bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := &l.byPhase[headerPhase]
	if s.count < quantileSamples {
		return 0, false
	}
	if s.count >= l.sortedAt+recomputeEvery {
		l.sorted, l.sortedAt = append(l.sorted[:0], s.ring[:min(s.count, keptSamples)]...), s.count
		slices.Sort(l.sorted)
	}
	return l.sorted[int(float64(len(l.sorted))*fraction)], true
}

// mayHedge reports whether to hedge a request that is overdue by lag. It returns true if another request was fast
// within the last lag/2. Otherwise S3 may be slow for all requests, so it allows only an occasional hedge, as a trial.
func (l *latencies) mayHedge(p phase, lag time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if now.Sub(l.byPhase[p].inTimeAt) < lag/2 {
		return true
	}
	if now.Before(l.nextTrialAt) {
		return false
	}
	l.trialPause = min(max(2*l.trialPause, l.timing.FirstTrialPause), l.timing.LastTrialPause)
	l.nextTrialAt = now.Add(l.trialPause)
	return true
}
