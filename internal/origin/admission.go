package origin

import (
	"context"
	"errors"
	"time"

	"rookery/internal/object"
	"rookery/internal/origin/s3client"
)

// admission is the state of a request that has passed a replica's concurrency limit and circuit breaker.
type admission struct {
	*replica
	s3client.Call
	// ctx is the request's context. If the request is a prefetch (a parallel part or read-ahead), ctx is canceled when
	// another request needs the prefetch's slot.
	ctx      context.Context
	name     string // the request's key, or a list's prefix
	pass     pass
	slot     slot                    // the request's slot in the bucket's limit, or in the node's Bodies
	withdraw func()                  // stops other requests from reclaiming the slot
	cancel   context.CancelCauseFunc // cancels ctx; nil unless the request is a prefetch
	clients  *abandonable            // nil if the request goes on without clients
}

// admit waits until a request may be sent to the replica, or returns an error that refuses the request. The request
// must pass the concurrency limit, and then the circuit breaker, which refuses requests while S3 is failing.
func (m *replica) admit(ctx context.Context, name string, call s3client.Call) (a *admission, err error) {
	a = &admission{replica: m, Call: call, ctx: ctx, name: name, withdraw: nothing}
	a.watchClients()
	a.slot, err = m.slots.enter(a.ctx, a.Attempt)
	if m.isShielded { // many stores keep working on a closed request, so it must keep its slot
		a.keepRunning()
	}
	if err == nil && a.isAbandoned() {
		err = context.Canceled
	}
	if err != nil {
		a.leave()
		return nil, a.explain(err)
	}
	r := rulesOf(a.Priority.Kind())
	if r.isNeverRefused && !m.anyIsHealthy() {
		a.pass = m.breaker.admitAnyway(name)
	} else if a.pass, err = m.breaker.admit(name); err != nil {
		a.leave()
		return nil, err
	}
	if r.onlySpare {
		a.ctx, a.cancel = context.WithCancelCause(a.ctx)
		a.withdraw = a.slot.offer(a.Priority, func() { a.cancel(object.ErrNoSpare) })
		m.spares.add(a)
	}
	return a, nil
}

func nothing() {}

// openBody is called when a response with a body of the given length has begun. A long body exchanges the request's
// slot in the bucket's limit for one in the node-wide limit for response bodies (Bodies), if that has one available.
func (a *admission) openBody(length int64) {
	a.slot.leaveWindow()
	if length <= trialBytes {
		return
	}
	if s, ok := a.bodies.take(a.Priority.Kind()); ok {
		a.withdraw()
		a.slot.leave()
		a.slot, a.withdraw = s, nothing
	}
}

// explain returns the error for the caller. If the request was canceled because another request needed its slot, or
// because its clients had left, explain replaces the cancellation with an error that says so.
func (a *admission) explain(err error) error {
	if !errors.Is(err, context.Canceled) {
		return err
	}
	switch {
	case errors.Is(context.Cause(a.ctx), object.ErrNoSpare):
		return noSpare()
	case a.isAbandoned():
		return refuse(object.ErrAbandoned, "ServiceUnavailable", "The request's clients have left.", time.Second)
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
	case rulesOf(a.Priority.Kind()).isOptional && signalOf(a.ctx, err) >= bad:
		err = errNoSignal
	case a.isThrottledAlone(err):
		err = errNoSignal
	case a.isOnlyOne && isServerError(err) && a.breaker.wouldOpen(culprit(a.name, err)):
		err = a.checkByProbe(a.ctx, err)
	}
	a.breaker.settle(a.ctx, a.pass, err, a.Failover != nil)
}

// end finishes a request that leaves no response body open. It reports the result to the breaker, releases the
// request's slot, and returns the error for the caller.
func (a *admission) end(err error) error {
	a.settle(err)
	a.leave()
	return a.explain(err)
}

// leave gives the request's slot back.
func (a *admission) leave() {
	a.withdraw()
	a.slot.leave()
	if a.cancel != nil {
		a.spares.remove(a)
		a.cancel(nil)
	}
	if a.clients != nil {
		a.keepRunning()
		a.clients.ctx.Cancel(nil)
	}
}
