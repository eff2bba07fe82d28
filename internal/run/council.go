package run

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"rookery/cluster"
	"rookery/internal/council"
	"rookery/internal/object"
	"rookery/internal/peer"
	"rookery/internal/purge"
)

// maxLeaseWait is how long a node waits for its first lease. After that it serves without one,
// and revalidates every hit at S3.
const maxLeaseWait = 10 * time.Second

// councilRetryInterval is the time between attempts to open the council.
const councilRetryInterval = 5 * time.Second

// councilRef holds the node's current member of the council. It is replaced by a new member
// with another id if the disk loses the council's log. It implements admin.Council.
type councilRef struct {
	mu      sync.RWMutex
	council *council.Council // nil while there is none
}

func (b *councilRef) get() (*council.Council, error) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	if b.council == nil {
		return nil, council.ErrNoCouncil
	}
	return b.council, nil
}

func (b *councilRef) set(c *council.Council) (old *council.Council) {
	b.mu.Lock()
	defer b.mu.Unlock()
	old, b.council = b.council, c
	return old
}

// joinCouncil joins the council. If the disk later loses the council's log, the node joins
// again as a new member.
func (n *Node) joinCouncil(ctx context.Context) error {
	lost, err := n.openCouncil(ctx)
	if err != nil {
		return err
	}
	own, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		n.reopenCouncil(own, lost)
	}()
	n.onClose("council", func(ctx context.Context) error {
		cancel()
		<-done
		return n.leaveCouncil(ctx)
	})
	return nil
}

// openCouncil opens the council with its log on the current disk. lost is closed if the disk
// loses the log.
func (n *Node) openCouncil(ctx context.Context) (lost <-chan struct{}, err error) {
	disk, err := n.store.Durable(ctx, "council")
	if err != nil {
		return nil, fmt.Errorf("the council's log: %w", err)
	}
	c, err := council.Open(council.Options{
		Name: n.cfg.Node.Name, Disk: disk, State: n.purges,
		Founder: n.cfg.Cluster.Founder == n.cfg.Node.Name, Expect: n.cfg.Cluster.Expect, Alone: n.cfg.Cluster.Alone(),
		Lease: n.cfg.Cluster.Lease, ForgetAfter: n.cfg.Cluster.ForgetAfter,
		Directory: n.directory, Changed: n.membersChanged, Announce: n.announce, Dial: n.dialCouncil,
		Log: n.log, Metrics: n.metrics,
	})
	if err != nil {
		return nil, err
	}
	n.council.set(c)
	return disk.Lost(), nil
}

func (n *Node) reopenCouncil(ctx context.Context, lost <-chan struct{}) {
	for {
		select {
		case <-lost:
		case <-ctx.Done():
			return
		}
		n.log.Error("the disk lost the council's log: this node rejoins as a new member")
		n.closeCouncil()
		if lost = n.retryOpenCouncil(ctx); lost == nil {
			return
		}
	}
}

// retryOpenCouncil calls openCouncil until it succeeds, because a disk that has just failed may
// fail again. It returns nil if ctx ends first.
func (n *Node) retryOpenCouncil(ctx context.Context) (lost <-chan struct{}) {
	for {
		lost, err := n.openCouncil(ctx)
		if err == nil {
			return lost
		}
		if ctx.Err() == nil {
			n.log.Error("opening the council failed: this node revalidates every hit at S3", "err", err, "again", councilRetryInterval)
		}
		select {
		case <-time.After(councilRetryInterval):
		case <-ctx.Done():
			return nil
		}
	}
}

// closeCouncil closes the node's member of the council.
func (n *Node) closeCouncil() {
	if c := n.council.set(nil); c != nil {
		if err := c.Close(); err != nil {
			n.log.Warn("closing the council failed", "err", err)
		}
	}
}

// leaveCouncil passes this node's vote to another member, if it has one, releases its lease and
// closes the council. The listeners for clients are closed by then.
func (n *Node) leaveCouncil(ctx context.Context) error {
	c, err := n.council.get()
	if err != nil {
		return nil
	}
	if err := c.Leave(ctx); err != nil {
		n.log.Warn("passing on this node's vote failed", "err", err)
	}
	if err := c.Release(context.WithoutCancel(ctx)); err != nil { // ctx may have expired while answers were finishing
		n.log.Info("releasing the lease failed: purges wait until it would have ended", "err", err)
	}
	n.closeCouncil()
	return nil
}

