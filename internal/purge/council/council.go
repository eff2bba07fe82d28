package council

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"rookery/internal/object"
)

// errClosed is returned by every method after Close.
var errClosed = errors.New("the council is closed")

// Council is this node's part in the purge council. Its methods are safe for concurrent use. The caller of Open must
// call Close.
type Council struct {
	o           Options
	id          string // this node's raft id
	process     string // a random id that distinguishes this Council from others with the same raft id
	lease       ownLease
	pool        *pool
	queue       *queue
	uncommitted *uncommitted
	tracker     *tracker
	acceptor    acceptor // stores this node's vote for the founder of the first council
	recoverer   acceptor // stores this node's vote for the founder of a council that replaces a lost council
	counts      counts
	diskLogged  atomic.Int64 // when a disk failure was last logged, in Unix nanoseconds

	// moving is a lock that is held while the node moves to another council. It is a channel, because the simulated
	// clock of tests stops while a goroutine waits for a mutex.
	moving     chan struct{}
	isYielding atomic.Bool               // true while the node is about to leave a working council
	ledAt      atomic.Pointer[time.Time] // when the node last had a leader, started, or changed councils

	mu      sync.Mutex // guards all below
	own     membership
	replica *replica // this node's raft instance; nil while the node has no council
	shut    bool

	closing context.Context
	close   context.CancelFunc
	running sync.WaitGroup
}

// Open starts this node's part in the purge council. A node that belonged to a council rejoins it. Otherwise, the node
// that is the founder founds a council once the expected nodes are running, and any other node waits for an invitation.
func Open(o Options) (*Council, error) {
	if err := o.complete(); err != nil {
		return nil, err
	}
	id, err := o.raftID()
	if err != nil {
		return nil, fmt.Errorf("open the council: %w", err)
	}
	own, err := loadMembership(o.Disk)
	if err != nil {
		return nil, fmt.Errorf("open the council: %w", err)
	}
	// Reset the purge state. The state may still hold purges from a disk that the node used earlier, and the log
	// indexes of those purges would be ahead of the log on this disk.
	o.State.Join([16]byte{})
	c := &Council{
		o: o, id: id, process: rand.Text(), own: own,
		acceptor: acceptor{disk: o.Disk, key: voteKey}, recoverer: acceptor{disk: o.Disk, key: recoveryKey},
		moving: make(chan struct{}, 1),
		lease:  ownLease{state: o.State, ready: make(chan struct{})},
	}
	c.closing, c.close = context.WithCancel(context.Background())
	c.ledAt.Store(new(o.Now()))
	c.pool = newPool(c.connect, o.Now)
	if c.queue, err = openQueue(o.Disk); err != nil {
		return nil, fmt.Errorf("open the council: %w", err)
	}
	c.uncommitted = &uncommitted{state: o.State, queue: c.queue, byIndex: map[object.PurgeIndex]int{}}
	c.counts = c.register(o.Metrics)
	c.tracker = newTracker(c.closing, &c.o, id, c, c.counts)
	if own.council != ([16]byte{}) {
		if c.replica, err = c.newReplica(own); err != nil {
			c.close()
			c.counts.close()
			return nil, fmt.Errorf("open the council: %w", err)
		}
	}
	o.Announce(own.council, id)
	if own.council == ([16]byte{}) && !o.NoVote && (o.Founder || o.Elect || o.Alone) {
		c.running.Go(c.foundWhenReady)
	}
	if !o.Alone {
		c.running.Go(c.watchForLoss)
	}
	return c, nil
}

// Ready returns a channel that is closed when the node gets its first lease. By then the node has applied every purge
// that was committed before the lease was granted.
func (c *Council) Ready() <-chan struct{} { return c.lease.ready }

