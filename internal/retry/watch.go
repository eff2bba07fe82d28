package retry

import (
	"context"
	"sync"
	"time"

	"rookery/internal/object"
)

// smallBodyBytes is the largest body that counts as small: a range of 1 MiB, plus one block for rounding to blocks.
const smallBodyBytes = object.ChunkBytes + object.BlockBytes

// Watch times the requests of a shared fetch, one at a time, and hedges a slow one by the rules in hedge.go. Otherwise
// a client that retries would join the same fetch, and so wait on the same bad connection. Watch counts only the time
// spent waiting for S3, and not pauses or waits for this node's own limits. It also cancels the request of a body that
// has made no progress for Policy.StallLimit. The zero value is ready to use. Safe for concurrent use.
type Watch struct {
	Priority   object.Priority // of the watched requests
	Wait       object.Wait     // shared by the watched requests
	isOnlyGet  bool            // see SetOnlyGet
	isUnshared bool            // the request serves a single reader, so only s3.hedge applies

	mu      sync.Mutex
	retries *Retries
	hedges  int   // how many hedges were started
	stall   Stall // how long the body has waited for S3 and for retries without progress
	watched
}

// watched is the state of the phase in progress, which is the wait for a header or for a body.
type watched struct {
	request     *Request        // nil between phases
	ctx         context.Context // the parent context of hedges
	body        Body            // nil for a header, and for a body that is only checked for a stall
	phase       phase
	isScheduled bool  // true while the watchdog has a check of the request pending
	race        *race // nil until the first hedge

	allowed time.Duration // how long the phase may take before the request is overdue; see latencies.allowed
	isKnown bool          // true if allowed is based on measurements
	since   time.Time     // when the present wait began; zero if there is none
	lag     time.Duration // how far the request was overdue when the present wait began
	waited  time.Duration // the waiting time since the last sample of the body's speed was recorded
	bytes   int64         // the bytes received since that sample was recorded

	smallAllowed time.Duration // how long the whole body may take; 0 unless it has at most smallBodyBytes
	bodyWaited   time.Duration // the total time of the body's finished reads

	hasNewReader bool // true if a new reader has arrived while the request was overdue
	isRepeated   bool // true if the same bytes were requested again after half the allowed time
	early        earlyHedge
}

// Body is the reader of a response body that a Watch may hedge.
type Body interface {
	// BeginHedge returns the GET for the rest of the body. ok is false if there can be none. The Watch is locked during
	// the call.
	BeginHedge() (call Call, ok bool)
	// EndHedge gets the result of such a GET, and reports whether the response can replace the body.
	EndHedge(fetch object.Fetch, response *object.Fetched, err error) bool
}

// SetOnlyGet says, before the first request, whether the body cannot be resumed. The current readers then stay with a
// slow request, and only new readers get a new fetch. That is their first attempt, so it is allowed without retries.
func (w *Watch) SetOnlyGet(is bool) { w.isOnlyGet = is }

// begin starts a phase, and returns the present time. The caller holds mu.
func (w *Watch) begin(ctx context.Context, q *Request, p phase) time.Time {
	now := time.Now()
	w.retries, w.watched = q.retries, watched{request: q, ctx: ctx, phase: p}
	w.allowed, w.isKnown = w.retries.latencies.allowed(p)
	q.watch.Store(w)
	w.schedule(now.Add(w.retries.timing.AskedLag))
	return now
}

// end stops the checks of the phase in progress, and returns its last state. The caller holds mu.
func (w *Watch) end() watched {
	w.stall.waited += w.pause()
	ended := w.watched
	w.watched = watched{}
	return ended
}

// beginHeader starts to time the wait for the response to q.
func (w *Watch) beginHeader(ctx context.Context, q *Request) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.since = w.begin(ctx, q, headerPhase)
}

// endHeader is called when q has its result. It records the latency, and returns the hedge that replaces q, or nil.
func (w *Watch) endHeader(q *Request) *Request {
	w.mu.Lock()
	ended, isHedged := w.end(), w.hedges > 0
	w.mu.Unlock()
	isCanceled, isAnswered := q.IsCanceled(), isFinal(q.err)
	if ended.early.isSent && !isAnswered && !isCanceled {
		ended.race.running.Wait() // this hedge began only just after q, so it will respond sooner than a retry
	}
	winner, now := ended.race.end(), time.Now()
	ended.early.count(winner != nil)
	switch {
	case winner != nil && !ended.early.isSent:
		q.retries.latencies.add(headerPhase, ended.race.winnerTook, now, true)
	case ended.since.IsZero(): // q has not left this node's queue
	case winner != nil, isAnswered && !isCanceled:
		// After an early hedge the whole wait counts. The quantile would otherwise sink with each hedge that wins.
		q.retries.latencies.add(headerPhase, now.Sub(ended.since), now, isHedged)
	}
	return winner
}

