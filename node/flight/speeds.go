package flight

import (
	"slices"
	"sync"
	"time"

	"rookery/internal/object"
	"rookery/node/internal/timing"
)

// phase is a part of a request that is timed by itself.
type phase uint8

const (
	headerPhase phase = iota // the wait for the header
	bodyPhase                // the wait for a chunk of the body
	phases
)

const (
	// farBehind is how many times the usual time a request may take.
	farBehind = 8
	// The usual time is the median of the last keptSamples, from knownSamples on.
	keptSamples, knownSamples = 31, 4
)

// speeds knows how long a bucket's S3 usually takes, and decides whether a request that is far behind is replaced. The
// zero value is ready. Safe for concurrent use.
type speeds struct {
	mu      sync.Mutex
	byPhase [phases]struct {
		samples [keptSamples]time.Duration // a ring
		count   int
		median  time.Duration
		good    time.Time // of the last sample that was not far behind
	}
	nextTrial  time.Time
	trialPause time.Duration // after the last trial; 0 if that was faster
}

// allowed returns how long a phase may take without falling behind, and whether its usual time is known.
func (s *speeds) allowed(p phase) (d time.Duration, isKnown bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if own := &s.byPhase[p]; own.count >= knownSamples {
		return farBehind * max(own.median, timing.LeastTime), true
	}
	return farBehind * timing.AssumedTime, false
}

// add records how long a phase took. A slow sample does not count while the usual time is unknown, or one bad
// connection would define it. isReplacement says that the request has replaced a slow one.
func (s *speeds) add(p phase, took time.Duration, isReplacement bool) {
	allowed, isKnown := s.allowed(p)
	s.mu.Lock()
	defer s.mu.Unlock()
	own := &s.byPhase[p]
	if took <= allowed {
		if own.good = time.Now(); isReplacement {
			s.nextTrial, s.trialPause = time.Time{}, 0
		}
	} else if !isKnown {
		return
	}
	own.samples[own.count%keptSamples] = took
	if own.count++; own.count <= keptSamples || own.count%4 == 0 {
		all := own.samples
		sorted := all[:min(own.count, keptSamples)]
		slices.Sort(sorted)
		own.median = sorted[len(sorted)/2]
	}
}

// mayReplace reports whether to replace a request that is behind by lag. It is replaced if another one was fast
// meanwhile. Otherwise all may be slow, and it is replaced only as a trial.
func (s *speeds) mayReplace(p phase, lag time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if now.Sub(s.byPhase[p].good) < lag/2 {
		return true
	}
	if now.Before(s.nextTrial) {
		return false
	}
	s.trialPause = min(max(2*s.trialPause, timing.FirstTrialPause), timing.LastTrialPause)
	s.nextTrial = now.Add(s.trialPause)
	return true
}

// perChunk returns the time for a chunk at the speed of so many bytes in d.
func perChunk(d time.Duration, bytes int64) time.Duration {
	return time.Duration(float64(d) * object.ChunkBytes / float64(bytes))
}
