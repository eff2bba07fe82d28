package purgesim

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/purge/council"
	"rookery/internal/testkit/simkit"
)

// heartbeat has the same ratio to the lease as in production.
const heartbeat = lease / 5

// raftCouncil is the real council.
type raftCouncil struct {
	world *world
	*simkit.Council
	options council.Options // common to all hosts
}

// newRaftCouncil returns a council for hostNames, with short timeouts and a short log.
func newRaftCouncil(w *world) *raftCouncil {
	return &raftCouncil{w, simkit.NewCouncil(w.network), council.Options{
		Expect: len(hostNames), Lease: lease, Heartbeat: heartbeat, ReplaceAfter: 10 * lease,
		ForgetAfter: time.Hour, SnapshotEvery: 500, KeepEntries: 100, MaxMarks: 12,
	}}
}

func (c *raftCouncil) sit(h *host, state *purge.State) (seat, error) {
	o := c.options
	o.State, o.Founder = state, h.Name == hostNames[0]
	own, err := c.Open(h.Machine, o)
	if err != nil {
		return nil, err
	}
	return &raftSeat{own}, nil
}

// trim does nothing, because the council merges purge marks by itself when their number exceeds its limit.
func (c *raftCouncil) trim(string) {}

// found wipes the disks of most voters at once. If that destroys the quorum, it founds a new council on a
// surviving node. No other fault strikes the hosts meanwhile, because an operator would be sure that the old
// council is gone.
func (c *raftCouncil) found(ctx context.Context) (bool, error) {
	ctx = context.WithoutCancel(ctx) // once started, the procedure must finish
	for _, name := range hostNames {
		h := c.world.hosts[name]
		for !h.struck.TryLock() { // a goroutine that blocks on a mutex stops the fake clock
			time.Sleep(simkit.Latency)
		}
		defer h.struck.Unlock()
	}
	left := c.remembers()
	own := left.running().seat.(*raftSeat)
	lost := slices.DeleteFunc(own.Status().Voters, func(name string) bool { return name == left.Name })
	for _, name := range lost[:min(2, len(lost))] {
		h := c.world.hosts[name]
		if err := errors.Join(h.kill(), h.lose(), h.start()); err != nil {
			return false, err
		}
	}
	if pause.For(ctx, 3*lease) != nil || c.led() || own.Status().ID == ([16]byte{}) {
		return false, nil
	}
	finding, cancel := context.WithTimeout(ctx, 3*lease)
	defer cancel()
	err := own.Found(finding)
	switch {
	case errors.Is(err, council.ErrLeader): // a leader was elected meanwhile, so an operator would stop here
		return false, nil
	case err != nil && finding.Err() == nil:
		return false, err
	}
	_ = pause.For(ctx, 3*lease) // the others join it
	c.world.logEvent("another council is founded by " + left.Name)
	return err == nil, nil
}

// remembers returns a host that has state from a council, if there is one. An operator founds the next council
// there.
func (c *raftCouncil) remembers() *host {
	all := rand.Perm(len(hostNames))
	for _, i := range all {
		h := c.world.hosts[hostNames[i]]
		if h.running().seat.(*raftSeat).Status().ID != ([16]byte{}) {
			return h
		}
	}
	return c.world.hosts[hostNames[all[0]]]
}

// led reports whether any node sees a leader.
func (c *raftCouncil) led() bool {
	for _, h := range c.world.hosts {
		if i := h.running(); i != nil && i.seat.(*raftSeat).Status().Leader != "" {
			return true
		}
	}
	return false
}

func (c *raftCouncil) leader() *host {
	for _, name := range c.world.members() {
		h := c.world.hosts[name]
		if i := h.running(); i != nil && i.seat.(*raftSeat).Status().Leader == name {
			return h
		}
	}
	return nil
}

type raftSeat struct{ *council.Council }

func (s *raftSeat) purge(ctx context.Context, order *purge.Order) (object.PurgeIndex, error) {
	before := s.Status().ID
	r, err := s.Purge(ctx, *order, 0)
	if err != nil {
		return object.PurgeIndex{}, err
	}
	if s.Status().ID != before {
		return object.PurgeIndex{}, nil
	}
	return object.PurgeIndex{Council: before, Applied: r.Number}, nil
}

// complete resubmits the order in a loop. Its ID makes that idempotent, even while the order is queued for lack of
// a quorum.
func (s *raftSeat) complete(ctx context.Context, order *purge.Order, _ object.PurgeIndex) error {
	for {
		r, err := s.Purge(ctx, *order, 2*lease)
		switch {
		case err != nil:
			return err
		case r.Complete:
			return nil
		}
		if err := pause.For(ctx, heartbeat); err != nil {
			return err
		}
	}
}

func (s *raftSeat) leave() { _ = s.Close() }
