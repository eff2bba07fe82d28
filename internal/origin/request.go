package origin

import (
	"context"
	"errors"
	"time"

	"rookery/internal/object"
	"rookery/internal/origin/congestion"
	"rookery/internal/origin/s3client"
)

// request is the state of one request to a replica. A read calls admit, begin, the replica's client, recordResult,
// and finally end or openBody.
type request struct {
	*replica
	s3client.Call
	ctx   context.Context
	name  string // the request's key, or a list's prefix
	class congestion.Class

	pass       pass
	slot       slot   // the request's slot in the bucket's limit, or in the node's Bodies
	withdraw   func() // stops other requests from reclaiming the slot; nil if they cannot
	isPrefetch bool   // the request is among the replica's spares
	ticket     congestion.Ticket
	cancelOwn  context.CancelCauseFunc // nil unless the request has derived ctx itself; see makeCancelable

	watchesClients bool        // the request is registered with its Wait
	abandonTimer   *time.Timer // takes the request out of replica.abandoned; nil unless it is counted there
}

// admit waits until the request may be sent, or returns an error that refuses it. The request must pass the concurrency
// limit, the circuit breaker and the rate limit.
func (r *request) admit() error {
	if err := r.takeSlot(); err != nil {
		r.leave()
		return r.explain(err)
	}
	rules := rulesOf(r.Priority.Kind())
	if err := r.passBreaker(rules); err != nil {
		r.leave()
		return err
	}
	if rules.onlySpare {
		r.makeCancelable()
		r.withdraw, r.isPrefetch = r.slot.offer(r.Priority, func() { r.cancel(object.ErrNoSpare) }), true
		r.spares.add(r)
	}
	if err := r.rateLimit.wait(r.ctx, r.Attempt); err != nil {
		return r.end(err)
	}
	return nil
}

func (r *request) takeSlot() (err error) {
	r.watchClients()
	r.slot, err = r.slots.enter(r.ctx, r.Attempt)
	if r.isShielded { // many stores keep working on a closed request, so it must keep its slot
		r.ignoreClients()
	}
	if err == nil && r.isAbandoned() {
		return context.Canceled
	}
	return err
}

func (r *request) passBreaker(rules rules) (err error) {
	// A breaker opens early and closes late if other replicas are healthy, which is of no use to a request that they
	// must not answer.
	needsThisReplica := r.HasNoFailover && !r.failsProbes.Load()
	if needsThisReplica || rules.isNeverRefused && !r.anyIsHealthy() {
		r.pass = r.breaker.admitAnyway(r.name)
		return nil
	}
	r.pass, err = r.breaker.admit(r.name)
	return err
}

// begin records that the request goes to S3 now.
func (r *request) begin() {
	r.traffic.Begin(&r.ticket, r.class)
	if r.class != congestion.List && r.Failover == nil {
		r.Queue = &r.ticket
	}
	if r.class >= congestion.List { // the duration of a list or a write depends on its size
		return
	}
	if r.spares.areRunning() {
		r.ticket.WatchForStall()
	}
	r.hedge.Cover(r.Attempt)
}

// recordResult records what the result of the client's call shows about the speed of S3 and the load on it.
func (r *request) recordResult(err error) {
	signal, now := signalOf(r.ctx, err), r.now()
	response := r.ticket.End(outcomeOf(r.class, signal, err))
	if r.class < congestion.List && signal == good {
		r.recordHeaderLatency(response.Took, now)
	}
	r.observe(r.Attempt, r.name, response, now)
	if response.Outcome == congestion.Throttled {
		r.obeyRetryAfter(r.Priority, err)
	}
	r.ignoreClients()
}

// openBody wraps a response body of the given length, which ends the request when it is closed. A long body exchanges
// the request's slot in the bucket's limit for one in the node-wide limit for bodies, if that has one available.
func (r *request) openBody(fetched *object.Fetched) *body {
	b := &body{ReadCloser: fetched.Body, request: r}
	if r.isTimed {
		b.ReadCloser = &timed{ReadCloser: fetched.Body, m: r.replica}
	}
	r.slot.leaveWindow()
	if fetched.Length <= trialBytes {
		return b
	}
	if s, ok := r.bodies.take(r.Priority.Kind()); ok {
		r.leaveSlot()
		r.slot = s
	}
	return b
}

// makeCancelable prepares for cancel. A request derives a context only if it has no object.Sender that can cancel it.
func (r *request) makeCancelable() {
	if r.Sender == nil && r.cancelOwn == nil {
		r.ctx, r.cancelOwn = context.WithCancelCause(r.ctx)
	}
}

// cancel ends the request's context. The cause is object.ErrNoSpare or object.ErrAbandoned.
func (r *request) cancel(cause error) {
	if r.Sender != nil {
		r.Sender.Cancel(cause)
		return
	}
	r.cancelOwn(cause)
}

// explain returns the error for the caller. If the request was canceled because another request needed its slot, or
// because its clients had left, explain replaces the cancellation with an error that says so.
func (r *request) explain(err error) error {
	if err == nil || r.ctx.Err() == nil {
		return err
	}
	switch cause := context.Cause(r.ctx); {
	case !errors.Is(err, context.Canceled) && !errors.Is(err, cause):
		return err
	case errors.Is(cause, object.ErrNoSpare):
		return noSpare()
	case errors.Is(cause, object.ErrAbandoned):
		return refuse(object.ErrAbandoned, "ServiceUnavailable", "The request's clients have left.", time.Second)
	}
	return err
}

// settle reports the request's result to the breaker.
func (r *request) settle(err error) {
	switch {
	case err == nil:
		r.pardons.Store(0)
	case isNotFound(err):
	case errors.Is(err, object.ErrSlowList):
		r.measure() // let a probe decide whether S3 has failed
		err = errNoSignal
	case rulesOf(r.Priority.Kind()).isOptional && signalOf(r.ctx, err) >= bad:
		err = errNoSignal
	case r.isThrottledAlone(err):
		err = errNoSignal
	case r.isOnlyOne && isServerError(err) && r.breaker.wouldOpen(culprit(r.name, err)):
		err = r.checkByProbe(r.ctx, err)
	}
	r.breaker.settle(r.ctx, r.pass, err, r.Failover != nil)
}

// end finishes a request that leaves no response body open. It reports the result to the breaker, releases the
// request's slot, and returns the error for the caller.
func (r *request) end(err error) error {
	r.ignoreClients()
	r.settle(err)
	defer r.leave()
	return r.explain(err)
}

// leave releases all that the request holds.
func (r *request) leave() {
	r.ignoreClients()
	r.leaveSlot()
	if r.isPrefetch {
		r.spares.remove(r)
	}
	if r.cancelOwn != nil {
		r.cancelOwn(nil)
	}
}

func (r *request) leaveSlot() {
	if r.withdraw != nil {
		r.withdraw()
		r.withdraw = nil
	}
	r.slot.leave()
}
