package retry

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"rookery/internal/object"
)

// Watch times the requests of a shared fetch, and hedges one that is far slower than usual. Otherwise a client that
// retries would join the same fetch, and so wait on the same bad connection. Watch counts only the time spent waiting
// for S3, and not pauses or waits for this node's own limits. It also cancels the request of a body that has made no
// progress for Policy.StallLimit. The zero value is ready to use. Safe for concurrent use.
type Watch struct {
	Priority  object.Priority // of the watched requests
	Wait      object.Wait     // shared by the watched requests
	isOnlyGet bool            // see SetOnlyGet

	mu      sync.Mutex
	retries *Retries
	timer   *time.Timer
	isArmed bool  // true while the timer is set to call the method look
	hedges  int   // how many hedges were started
	stall   Stall // how long the body has waited for S3 and for retries without progress

	// The following fields describe the phase in progress, which is the wait for the header or for the body.

	stop func() // cancels the request; nil between phases
	// hedge starts a hedge, and does not block. If it is nil, the request's duration is not recorded in speeds either.
	hedge   func()
	phase   phase
	allowed time.Duration // how long the phase may take before the request is overdue; see speeds.allowed
	isKnown bool
	since   time.Time     // when the present wait began; zero if there is none
	lag     time.Duration // how far the request was overdue when the present wait began
	isAsked bool          // true if a new reader has arrived while the request was overdue
	waited  time.Duration // the waiting time since the last sample of the body's speed was recorded
	bytes   int64         // the bytes received since that sample was recorded
	early   early
}

// SetOnlyGet says, before the first request, whether the body cannot be resumed. The current readers then stay with a
// slow request, and only new readers get a new fetch. That is their first attempt, so it is allowed without retries.
func (w *Watch) SetOnlyGet(is bool) { w.isOnlyGet = is }

// BeginBody starts to time a body. stop cancels its request, and hedge starts a hedge. Both are called with w locked.
func (w *Watch) BeginBody(r *Retries, stop, hedge func()) { w.begin(r, bodyPhase, stop, hedge) }

func (w *Watch) begin(r *Retries, p phase, stop, hedge func()) {
	allowed, isKnown := r.speeds.allowed(p)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.retries, w.stop, w.hedge, w.phase, w.allowed, w.isKnown = r, stop, hedge, p, allowed, isKnown
	w.since, w.lag, w.isAsked, w.waited, w.bytes, w.early = time.Time{}, 0, false, 0, 0, early{}
	if p == headerPhase {
		w.since = time.Now()
	}
	if w.isArmed = true; w.timer == nil {
		w.timer = time.AfterFunc(r.timing.AskedLag, func() { w.look(false) })
	} else {
		w.timer.Reset(r.timing.AskedLag)
	}
}

// End stops timing the current phase. If S3 has answered, its duration is a sample of the bucket's usual speed.
func (w *Watch) End(isAnswered bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stop == nil {
		return
	}
	w.timer.Stop()
	w.stall.waited += w.pause()
	if isAnswered = isAnswered && w.hedge != nil; isAnswered && w.early.smallAllowed > 0 {
		w.retries.speeds.add(smallBodyPhase, w.early.waited, w.hedges > 0)
	}
	switch w.stop, w.hedge = nil, nil; {
	case isAnswered && w.phase == headerPhase && !w.since.IsZero():
		w.retries.speeds.add(headerPhase, time.Since(w.since), w.hedges > 0)
	case isAnswered && w.bytes >= object.BlockBytes:
		w.retries.speeds.add(bodyPhase, perChunk(w.waited, w.bytes), w.hedges > 0)
	}
}

// queued stops the clock of the header phase while the request waits in a local queue, and then restarts it from zero.
func (w *Watch) queued(waits bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stop != nil && w.phase == headerPhase {
		if w.since = time.Now(); waits {
			w.since = time.Time{}
		}
		w.arm()
	}
}

// arm starts the timer again if it has stopped during a pause. The caller holds mu.
func (w *Watch) arm() {
	if w.stop != nil && !w.isArmed {
		w.isArmed = true
		w.timer.Reset(w.untilLook())
	}
}

// Reading starts to time one read of a body.
func (w *Watch) Reading() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.since = time.Now()
	w.arm()
}

// Received ends what Reading has begun. n bytes have arrived.
func (w *Watch) Received(n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	took := time.Since(w.since)
	if w.since = (time.Time{}); w.stop == nil {
		return
	}
	if w.countRead(n, took); w.hedge == nil {
		return
	}
	w.early.waited += took
	w.lag = max(0, w.lag+took-w.allowed*time.Duration(n)/object.ChunkBytes)
	if w.waited, w.bytes = w.waited+took, w.bytes+int64(n); w.bytes >= object.ChunkBytes {
		w.retries.speeds.add(bodyPhase, perChunk(w.waited, w.bytes), w.hedges > 0)
		w.allowed, w.isKnown = w.retries.speeds.allowed(bodyPhase)
		w.waited, w.bytes = 0, 0
	}
}

