package retry

import (
	"time"

	"rookery/internal/object"
)

// smallBodyBytes is the most that a range of 1 MiB has once it is rounded to blocks.
const smallBodyBytes = object.ChunkBytes + object.BlockBytes

// early is the state of the two rules that hedge without the usual margin: a client has sent its request again, or a
// small body pauses in a bucket that has s3.hedge. Watch.mu guards it.
type early struct {
	// smallAllowed is how long the whole body may take. It is 0 unless the phase is a body of at most smallBodyBytes.
	smallAllowed time.Duration
	waited       time.Duration // the total time of the body's finished reads
	isRepeated   bool          // true if a further request for the same bytes has arrived after half the allowed time
	hedger       object.Hedger // set for a small body if the bucket has s3.hedge
	allowedPause time.Duration // how long a body with a hedger may pause
}

// Expect tells the watch how many bytes the body in progress has. hedger may be nil.
func (w *Watch) Expect(bytes int64, hedger object.Hedger) {
	if bytes > smallBodyBytes {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	usual, _ := w.retries.speeds.allowed(smallBodyPhase)
	w.early.smallAllowed = max(usual, w.allowed*time.Duration(bytes)/object.ChunkBytes)
	if hedger != nil {
		w.early.hedger, w.early.allowedPause = hedger, max(hedger.Delay(), w.retries.timing.LeastTime)
		w.rearm()
	}
}

// CountSmallBody records how long a small body has taken that was complete before a Watch would have timed it.
func (r *Retries) CountSmallBody(took time.Duration) { r.speeds.add(smallBodyPhase, took, false) }

// Join is like Arrive. isRepeat is true if the new reader wants the same bytes as an earlier one. If such a reader
// comes late, it is probably a client's own second request, which would have used another connection straight at S3.
func (w *Watch) Join(isRepeat bool) {
	w.mu.Lock()
	if _, took, allowed := w.progress(); isRepeat && w.stop != nil && allowed > 0 && took >= allowed/2 {
		w.early.isRepeated = true
		w.rearm()
	}
	w.mu.Unlock()
	w.Arrive()
}

// progress returns the phase by which the early rules judge the request, how long it has waited for S3, and how long it
// may take. allowed is 0 for a large body, which these rules leave alone. The caller holds mu.
func (w *Watch) progress() (p phase, took, allowed time.Duration) {
	if w.phase == headerPhase {
		return headerPhase, w.pause(), w.allowed
	}
	return smallBodyPhase, w.early.waited + w.pause(), w.early.smallAllowed
}

// pause returns how long the present wait for S3 has lasted. The caller holds mu.
func (w *Watch) pause() time.Duration {
	if w.since.IsZero() {
		return 0
	}
	return time.Since(w.since)
}

// reserveEarly reports whether the request is to be hedged now, and if so, pays for the hedge. The caller holds mu.
func (w *Watch) reserveEarly() bool {
	if w.hedges > 0 || w.since.IsZero() {
		return false
	}
	p, took, allowed := w.progress()
	if w.early.isRepeated && took >= allowed && w.retries.policy.MaxAttempts > 1 && w.retries.reserveHedge(p, took) {
		return true
	}
	return w.early.hedger != nil && w.pause() >= w.early.allowedPause && w.early.hedger.Reserve()
}

// untilLook returns when the request should be checked next. The caller holds mu.
func (w *Watch) untilLook() time.Duration {
	next := w.retries.timing.WatchEvery
	if _, took, allowed := w.progress(); w.early.isRepeated && took < allowed {
		next = min(next, allowed-took)
	}
	if w.early.hedger != nil && w.hedges == 0 {
		next = min(next, w.early.allowedPause-w.pause()%w.early.allowedPause)
	}
	return next
}

// rearm sets the timer anew, because the request may be due sooner. The caller holds mu.
func (w *Watch) rearm() {
	w.isArmed = false
	w.arm()
}
