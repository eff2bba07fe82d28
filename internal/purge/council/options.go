package council

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/purge"
)

// Member is a node as gossip lists it.
type Member struct {
	Name        string
	RaftID      string // "" until the node has announced its raft id through gossip
	PeerAddress string
	Zone        string   // "" if unknown
	Council     [16]byte // the id of the node's council; zero if the node belongs to no council
	Draining    bool     // true if the node is leaving or has left the cluster
	Failed      bool     // true if the node does not respond to gossip
	NoVote      bool     // true if the node must not become a voter
}

// isPresent reports whether the node is running and is not draining.
func (m Member) isPresent() bool { return m.RaftID != "" && !m.Failed && !m.Draining }

// Options configure a Council. Fields are required unless a default is given.
type Options struct {
	Name  string
	Disk  Disk
	State *purge.State
	// DiskID identifies the disk. It must change when the disk loses its data.
	// Default: a random id stored on the disk.
	DiskID [16]byte

	// Founder is set on the one node that may found the council. That node founds the council once the Directory lists
	// Expect nodes, including the founder, and none of them has a council. The founder starts as the only voter.
	Founder bool
	Expect  int // the number of nodes that must be running before a council is founded; default 1
	// Elect makes the nodes choose the founder by a ballot, with a quorum of Expect nodes. DefaultFounder is the name
	// of the node that has Founder set. While the Directory lists that node, no other node proposes itself.
	Elect          bool
	DefaultFounder string

	// NoVote keeps this node from founding a council. The node's entry in the Directory must have NoVote set too, so
	// that the leader does not make it a voter.
	NoVote bool

	// Alone is set on a node without peers. Such a node neither opens nor accepts connections.
	Alone bool

	// Lease is how long a node may serve cached objects after its last successful lease request. The leader's setting
	// applies to all members. Default 5 s.
	Lease time.Duration
	// ForgetAfter is how long a member must be gone before it is removed. Default 1 h.
	ForgetAfter time.Duration
	// ReplaceAfter is how long a voter may fail to respond to the leader before another member replaces that voter.
	// Default 10 s.
	ReplaceAfter time.Duration
	// RecoverAfter enables the replacement of a lost council. The nodes found a new council when two conditions hold:
	// at least Expect nodes that may vote have had no leader for this long, and gossip lists no quorum of the voters.
	// If RecoverAfter is set, two councils that meet also merge. By default a council is never replaced.
	RecoverAfter time.Duration
	// Heartbeat is how long voters go without a heartbeat before they elect another
	// leader. Default 1 s.
	Heartbeat time.Duration

	// Directory returns the nodes that gossip lists, this one included. It must not
	// block.
	Directory func() []Member
	// Changed returns a channel that is closed when the Directory changes. If Changed returns nil, the Council polls
	// the Directory.
	Changed func() <-chan struct{}
	// Announce publishes this node's council and raft id through gossip.
	Announce func(council [16]byte, raftID string)
	// Dial opens a connection to the named node, which passes the connection to ServeConn. Dial must fail if a
	// different node answers at the address.
	Dial func(ctx context.Context, node, address string) (net.Conn, error)

	// SnapshotEvery is the number of entries after which the log is compacted.
	// KeepEntries is how many entries are kept for members that are slightly behind.
	// Default 4096 and 2048.
	SnapshotEvery, KeepEntries uint64
	// SnapshotBytes is the growth in bytes after which the log is compacted. A limit on entries is not enough, because
	// one entry may name a thousand keys. Default 16 MiB.
	SnapshotBytes int64

	// MaxMarks limits the number of purge marks, which are the records of past purges. Above the limit, the leader
	// merges the oldest marks. The marks of hard purges of single objects do not count. Default 200,000.
	MaxMarks int

	// Observe is called each time that State advances to a new log index, in the order of the log. After a restart,
	// some entries are passed to Observe a second time. Observe must not block. Default: none.
	Observe func(*purge.Step)
	// HasEvents reports whether the log should carry the details (purge.Details) from which events about a bucket's
	// purges are made. Default: false for all buckets.
	HasEvents func(bucket string) bool

	Now     func() time.Time // default time.Now
	Log     *slog.Logger
	Metrics *metrics.Set
}

func (o *Options) complete() error {
	switch {
	case o.Name == "" || o.Disk == nil || o.State == nil || o.Log == nil || o.Metrics == nil:
		return errors.New("council: Name, Disk, State, Log and Metrics are required")
	case !o.Alone && (o.Directory == nil || o.Dial == nil):
		return errors.New("council: a node with peers requires Directory and Dial")
	}
	if o.Announce == nil {
		o.Announce = func([16]byte, string) {}
	}
	if o.Changed == nil {
		o.Changed = func() <-chan struct{} { return nil }
	}
	if o.HasEvents == nil {
		o.HasEvents = func(string) bool { return false }
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	o.Expect = max(o.Expect, 1)
	o.Lease = fallback(o.Lease, 5*time.Second)
	o.ForgetAfter = fallback(o.ForgetAfter, time.Hour)
	o.ReplaceAfter = fallback(o.ReplaceAfter, 10*time.Second)
	o.Heartbeat = fallback(o.Heartbeat, time.Second)
	o.SnapshotEvery, o.KeepEntries = fallback(o.SnapshotEvery, 4096), fallback(o.KeepEntries, 2048)
	o.SnapshotBytes = fallback(o.SnapshotBytes, 16<<20)
	o.MaxMarks = fallback(o.MaxMarks, 200_000)
	return nil
}

func fallback[T comparable](value, otherwise T) T {
	var zero T
	if value == zero {
		return otherwise
	}
	return value
}

// renewEvery returns the time between lease requests. A node renews its lease five times per lease length.
func renewEvery(lease time.Duration) time.Duration { return lease / 5 }

func (o *Options) renewEvery() time.Duration { return renewEvery(o.Lease) }

// tickDelay is how long the leader collects lease requests before it proposes a tick,
// so that many members cost few log entries.
func (o *Options) tickDelay() time.Duration { return o.Lease / 50 }

// margin returns d plus ten percent, to allow for another node's clock, which may run up to ten percent slower or
// faster.
func margin(d time.Duration) time.Duration { return d + d/10 }