// queued stops the clock of the header phase while the request waits in a local queue, and then restarts it from zero.
func (w *Watch) queued(waits bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.request == nil || w.phase != headerPhase {
		return
	}
	if w.since = time.Now(); waits {
		w.since = time.Time{}
	}
	w.keepChecking()
}

// BeginBody starts to time the body of q, which has the given length. Hedges are sent with ctx. If b is nil, the Watch
// neither hedges the body nor records its speed, and only cancels q if the body stalls.
func (w *Watch) BeginBody(ctx context.Context, q *Request, b Body, length int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.begin(ctx, q, bodyPhase)
	w.body = b
	if b == nil || w.isOnlyGet || length > smallBodyBytes {
		return
	}
	small, _ := w.retries.latencies.allowed(smallBodyPhase)
	w.smallAllowed = max(small, w.allowed*time.Duration(length)/object.ChunkBytes)
	if c := q.credit.Load(); c != nil {
		w.scheduleEarlyHedge(c, w.retries.timing.LeastTime)
	}
}

// EndBody stops timing the body. If the body is complete, its duration is a sample of the bucket's usual speed. EndBody
// returns the hedge that has replaced the body, or nil. The caller closes that hedge.
func (w *Watch) EndBody(isComplete bool) *Request {
	w.mu.Lock()
	if isComplete && w.smallAllowed > 0 {
		w.retries.latencies.add(smallBodyPhase, w.bodyWaited, time.Now(), w.hedges > 0)
	}
	if isComplete && w.bytes >= object.BlockBytes {
		w.recordSpeed()
	}
	ended := w.end()
	w.mu.Unlock()
	winner := ended.race.end()
	ended.early.count(winner != nil)
	return winner
}

// Reading starts to time one read of a body.
func (w *Watch) Reading() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.since = time.Now()
	w.keepChecking()
}

// Received ends what Reading has begun. n bytes have arrived.
func (w *Watch) Received(n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	took := w.pause()
	if w.since = (time.Time{}); w.request == nil {
		return
	}
	if w.countRead(n, took); w.body == nil {
		return
	}
	w.bodyWaited += took
	w.lag = max(0, w.lag+took-w.allowed*time.Duration(n)/object.ChunkBytes)
	if w.waited, w.bytes = w.waited+took, w.bytes+int64(n); w.bytes >= object.ChunkBytes {
		w.recordSpeed()
		w.allowed, w.isKnown = w.retries.latencies.allowed(bodyPhase)
	}
}

// recordSpeed records how long a chunk takes at the speed of the bytes since the last call. The caller holds mu.
func (w *Watch) recordSpeed() {
	perChunk := time.Duration(float64(w.waited) * object.ChunkBytes / float64(w.bytes))
	w.retries.latencies.add(bodyPhase, perChunk, time.Now(), w.hedges > 0)
	w.waited, w.bytes = 0, 0
}

// pause returns how long the present wait for S3 has lasted. The caller holds mu.
func (w *Watch) pause() time.Duration {
	if w.since.IsZero() {
		return 0
	}
	return time.Since(w.since)
}

// schedule makes the watchdog check the request at the given time. The caller holds mu.
func (w *Watch) schedule(at time.Time) {
	w.isScheduled = true
	w.retries.watchdog.schedule(w.request, at)
}

// keepChecking schedules the next check, unless one is pending. The caller holds mu.
func (w *Watch) keepChecking() {
	if w.request != nil && !w.isScheduled {
		w.schedule(w.nextCheck())
	}
}

// checkOnSchedule is called by the watchdog. It schedules the next check, unless the request is paused or queued.
func (w *Watch) checkOnSchedule(q *Request) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.request != q {
		return
	}
	if w.isScheduled = false; !w.since.IsZero() {
		w.keepChecking()
	}
	w.check(false)
}
