package origin

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"rookery/internal/object"
	"rookery/internal/origin/congestion"
	"rookery/internal/origin/s3client"
)

// admission is the state of a request that has passed a replica's concurrency limit and circuit breaker.
type admission struct {
	*replica
	// ctx is the request's context. If the request is a prefetch (a parallel part or read-ahead), ctx is canceled when
	// another request needs the prefetch's slot.
	ctx      context.Context
	name     string // the request's key, or a list's prefix
	class    congestion.Class
	pass     pass
	slot     slot                    // the request's slot in the bucket's limit, or in the node's Bodies
	took     atomic.Int64            // how long S3 took to respond, not counting the wait for the rate limit
	withdraw func()                  // stops other requests from reclaiming the slot
	cancel   context.CancelCauseFunc // cancels ctx; nil unless the request is a prefetch
	// stall is a timer that cancels the running prefetches if S3 stalls while this request waits. It is nil if no
	// prefetch was running when this request was sent.
	stall *time.Timer
}

// admit waits until a request may be sent to the replica, or returns an error that refuses the request. The request
// must pass the concurrency limit, and then the circuit breaker, which refuses requests while S3 is failing.
func (m *replica) admit(ctx context.Context, name string, class congestion.Class) (a *admission, err error) {
	a = &admission{replica: m, ctx: ctx, name: name, class: class, withdraw: nothing}
	if a.slot, err = m.slots.enterFor(ctx, name, class); err != nil {
		return nil, err
	}
	priority := object.PriorityOf(ctx)
	r := rulesOf(priority.Kind())
	if r.isNeverRefused && !m.anyIsHealthy() {
		a.pass = m.breaker.admitAnyway(name)
	} else if a.pass, err = m.breaker.admit(name); err != nil {
		a.slot.leave()
		return nil, err
	}
	if a.slot.ticket != nil && class < congestion.List {
		a.ctx = s3client.WithQueue(ctx, a.slot.isQueued)
	}
	if r.onlySpare {
		a.ctx, a.cancel = context.WithCancelCause(a.ctx)
		a.withdraw = a.slot.offer(priority, func() { a.cancel(object.ErrNoSpare) })
		m.spares.add(a)
	}
	if a.slot.ticket != nil && class < congestion.List && m.spares.areRunning() {
		a.stall = a.slot.onStall(func() { m.spares.cancel() })
	}
	return a, nil
}

func nothing() {}

// timed records the duration of one attempt. A hedged request has two attempts, which may call timed concurrently.
func (a *admission) timed(ctx context.Context, start time.Time, err error) {
	if a.took.Store(int64(a.now().Sub(start))); a.class < congestion.List {
		a.timeHeader(ctx, start, err)
	} else if a.lists.hasWaiters() {
		a.slots.want()
	}
}

// answered reports S3's response to the congestion controller, and returns what the controller concludes from it. If
// the bucket has other replicas, answered returns an empty Finding instead, so that no failure is excused as overload.
// Failures then open the breaker soon, and requests fail over to another replica.
func (a *admission) answered(err error) congestion.Finding {
	if found := a.slot.report(outcomeOf(a.ctx, a.class, err), time.Duration(a.took.Load())); a.isOnlyOne {
		return found
	}
	return congestion.Finding{}
}

// moveToBodies releases the request's slot in the bucket's limit, and takes a slot in the node-wide limit for response
// bodies (Bodies) instead. It does nothing if Bodies has no slot available.
func (a *admission) moveToBodies() {
	if s, ok := a.bodies.take(object.PriorityOf(a.ctx).Kind()); ok {
		a.withdraw()
		a.slot.leave()
		a.slot, a.withdraw = s, nothing
	}
}

// explain returns the error for the caller. If the request was canceled because another request needed its slot,
// explain replaces the cancellation with an error that says so.
func (a *admission) explain(err error) error {
	if errors.Is(err, context.Canceled) && errors.Is(context.Cause(a.ctx), object.ErrNoSpare) {
		return noSpare()
	}
	return err
}

// settle reports the request's result to the breaker.
func (a *admission) settle(err error) {
	switch {
	case err == nil:
		a.pardons.Store(0)
	case errors.Is(err, object.ErrSlowList):
		a.measure() // let a probe decide whether S3 has failed
		err = errNoSignal
	case rulesOf(object.PriorityOf(a.ctx).Kind()).isOptional && signalOf(a.ctx, err) >= bad:
		err = errNoSignal
	case a.isOnlyOne && isServerError(err) && a.breaker.wouldOpen(culprit(a.name, err)):
		err = a.checkByProbe(a.ctx, err)
	}
	a.breaker.settle(a.ctx, a.pass, err)
}

// end finishes a request that leaves no response body open. It reports the result to the congestion controller and the
// breaker, releases the request's slot, and returns the error for the caller.
func (a *admission) end(err error) error {
	found := a.answered(err)
	if found.IsOfLoad {
		a.settle(errNoSignal)
	} else {
		a.settle(err)
	}
	a.leave()
	if hasStopped := found.StopsSpares && a.spares.cancel(); hasStopped || found.MeetsOptional {
		return &crowdedError{err, found.RoundTrip}
	}
	return a.explain(err)
}

// leave gives the request's slot back.
func (a *admission) leave() {
	a.withdraw()
	a.slot.leave()
	if a.stall != nil {
		a.stall.Stop()
	}
	if a.cancel != nil {
		a.spares.remove(a)
		a.cancel(nil)
	}
}