// Arrive notifies the watch that a new reader has arrived, which makes the watch hedge a slow request sooner.
func (w *Watch) Arrive() { w.look(true) }

// look cancels the request if its body has stalled, and starts a hedge if one is due and allowed.
func (w *Watch) look(isArrival bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stop == nil {
		return
	}
	if !isArrival {
		if w.isArmed = false; !w.since.IsZero() { // restart the timer, unless the request is paused or queued
			w.arm()
		}
	}
	if w.hasStalled() {
		w.stop()
	}
	if w.hedge != nil {
		w.hedgeIfDue(isArrival)
	}
}

// hedgeIfDue starts a hedge if the request is overdue by enough, or a rule in early.go applies. The caller holds mu.
func (w *Watch) hedgeIfDue(isArrival bool) {
	if !w.isKnown && w.phase == headerPhase { // look again: concurrent requests may have measured the usual time
		w.allowed, w.isKnown = w.retries.speeds.allowed(headerPhase)
	}
	lag, patience := w.lagNow(), min(w.hedges, 8)
	w.isAsked = (w.isAsked || isArrival) && lag >= w.retries.timing.AskedLag<<patience
	isDue := w.isAsked || w.isKnown && lag >= w.retries.timing.UnaskedLag<<patience
	isAllowed := w.isOnlyGet || w.retries.policy.MaxAttempts > 1
	if isDue && isAllowed && w.retries.reserveHedge(w.phase, lag) || w.reserveEarly() {
		w.hedges, w.isAsked = w.hedges+1, false
		w.hedge()
	}
}

// lagNow returns by how much the request has exceeded its allowed time so far. The caller holds mu.
func (w *Watch) lagNow() time.Duration {
	if w.phase == headerPhase && w.isKnown && !w.since.IsZero() {
		return w.pause() - w.allowed
	}
	return w.lag + w.pause()
}

// phase is a part of a request that is timed separately.
type phase uint8

const (
	headerPhase phase = iota // the wait for the header
	bodyPhase                // the wait for a chunk of the body
	// smallBodyPhase is the wait for all of a body of at most smallBodyBytes, which is timed as a bodyPhase too.
	smallBodyPhase
	phases
)

// A request is overdue when it takes more than farBehind times the bucket's usual time. That is the median of the last
// keptSamples durations, and is known once knownSamples durations have been measured.
const farBehind, keptSamples, knownSamples = 8, 31, 4

// speeds tracks how long a bucket's S3 usually takes, and whether a hedge may be faster. Safe for concurrent use.
type speeds struct {
	timing *Timing

	mu      sync.Mutex
	byPhase [phases]struct {
		samples [keptSamples]time.Duration // the most recent durations, in a ring buffer
		count   int
		median  time.Duration
		good    time.Time // when a request last completed the phase within the allowed time
	}
	nextTrial time.Time
	// trialPause is the pause between trials (see mayHedge). It is reset to 0 when a hedge was fast.
	trialPause time.Duration
}

// allowed returns how long a phase may take before the request is overdue, and whether its usual time is known.
func (s *speeds) allowed(p phase) (d time.Duration, isKnown bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if own := &s.byPhase[p]; own.count >= knownSamples {
		return farBehind * max(own.median, s.timing.LeastTime), true
	}
	return farBehind * s.timing.AssumedTime, false
}

// UsualTime returns how long the bucket's S3 usually takes to begin a response.
func (r *Retries) UsualTime() time.Duration {
	s := &r.speeds
	s.mu.Lock()
	defer s.mu.Unlock()
	return cmp.Or(s.byPhase[headerPhase].median, s.timing.AssumedTime)
}

// add records how long a phase took. A slow sample is ignored while the usual time is unknown, so that one bad
// connection cannot define the usual time. isHedge is true for a hedge.
func (s *speeds) add(p phase, took time.Duration, isHedge bool) {
	allowed, isKnown := s.allowed(p)
	s.mu.Lock()
	defer s.mu.Unlock()
	own := &s.byPhase[p]
	if took <= allowed {
		if own.good = time.Now(); isHedge {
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

// mayHedge reports whether to hedge a request that is overdue by lag. It returns true if another request was fast
// within the last lag/2. Otherwise S3 may be slow for all requests, so it allows only an occasional hedge, as a trial.
func (s *speeds) mayHedge(p phase, lag time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if now.Sub(s.byPhase[p].good) < lag/2 {
		return true
	}
	if now.Before(s.nextTrial) {
		return false
	}
	s.trialPause = min(max(2*s.trialPause, s.timing.FirstTrialPause), s.timing.LastTrialPause)
	s.nextTrial = now.Add(s.trialPause)
	return true
}

// perChunk returns how long one chunk takes to arrive, if the given number of bytes took the time d.
func perChunk(d time.Duration, bytes int64) time.Duration {
	return time.Duration(float64(d) * object.ChunkBytes / float64(bytes))
}