// directory returns the members in gossip's list, for the council.
func (n *Node) directory() []council.Member {
	list, _ := n.members.All()
	to := make([]council.Member, len(list))
	for i, m := range list {
		to[i] = council.Member{
			Name: m.Name, RaftID: raftID(m.Name, m.Disk), PeerAddress: m.PeerAddress, Zone: m.Zone, Council: m.Council,
			Draining: m.State == cluster.Draining, Failed: m.State == cluster.Failed,
		}
	}
	return to
}

func (n *Node) membersChanged() <-chan struct{} {
	_, changed := n.members.All()
	return changed
}

// raftID returns the council's id for a node, which consists of its name and its disk's id; ""
// if the node has not announced its disk.
func raftID(name string, disk [16]byte) string {
	if disk == ([16]byte{}) {
		return ""
	}
	return name + "/" + hex.EncodeToString(disk[:])
}

// announce publishes this node's council and disk id through gossip.
func (n *Node) announce(id [16]byte, raftID string) {
	var disk [16]byte
	_, hexed, _ := strings.Cut(raftID, "/")
	if _, err := hex.Decode(disk[:], []byte(hexed)); err != nil {
		n.log.Error("the council's id of this node is malformed", "id", raftID, "err", err)
		return
	}
	if err := n.cluster.SetCouncil(id, disk); err != nil && !errors.Is(err, cluster.ErrClosed) {
		n.log.Error("announcing the council failed", "err", err)
	}
}

func (n *Node) dialCouncil(ctx context.Context, node, address string) (net.Conn, error) {
	return peer.DialCouncil(ctx, n.self, node, address)
}

// councilID returns the id of the council whose purges this node has applied.
func (n *Node) councilID() [16]byte { return n.purges.Note().Council }

// isPurged reports whether a purge covers a stored record, judging by its key alone. Records
// that only a purge by tag covers are evicted later.
func (n *Node) isPurged(key object.Key, _ object.Version, note object.PurgeIndex) bool {
	return n.purges.Judge(key, nil, note) == purge.Dead
}

// serveCouncil serves a connection of another member.
func (n *Node) serveCouncil(conn net.Conn, node string) {
	c, err := n.council.get()
	if is, _ := n.members.Known(node); err != nil || !is && !n.inCouncil(node) {
		conn.Close()
		return
	}
	c.ServeConn(conn, node)
}

// waitForLease waits for the first lease, at most maxLeaseWait.
func (n *Node) waitForLease(ctx context.Context) {
	c, err := n.council.get()
	if err != nil {
		return
	}
	timer := time.NewTimer(maxLeaseWait)
	defer timer.Stop()
	select {
	case <-c.Ready():
	case <-timer.C:
		n.log.Warn("serving without a lease: no council answers, so each hit is revalidated at S3", "founder", n.cfg.Cluster.Founder,
			"reason", n.views.council.NoLeaseReason())
	case <-ctx.Done():
	}
}

// Purge and the following methods implement admin.Council.
func (b *councilRef) Purge(ctx context.Context, o purge.Order, wait time.Duration) (*council.Report, error) {
	c, err := b.get()
	if err != nil {
		return nil, err
	}
	return c.Purge(ctx, o, wait)
}

func (b *councilRef) PurgeMany(ctx context.Context, orders []purge.Order, wait time.Duration) ([]*council.Report, error) {
	c, err := b.get()
	if err != nil {
		return nil, err
	}
	return c.PurgeMany(ctx, orders, wait)
}

func (b *councilRef) Progress(ctx context.Context, id string) (*council.Report, error) {
	c, err := b.get()
	if err != nil {
		return nil, err
	}
	return c.Progress(ctx, id)
}

func (b *councilRef) Status() council.Status {
	c, err := b.get()
	if err != nil {
		return council.Status{}
	}
	return c.Status()
}

func (b *councilRef) Forget(ctx context.Context, name string) error {
	c, err := b.get()
	if err != nil {
		return err
	}
	return c.Forget(ctx, name)
}

func (b *councilRef) Found(ctx context.Context) error {
	c, err := b.get()
	if err != nil {
		return err
	}
	return c.Found(ctx)
}
