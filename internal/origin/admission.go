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

// admission is a request that a replica has admitted.
type admission struct {
	*replica
	// ctx is for the request. With a spare slot it also ends when another request needs that.
	ctx      context.Context
	name     string // the request's key, or a list's prefix
	class    congestion.Class
	pass     pass
	slot     slot                    // of the bucket, or of the node's Bodies
	took     atomic.Int64            // the time to S3's response, without the wait for the rate limit
	withdraw func()                  // ends the offer of a spare slot
	cancel   context.CancelCauseFunc // of ctx; nil without a spare slot
	stall    *time.Timer             // nil unless the request was sent beside spare ones
}

// admit waits until the request may be sent, or refuses it. The limit bounds the requests in progress, and the breaker
// refuses requests to an S3 that fails.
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

// timed counts the time of one attempt. A hedged request has two, which may end at the same moment.
func (a *admission) timed(ctx context.Context, start time.Time, err error) {
	if a.took.Store(int64(a.now().Sub(start))); a.class < congestion.List {
		a.timeHeader(ctx, start, err)
	} else if a.lists.hasWaiters() {
		a.slots.want()
	}
}

// answered tells the controller how S3 has responded. It finds nothing if another replica can take the request, because
// the breaker must then open soon.
func (a *admission) answered(err error) congestion.Finding {
	if found := a.slot.report(outcomeOf(a.ctx, a.class, err), time.Duration(a.took.Load())); a.isOnlyOne {
		return found
	}
	return congestion.Finding{}
}

// moveToBodies exchanges the bucket's slot for one of the node's Bodies, if there is one.
func (a *admission) moveToBodies() {
	if s, ok := a.bodies.take(object.PriorityOf(a.ctx).Kind()); ok {
		a.withdraw()
		a.slot.leave()
		a.slot, a.withdraw = s, nothing
	}
}

// explain returns the error for the caller. It differs if the request had to give its slot back.
func (a *admission) explain(err error) error {
	if errors.Is(err, context.Canceled) && errors.Is(context.Cause(a.ctx), object.ErrNoSpare) {
		return noSpare()
	}
	return err
}

// settle tells the breaker the request's result.
func (a *admission) settle(err error) {
	switch {
	case err == nil:
		a.pardons.Store(0)
	case errors.Is(err, object.ErrSlowList):
		a.measure() // a probe shows whether S3 has failed
		err = errNoSignal
	case rulesOf(object.PriorityOf(a.ctx).Kind()).isOptional && signalOf(a.ctx, err) >= bad:
		err = errNoSignal
	case a.isOnlyOne && isServerError(err) && a.breaker.wouldOpen(culprit(a.name, err)):
		err = a.checkByProbe(a.ctx, err)
	}
	a.breaker.settle(a.ctx, a.pass, err)
}

// end ends a request that has no open body, and returns the error for the caller.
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
