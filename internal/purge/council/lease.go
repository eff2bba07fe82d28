package council

import (
	"cmp"
	"context"
	"errors"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
)

var (
	errNotLeader = errors.New("not the leader")
	errNotMember = errors.New("not a member")
)

// handleLease responds to a lease request.
func (s *replica) handleLease(ctx context.Context, from string, q *request) (*response, error) {
	h := holder{from, q.Process}
	if f := s.leadership.Load(); f != nil {
		f.writers.recordRequest(from, q)
		if from != s.id {
			f.contacts.recordRequest(h, q.Lags, s.o)
		}
	}
	got, err := s.grant(ctx, h)
	return &response{Number: got.number, Lease: got.lease, Next: got.next}, err
}

// grant grants a lease to one process of a member. It returns errNotLeader unless this node is the leader.
func (s *replica) grant(ctx context.Context, h holder) (tick, error) {
	f := s.leadership.Load()
	if f == nil {
		return tick{}, errNotLeader
	}
	if s.lagging(f)[h.member] {
		// The member lags, but wait for one more tick before refusing the lease. That tick may show that most other
		// members lag too. In that case the leader refuses no member, and grants this lease.
		if got := s.measuredTick(ctx, f, h); got.err != nil || s.lagging(f)[h.member] {
			return tick{}, cmp.Or(got.err, errLagging)
		}
	}
	answered, err := f.beginRequest(h, s)
	if err != nil {
		return tick{}, err
	}
	defer answered()
	got := s.measuredTick(ctx, f, h)
	switch {
	case got.err != nil:
		return tick{}, got.err
	case !f.grant(h, s):
		return tick{}, errNotLeader
	}
	// Schedule all members' next lease requests for the same moment, so that one log entry (a tick) serves all of the
	// requests.
	every := renewEvery(got.lease)
	got.next = every - s.o.Now().Sub(f.began)%every
	return got, nil
}

// measuredTick waits for the next tick. If h is another member than this node, measuredTick also starts to time how
// long that member takes to apply the tick.
func (s *replica) measuredTick(ctx context.Context, f *leadership, h holder) tick {
	got := s.ticks.next(ctx)
	if got.err == nil && h.member != s.id {
		f.contacts.measure(h.member, got.number, s.o)
	}
	return got
}

// keepLease renews this node's lease until the replica closes or the lease is released.
func (s *replica) keepLease() {
	for !s.lease.isReleased() {
		wait, err := s.renewLease()
		if err != nil {
			s.counts.leaseErrors.Inc()
			s.o.Log.Debug("cannot renew the lease", "error", err)
			wait = s.retryAfter(err)
		}
		if pause.For(s.ctx, wait) != nil {
			return
		}
	}
}

// retryAfter returns the time between a failed lease request and the next one.
func (s *replica) retryAfter(err error) time.Duration {
	switch {
	case errors.Is(err, errLagging):
		return s.o.renewEvery()
	case !s.lease.isReady(): // retry sooner, because a starting node is not ready until it has a lease
		return min(s.o.renewEvery()/4, s.o.Heartbeat/20)
	}
	return s.o.renewEvery() / 4
}

// renewLease requests a lease from the leader, and returns the time until the next request is due. The lease's duration
// counts from just before the request was sent. The lease becomes valid once this node has applied the log up to the
// leader's tick.
func (s *replica) renewLease() (wait time.Duration, err error) {
	// Time out after half a lease, so that the node gives up on an unresponsive leader before its current lease ends.
	ctx, cancel := context.WithTimeout(s.ctx, s.o.Lease/2)
	defer cancel()
	sent := s.o.Now()
	got, err := s.requestLease(ctx)
	if err != nil {
		return 0, err
	}
	s.campaigns.end()
	s.tickTimes.record(got.Number, got.Lease, sent)
	next := s.o.Now().Add(min(cmp.Or(got.Next, s.o.renewEvery()), s.o.renewEvery()))
	if err := s.o.State.Await(ctx, object.PurgeIndex{Council: s.own.council, Applied: got.Number}); err != nil {
		return 0, err
	}
	s.lease.extend(s.own.council, sent, got.Lease)
	s.lease.setReady()
	return next.Sub(s.o.Now()), nil
}

// requestLease sends a lease request, and records whether the leader has refused it.
func (s *replica) requestLease(ctx context.Context) (*response, error) {
	leader := s.leader()
	hasSlowDisk, refusedBy := s.ownLag.state()
	lags := hasSlowDisk || refusedBy != "" && refusedBy != leader
	now := s.o.Now()
	got, err := s.callLeader(ctx, &request{
		Op: opLease, Process: s.process, Lags: lags, Horizon: s.uncommitted.horizon(s.own.council),
		Urgent: s.o.State.Leased(now) && !s.o.State.Leased(now.Add(2*s.o.renewEvery())),
	})
	switch {
	case err == nil:
		s.ownLag.setRefusedBy("")
	case errors.Is(err, errLagging):
		s.ownLag.setRefusedBy(leader)
	}
	return got, err
}