// Status returns the council's status as seen by this node.
func (c *Council) Status() Status {
	c.mu.Lock()
	own, s := c.own, c.replica
	c.mu.Unlock()
	status := Status{ID: own.council, Applied: c.o.State.PurgeIndex().Applied, Waiting: c.queue.count()}
	if s == nil {
		return status
	}
	_, leader := s.raft.LeaderWithID()
	status.Leader, status.Term, status.Commit = nameOf(string(leader)), s.raft.CurrentTerm(), s.raft.CommitIndex()
	_, refusedBy := s.ownLag.state()
	status.Lagging = refusedBy != "" && leader != ""
	status.Lease, _ = s.machine.leases()
	voters, members := map[string]bool{}, map[string]bool{}
	for _, m := range s.members() {
		members[nameOf(string(m.ID))] = true
		if m.Suffrage == raft.Voter {
			voters[nameOf(string(m.ID))] = true
		}
	}
	status.Voters, status.Members = sortedKeys(voters), sortedKeys(members)
	status.Replaced, status.QuorumLost = s.replacedVoters()
	return status
}

// Close ends the node's lease, stops raft and waits for every goroutine that the
// Council started. The node stays a member. Close may be called again.
func (c *Council) Close() error {
	c.close()
	c.moving <- struct{}{}
	c.mu.Lock()
	s, again := c.replica, c.shut
	c.replica, c.shut = nil, true
	c.mu.Unlock()
	<-c.moving
	c.pool.close()
	if s != nil {
		s.close()
	}
	c.running.Wait()
	if !again {
		c.counts.close()
		c.lease.release()
	}
	return nil
}

// present returns this node's replica (its raft instance), or an error that says why the node has no replica.
func (c *Council) present() (*replica, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.shut:
		return nil, errClosed
	case c.replica == nil:
		return nil, ErrNoCouncil
	}
	return c.replica, nil
}

// current returns the council that the node belongs to, and the node's replica. The replica is nil if none is running.
func (c *Council) current() (membership, *replica, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.shut {
		return membership{}, nil, errClosed
	}
	return c.own, c.replica, nil
}

// spawn runs the function do in a goroutine that Close waits for. It returns false if Close has been called.
func (c *Council) spawn(do func()) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.shut {
		return false
	}
	c.running.Go(do)
	return true
}

// nameOf returns the node name in a raft id.
func nameOf(id string) string {
	name, _, _ := strings.CutLast(id, "/")
	return name
}

// resolve returns the name and the peer address of the node with the given raft id.
func (c *Council) resolve(id string) (node, address string, err error) {
	name := nameOf(id)
	for _, m := range c.directory() {
		if m.Name != name {
			continue
		}
		if m.RaftID != "" && m.RaftID != id {
			return "", "", errOtherNode
		}
		return m.Name, m.PeerAddress, nil
	}
	return "", "", fmt.Errorf("gossip does not list %s", name)
}

// directory returns the nodes that gossip lists. On a node without peers, it returns only that node.
func (c *Council) directory() []Member {
	if c.o.Alone {
		c.mu.Lock()
		defer c.mu.Unlock()
		return []Member{{Name: c.o.Name, RaftID: c.id, Council: c.own.council}}
	}
	return c.o.Directory()
}

// connect opens a connection to the member with the given raft id.
func (c *Council) connect(ctx context.Context, id string, h hello) (net.Conn, error) {
	if c.o.Alone {
		return nil, errors.New("this node has no peers")
	}
	node, address, err := c.resolve(id)
	if err != nil {
		return nil, err
	}
	conn, err := c.o.Dial(ctx, node, address)
	if err != nil {
		return nil, fmt.Errorf("call %s: %w", node, err)
	}
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	h.recipient, h.from = id, c.id
	err = greet(conn, &h, helloTimeout)
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err != nil {
		conn.Close()
		return nil, fmt.Errorf("call %s: %w", node, err)
	}
	return conn, nil
}

// diskFails handles a disk error. It ends the lease, because a node that cannot store the log must not serve cached
// objects. It logs the error at most once per diskLogEvery.
func (c *Council) diskFails(err error) {
	c.o.State.Revoke()
	c.counts.diskErrors.Inc()
	now := c.o.Now().UnixNano()
	if last := c.diskLogged.Load(); now-last > int64(diskLogEvery) && c.diskLogged.CompareAndSwap(last, now) {
		c.o.Log.Error("cannot write the council's log to the disk", "error", err)
	}
}

// diskLogEvery is the time between log messages about a disk that keeps failing.
const diskLogEvery = 30 * time.Second
