package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"rookery/internal/lib/wakeup"
	"rookery/ring"
)

// announceTimeout bounds how long Leave waits until gossip has sent the state Draining,
// and then until it has sent the departure.
const announceTimeout = 2 * time.Second

// ErrClosed means that the cluster has been closed.
var ErrClosed = errors.New("cluster is closed")

// Cluster is this node's membership in the cluster. Its methods are safe for concurrent
// use. The caller of Start must call Close.
type Cluster struct {
	opts   Options
	gossip *memberlist.Memberlist // nil without a gossip key
	keys   *memberlist.Keyring    // of the gossip
	keying sync.Mutex             // serializes SetKeys
	inbox  *inbox
	roster roster // used only by the run goroutine

	members  atomic.Pointer[[]Member] // sorted; immutable
	contacts atomic.Pointer[[]Member] // the members and the forgotten ones, for the joiner; immutable
	owners   atomic.Uint64            // digest of the members of all rings
	others   atomic.Bool              // set once another node has been seen
	alone    atomic.Bool              // set if the join entries name only this node
	counters counters
	disputes atomic.Pointer[map[string]dispute] // by name; immutable
	flush    chan chan struct{}
	news     chan struct{} // tells the joiner that this node's metadata has changed; room for one
	lost     chan struct{} // tells the joiner that a member has failed; room for one

	// announce serializes changes of this node's metadata, so that the last one is also
	// announced last. It is held while memberlist sends. No read takes it. It is a channel with room for
	// one, because a goroutine that waits for a mutex stops the simulated clock of tests, which the holder needs.
	announce chan struct{}
	own      atomic.Pointer[meta] // this node's metadata; written under announce
	address  string               // where this node gossips

	transport memberlist.Transport
	replaced  netip.AddrPort // the last former address that replaceFormer has handled

	closing  context.Context
	close    context.CancelFunc
	stopJoin context.CancelFunc
	life     sync.Mutex
	closed   bool
	farewell sync.WaitGroup // running calls of Leave: memberlist's Leave must end before its Shutdown
	running  sync.WaitGroup
}

// Start opens the gossip and starts to look for other nodes. ctx only bounds Start
// itself. It is no error if no other node answers: the search continues, and Joined
// reports its result. If an address cannot be bound, the error names it. The node's first
// state is Joining.
func Start(ctx context.Context, o Options) (*Cluster, error) {
	if err := o.complete(); err != nil {
		return nil, fmt.Errorf("start cluster: %w", err)
	}
	entries, err := parseJoin(o.Join)
	if err != nil {
		return nil, fmt.Errorf("start cluster: %w", err)
	}
	c := &Cluster{opts: o, inbox: newInbox(o.Name), announce: make(chan struct{}, 1)}
	c.disputes.Store(&map[string]dispute{})
	c.flush, c.news, c.lost = make(chan chan struct{}), make(chan struct{}, 1), make(chan struct{}, 1)
	c.closing, c.close = context.WithCancel(context.Background())
	joining, stopJoin := context.WithCancel(c.closing)
	c.stopJoin = stopJoin
	c.alone.Store(len(entries) == 0)
	c.members.Store(&[]Member{})
	c.contacts.Store(&[]Member{})

	at, err := c.open(ctx)
	if err != nil {
		c.close()
		return nil, fmt.Errorf("start cluster: %w", err)
	}
	c.counters = c.register(o.Metrics)
	c.roster = roster{self: o.Name, own: *c.own.Load(), members: map[string]Member{}}
	c.running.Go(c.run)
	if c.gossip != nil {
		j := c.joiner(entries, at)
		c.running.Go(func() { j.run(joining) })
	}
	return c, nil
}

// Members returns all members, sorted by name, including those that have failed within
// the last hour. The caller owns the slice.
func (c *Cluster) Members() []Member { return slices.Clone(*c.members.Load()) }

// Forget removes a failed member from this node's list, and does nothing for other names. The
// member is listed again if it returns. The only error is ErrClosed.
func (c *Cluster) Forget(name string) error {
	c.inbox.putForgotten(name)
	return c.settle()
}

