package cluster

import (
	"fmt"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"rookery/internal/lib/wakeup"
)

// introduction returns this node's first metadata.
func (o *Options) introduction(gossip netip.Addr) (*meta, error) {
	peer := o.PeerAddress
	if peer != "" {
		var err error
		if peer, err = peerAddress(peer, gossip); err != nil {
			return nil, fmt.Errorf("peer address: %w", err)
		}
	}
	m := &meta{
		protocol: o.PeerProtocol, protocolMin: o.PeerProtocolMin,
		zone: o.Zone, version: o.Version, peerAddress: peer, fingerprint: o.Fingerprint,
		flags: obeysHorizons.with(noVote, o.NoVote), weight: 1,
	}
	if o.Weight != nil {
		m.weight = *o.Weight
	}
	if !o.OwnsSince.IsZero() {
		m.since = max(o.OwnsSince.Unix(), 0)
	}
	if n := len(m.encode()); n > memberlist.MetaMaxSize {
		return nil, fmt.Errorf("zone, version, peer address and fingerprint need %d bytes of metadata, at most %d fit",
			n, memberlist.MetaMaxSize)
	}
	return m, nil
}

// setOwn replaces this node's metadata and queues it for the run goroutine.
func (c *Cluster) setOwn(m *meta) {
	c.own.Store(m)
	c.inbox.put(c.opts.Name, sighting{meta: m.encode(), address: c.address})
}

// delegate provides this node's metadata to memberlist.
type delegate struct{ own *atomic.Pointer[meta] }

var _ memberlist.Delegate = delegate{}

// NodeMeta implements memberlist.Delegate.
func (v delegate) NodeMeta(int) []byte { return v.own.Load().encode() }

// NotifyMsg ignores messages, because nodes send none.
func (delegate) NotifyMsg([]byte) {}

// GetBroadcasts returns nothing, because nodes send no messages.
func (delegate) GetBroadcasts(int, int) [][]byte { return nil }

// LocalState adds nothing to memberlist's state.
func (delegate) LocalState(bool) []byte { return nil }

// MergeRemoteState ignores state from other programs.
func (delegate) MergeRemoteState([]byte, bool) {}

// SetState changes this node's state to Ready or Draining. When it returns, this node's
// ring is updated and the announcement has started. Going back to an earlier state is an
// error, as is a closed cluster (ErrClosed).
func (c *Cluster) SetState(s State) error {
	return c.update(func(m *meta) error {
		if s > Draining || s < m.state {
			return fmt.Errorf("a node that is %s does not become %s", m.state, s)
		}
		m.state = s
		return nil
	})
}

// SetCouncil announces the council that this node belongs to, and the id of its disk,
// which identifies it there.
func (c *Cluster) SetCouncil(id, disk [16]byte) error {
	return c.update(func(m *meta) error {
		m.council, m.disk = id, disk
		return nil
	})
}

// SetRefusesWrites announces whether this node refuses writes. The only error is ErrClosed.
func (c *Cluster) SetRefusesWrites(refuses bool) error {
	return c.update(func(m *meta) error {
		m.flags = m.flags.with(refusesWrites, refuses)
		return nil
	})
}

// SetPassedLists announces Member.PassedLists. The only error is ErrClosed.
func (c *Cluster) SetPassedLists(hash uint64) error {
	return c.update(func(m *meta) error {
		m.passedLists = hash
		return nil
	})
}

func (c *Cluster) update(edit func(*meta) error) error {
	c.announce <- struct{}{}
	defer func() { <-c.announce }()
	if c.closing.Err() != nil {
		return ErrClosed
	}
	m := *c.own.Load()
	if err := edit(&m); err != nil {
		return err
	}
	if m == *c.own.Load() {
		return nil
	}
	c.setOwn(&m)
	if err := c.settle(); err != nil {
		return err
	}
	if c.gossip == nil {
		return nil
	}
	// This applies the change and queues it in memberlist. Its error only means that the change
	// was not sent within a nanosecond; the joiner makes sure that it is.
	//
	// memberlist (v0.7.0) drops a change if it corrects old news about this node at the same moment, as when
	// a crashed node is back. The others would never see it.
	for range maxUpdates {
		_ = c.gossip.UpdateNode(time.Nanosecond)
		if c.inbox.sends(m.encode()) {
			break
		}
	}
	c.Exchange()
	return nil
}

// Exchange makes this node exchange its list of members with a few live nodes soon, and returns at once.
// A node that has restarted before its failure was noticed, and whose join entries lead to no other
// member, would otherwise wait for gossip's next full exchange.
func (c *Cluster) Exchange() { wakeup.Send(c.news) }

// maxUpdates is how often a change is tried. After a Leave memberlist applies none.
const maxUpdates = 10

// settle waits until the run goroutine has applied all events.
func (c *Cluster) settle() error {
	applied := make(chan struct{})
	select {
	case c.flush <- applied:
	case <-c.closing.Done():
		return ErrClosed
	}
	<-applied
	return nil
}
