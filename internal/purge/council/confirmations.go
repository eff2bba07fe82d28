package council

import (
	"context"
	"time"

	"rookery/internal/object"
)

// This file implements the leader's part in completing a purge. Whenever a member's applied log index rises, the member
// sends the index to the leader; this message is a confirmation. A node that tracks a purge asks only the leader for
// the confirmations. As a result, concurrent purges share their messages, and a broken link between two followers
// delays no purge.

// confirmation records that a member has applied the log up to an index, so that all purges up to that index are in
// effect on the member. Raft's own responses are not enough, because they only show which entries the member has
// stored.
type confirmation struct {
	number uint64
	at     time.Time
}

// confirmEvery is the longest time between two confirmations of a member.
func (o *Options) confirmEvery() time.Duration { return 2 * o.Heartbeat }

// responded records that a member has responded to one of raft's requests. It also starts a goroutine that receives the
// member's confirmations, unless such a goroutine is already running. Starting it only after a response keeps the
// leader from dialing members that are gone.
func (s *replica) responded(id string, took time.Duration, hadEntries bool) {
	f := s.leadership.Load()
	if f == nil {
		return
	}
	if f.contacts.recordResponse(id, took, hadEntries, s.o); f.contacts.setFollowed(id, true) {
		return
	}
	s.spawn(func() {
		defer f.contacts.setFollowed(id, false)
		err := s.follow(f, id)
		s.o.Log.Debug("receiving a member's confirmations failed", "member", id, "err", err)
	})
}

// follow receives a member's confirmations until its connection fails or the leadership ends.
func (s *replica) follow(f *leadership, id string) error {
	dialing, cancel := context.WithTimeout(f.ctx, s.o.confirmEvery())
	defer cancel()
	conn, err := s.host.connect(dialing, id, hello{purpose: forRequests, council: s.own.council})
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(f.ctx, func() { conn.Close() })()
	for a := new(response); ; {
		err = conn.SetDeadline(time.Now().Add(2 * s.o.confirmEvery()))
		if err == nil && !a.Repeats { // no further response follows, so send a request
			q := &request{Op: opApplied, Number: a.Number + 1, Wait: s.o.confirmEvery(), Repeat: true}
			err = writeMessage(conn, q)
		}
		if err == nil {
			a, err = readResponse(conn)
		}
		if err == nil {
			err = a.err()
		}
		if err != nil {
			return err
		}
		f.contacts.confirm(id, a.Number, s.o)
	}
}

// collect waits until each member has confirmed the log index q.Number or can no longer hold a lease. It waits for at
// most q.Wait. It then returns the standing, which lists each member's confirmation and remaining lease time. If this
// node is not the leader, collect returns errNotLeader.
func (s *replica) collect(ctx context.Context, q *request) (*response, error) {
	f, err := s.leads()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, q.Wait)
	defer cancel()
	if err := s.o.State.Await(ctx, object.PurgeIndex{Council: s.own.council, Applied: q.Number}); err != nil {
		return nil, err
	}
	s.awaitConfirmations(ctx, f, q.Number)
	st, err := s.standing(f)
	return &response{Standing: st}, err
}

// awaitConfirmations waits until each member has confirmed the given index or can no longer hold a lease, or until ctx
// ends.
func (s *replica) awaitConfirmations(ctx context.Context, f *leadership, number uint64) {
	_, largest := s.machine.leases()
	for _, m := range s.members() {
		if id := string(m.ID); id != s.id {
			f.contacts.await(ctx, id, number, f.leaseLeft(id, s.o.Now(), largest))
		}
	}
}

// setFollowed records whether a goroutine is receiving a member's confirmations, and returns the previous value.
func (c *contacts) setFollowed(id string, is bool) (was bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.of(id)
	was, m.isFollowed = m.isFollowed, is
	return was
}

// confirm records that a member has applied an index.
func (c *contacts) confirm(id string, number uint64, o *Options) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.of(id)
	if number <= m.confirmed.number {
		return
	}
	m.confirmed = confirmation{number, c.now()}
	if number >= m.lag.tick.number {
		m.endMeasurement(c.now(), o)
	}
	if m.advanced != nil {
		close(m.advanced)
		m.advanced = nil
	}
}

// confirmation returns the highest log index that a member has confirmed as applied, and when it did so.
func (c *contacts) confirmation(id string) confirmation {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.of(id).confirmed
}

// await waits until a member has confirmed that it has applied a log index. The argument longest limits the wait.
func (c *contacts) await(ctx context.Context, id string, number uint64, longest time.Duration) {
	advanced := c.behind(id, number)
	if advanced == nil || longest <= 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, longest)
	defer cancel()
	for ; advanced != nil; advanced = c.behind(id, number) {
		select {
		case <-advanced:
		case <-ctx.Done():
			return
		}
	}
}

// behind returns nil if a member has confirmed the given index. Otherwise it returns a channel that is closed at the
// member's next confirmation.
func (c *contacts) behind(id string, number uint64) <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.of(id)
	if m.confirmed.number >= number {
		return nil
	}
	if m.advanced == nil {
		m.advanced = make(chan struct{})
	}
	return m.advanced
}