// Self returns this node as the other nodes see it. Since is not set.
func (c *Cluster) Self() Member {
	own := c.own.Load()
	return readMember(own, c.opts.Name, sighting{meta: own.encode(), address: c.address})
}

// Joined reports whether another node has been seen, or the join entries name only this
// node.
func (c *Cluster) Joined() bool { return c.others.Load() || c.alone.Load() }

// Leave announces that this node leaves, so that the others do not treat it as failed. It
// sets the state Draining first. It waits until the announcement is sent, at most 4 s or
// until ctx ends. After an error the others may have to detect the departure themselves.
// Call Close afterwards.
func (c *Cluster) Leave(ctx context.Context) error {
	said := make(chan error, 1)
	c.life.Lock()
	if c.closed {
		c.life.Unlock()
		return ErrClosed
	}
	c.farewell.Go(func() { said <- c.depart() })
	c.life.Unlock()
	var err error
	select {
	case err = <-said:
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		return fmt.Errorf("leave the cluster: %w", err)
	}
	return nil
}

func (c *Cluster) depart() error {
	err := c.SetState(Draining)
	c.stopJoin()
	if err != nil || c.gossip == nil {
		return err
	}
	// The others distinguish a node that left from a failed one by its last state. So the
	// state has to be sent before Leave replaces it in memberlist's queue.
	if err := c.gossip.UpdateNode(announceTimeout); err != nil {
		c.opts.Log.Warn("cannot announce the departure, other nodes may report this one as failed", "error", err)
	}
	return c.gossip.Leave(announceTimeout)
}

// Close stops the gossip and waits for all goroutines. Without an earlier Leave, the
// others treat the node as failed. Close may be called again.
func (c *Cluster) Close() error {
	c.life.Lock()
	first := !c.closed
	c.closed = true
	c.life.Unlock()
	c.farewell.Wait()
	c.close()
	var err error
	if first && c.gossip != nil {
		err = c.gossip.Shutdown()
	}
	c.running.Wait()
	return err
}

// run applies changes of the membership until the cluster closes.
func (c *Cluster) run() {
	for {
		select {
		case <-c.inbox.wake:
			c.applyNews()
		case applied := <-c.flush:
			c.applyNews()
			close(applied)
		case <-c.closing.Done():
			return
		}
	}
}

// applyNews updates the ring, then the members, then calls OnChange. In this order a
// caller that sees a member gone also sees a ring without it.
func (c *Cluster) applyNews() {
	news, conflicts := c.inbox.drain()
	c.report(conflicts, news)
	changes := c.roster.apply(news, c.opts.Now())
	changes = append(changes, c.roster.forget(c.inbox.takeForgotten())...)
	contacts := append(c.roster.list(), c.roster.forgotten...)
	c.contacts.Store(&contacts)
	if len(changes) == 0 {
		return
	}
	for _, change := range changes {
		c.logChange(change)
	}
	c.updateRings()
	members := c.roster.list()
	c.members.Store(&members)
	if c.roster.others() {
		c.others.Store(true)
	}
	c.contactLost(changes)
	if c.opts.OnChange != nil {
		c.opts.OnChange(slices.Clone(members))
	}
}

// updateRings stores new rings if their members have changed.
func (c *Cluster) updateRings() {
	near, all := c.roster.owners()
	c.owners.Store(ring.WeightedDigest(all))
	if c.opts.AllZones == nil {
		near = all
	}
	if update(c.opts.Ring, near) {
		c.counters.ringChanges.Inc()
	}
	if c.opts.AllZones != nil {
		update(c.opts.AllZones, all)
	}
}

func update(r *ring.Ring, members []ring.Member) (changed bool) {
	before := r.Load()
	if before.IsOf(members) {
		return false
	}
	r.Store(ring.BuildWeighted(members))
	return r.Load().Digest() != before.Digest()
}

// contactLost makes the joiner contact members that have just failed. In a large cluster
// only some nodes do so, to spare the failed one; gossip informs the rest.
func (c *Cluster) contactLost(changes []change) {
	failed := func(ch change) bool { return ch.after.State == Failed && ch.before.State != Failed }
	if !slices.ContainsFunc(changes, failed) || rand.IntN(len(*c.members.Load())) > tellDirectly {
		return
	}
	wakeup.Send(c.lost)
}
