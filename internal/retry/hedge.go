package retry

import "time"

// This file has the rules by which a Watch hedges. The table in the package's documentation lists them.

// Join notifies the watch that a new reader has arrived, which makes it hedge a slow request sooner. isRepeat is true
// if the new reader wants the same bytes as an earlier one. If such a reader comes late, it is probably a client's own
// second request, which would have used another connection straight at S3.
func (w *Watch) Join(isRepeat bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.request == nil {
		return
	}
	if _, took, allowed := w.progress(); isRepeat && allowed > 0 && took >= allowed/2 {
		w.isRepeated = true
		w.schedule(w.nextCheck())
	}
	w.check(true)
}

// check cancels the request if its body has stalled, and starts a hedge if a rule calls for one. The caller holds mu.
func (w *Watch) check(isArrival bool) {
	isBody := w.phase == bodyPhase
	isIrreplaceable := isBody && w.isOnlyGet
	if !isIrreplaceable && w.hasStalled() {
		w.request.Cancel(nil)
	}
	if isBody && w.body == nil {
		return
	}
	if w.reserveIfOverdue(isArrival) || w.reserveIfRepeated() || w.reserveEarly() {
		w.hedge()
	}
}

// hedge sends the request again, or requests the rest of its body. The caller holds mu.
func (w *Watch) hedge() {
	w.hedges, w.hasNewReader = w.hedges+1, false
	call, ok := w.request.call, true
	if w.body != nil {
		call, ok = w.body.BeginHedge()
	}
	if !ok {
		return
	}
	if w.race == nil {
		w.race = &race{slow: w.request, body: w.body}
	}
	w.race.start(w.ctx, call)
}

// reserveIfOverdue reports whether the request is far slower than usual, and the retry budget has paid for a hedge. The
// caller holds mu.
func (w *Watch) reserveIfOverdue(isArrival bool) bool {
	if !w.isKnown && w.phase == headerPhase { // look again: concurrent requests may have measured the usual time
		w.allowed, w.isKnown = w.retries.latencies.allowed(headerPhase)
	}
	lag, doublings := w.lagNow(), min(w.hedges, 8)
	w.hasNewReader = (w.hasNewReader || isArrival) && lag >= w.retries.timing.AskedLag<<doublings
	isDue := w.hasNewReader || w.isKnown && lag >= w.retries.timing.UnaskedLag<<doublings
	isAllowed := w.isOnlyGet || w.retries.policy.MaxAttempts > 1
	return isDue && isAllowed && !w.isUnshared && w.retries.reserveHedge(w.phase, lag)
}

// lagNow returns by how much the request has exceeded its allowed time so far. The caller holds mu.
func (w *Watch) lagNow() time.Duration {
	if w.phase == headerPhase && w.isKnown && !w.since.IsZero() {
		return w.pause() - w.allowed
	}
	return w.lag + w.pause()
}

// reserveIfRepeated reports whether a client has repeated the overdue request, and the retry budget has paid for a
// hedge. The rule applies only to a fetch's first hedge. The caller holds mu.
func (w *Watch) reserveIfRepeated() bool {
	if w.hedges > 0 || w.since.IsZero() || !w.isRepeated {
		return false
	}
	p, took, allowed := w.progress()
	return took >= allowed && w.retries.policy.MaxAttempts > 1 && w.retries.reserveHedge(p, took)
}

// progress returns the phase by which a repeated request is judged, how long it has waited for S3, and how long it may
// take. allowed is 0 for a large body, which that rule leaves alone. The caller holds mu.
func (w *Watch) progress() (p phase, took, allowed time.Duration) {
	if w.phase == headerPhase {
		return headerPhase, w.pause(), w.allowed
	}
	return smallBodyPhase, w.bodyWaited + w.pause(), w.smallAllowed
}

// earlyHedge is the state of s3.hedge for one header or small body.
type earlyHedge struct {
	credit         *Credit       // nil if s3.hedge does not apply
	after          time.Duration // how long a wait for S3 may last before the hedge is due
	wasDue, isSent bool
}

// count adds the outcome to the metrics of s3.hedge. hasWon is true if a hedge has replaced the request.
func (e *earlyHedge) count(hasWon bool) {
	switch {
	case e.isSent && hasWon:
		e.credit.Won.Inc()
	case e.isSent:
		e.credit.Lost.Inc()
	case e.wasDue:
		e.credit.Withheld.Inc()
	}
}

// scheduleHeaderHedge starts the delay after which s3.hedge sends a second request for a late header.
func (w *Watch) scheduleHeaderHedge(c *Credit) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.request != nil && w.race == nil {
		w.scheduleEarlyHedge(c, 0)
	}
}

// scheduleEarlyHedge applies s3.hedge to the phase, but lets a wait last for at least the given time. A body may pause
// for as long as a header may take, because a hedge would have its header by then. The caller holds mu.
func (w *Watch) scheduleEarlyHedge(c *Credit, least time.Duration) {
	if delay, isKnown := w.retries.latencies.quantile(c.Policy.Quantile); isKnown {
		w.early = earlyHedge{credit: c, after: w.pause() + max(delay, least)}
		w.schedule(time.Now().Add(min(max(delay, least), w.retries.timing.WatchEvery)))
	}
}

// reserveEarly reports whether to send the early hedge that the setting s3.hedge enables. If the wait has lasted long
// enough, it tries to take one hedge from the replica's credit. It returns false if this header or body has already
// been hedged. The caller holds mu.
func (w *Watch) reserveEarly() bool {
	e := &w.early
	if e.credit == nil || w.race != nil || w.since.IsZero() || w.pause() < e.after {
		return false
	}
	e.wasDue, e.isSent = true, e.credit.spend()
	return e.isSent
}

// nextCheck returns when the request should be checked next. The caller holds mu.
func (w *Watch) nextCheck() time.Time {
	next := w.retries.timing.WatchEvery
	if _, took, allowed := w.progress(); w.isRepeated && took < allowed {
		next = min(next, allowed-took)
	}
	if w.early.credit != nil && w.race == nil {
		untilDue := w.early.after - w.pause()
		if untilDue <= 0 { // the hedge is due but was not sent; the replica may have credit for it later
			untilDue = max(w.early.after, w.retries.timing.LeastTime)
		}
		next = min(next, untilDue)
	}
	return time.Now().Add(next)
}
