package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/hashicorp/memberlist"

	"rookery/ring"
)

// Options configure a Cluster. Fields are required unless marked as optional.
type Options struct {
	Name    string // unique in the cluster, at most 128 bytes
	Zone    string // optional
	Version string // of the program; optional
	NoVote  bool   // announces that this node never becomes a voter of the council; optional
	// Weight is this node's size in the ring beside the others: 0, or MinWeight to MaxWeight. With 0 the node is in
	// no ring, even while it is Ready. nil: 1.
	Weight *float64
	// OwnsSince is when this node first entered a ring with its present disk. Nodes find former owners by it. The zero
	// time stands for long ago.
	OwnsSince time.Time

	// GossipKey encrypts the gossip: 16, 24 or 32 bytes. Without it the node opens no socket
	// and is a cluster of its own. Bind and Advertise are then ignored, and Join is an error
	// (ErrUnencrypted).
	GossipKey []byte
	// OtherKeys are further keys that decrypt gossip, for use during a key rotation.
	OtherKeys [][]byte
	// Label identifies the cluster. Nodes with different labels refuse each other's gossip,
	// whatever keys they have. At most 63 bytes; optional.
	Label string
	// Bind is the host:port of the gossip's TCP and UDP sockets. Port 0 selects a free one.
	Bind string
	// Advertise is the host or host:port at which the other nodes reach Bind. Default: the
	// bound address, or if that is unspecified an address of this machine, preferably a
	// private one.
	Advertise string
	// PeerAddress is the host:port at which the other nodes read from this one. An empty or
	// unspecified host is replaced by that of Advertise.
	PeerAddress string
	// Join names nodes through which to find the cluster, as host:port or dns+host:port. All
	// addresses of a name are tried repeatedly.
	Join []string

	// PeerProtocol and PeerProtocolMin are the newest and the oldest read protocol that this
	// node supports. PeerProtocolMin 0: the same as PeerProtocol.
	PeerProtocol, PeerProtocolMin uint16
	// Fingerprint identifies the placement scheme. Default: ring.Fingerprint().
	Fingerprint string

	// Ring gets a new snapshot whenever the ready and compatible members change.
	Ring *ring.Ring
	// AllZones, if not nil, gets those snapshots instead, and Ring only the members of this node's zone. So
	// each zone has its own ring.
	AllZones *ring.Ring
	// OnChange, if not nil, is called after every change with all members, sorted by name.
	// The ring is updated before. All calls come from one goroutine, the first possibly
	// before Start returns. The function owns the slice. It must not call SetState,
	// SetCouncil, Leave or Close, and blocks further changes while it runs.
	OnChange func([]Member)

	Profile Profile
	Log     *slog.Logger     // nil: no logs
	Metrics *metrics.Set     // nil: not exported; one cluster per Set
	Now     func() time.Time // nil: time.Now

	// Transport replaces the sockets in tests. Bind is then not opened. Close shuts the
	// transport down.
	Transport memberlist.Transport

	tune   func(*memberlist.Config) // tests: faster gossip
	lookup lookupFunc               // tests: another DNS

	rejected *rejected
}

// Profile selects the gossip's timeouts.
type Profile uint8

// The profiles.
const (
	// LAN is for nodes on different machines.
	LAN Profile = iota
	// Loopback is for nodes on one machine. It detects a failed node within about 3 s.
	Loopback
)

// ErrUnencrypted means that a node without a gossip key was configured to gossip.
var ErrUnencrypted = errors.New("gossip with other nodes needs a gossip key")

const (
	maxNameBytes  = 128
	maxLabelBytes = 63
)

// complete checks the options and fills in the defaults.
func (o *Options) complete() error {
	if err := o.check(); err != nil {
		return err
	}
	o.fillDefaults()
	return nil
}

func (o *Options) check() error {
	if err := checkKeys(o.OtherKeys); err != nil {
		return err
	}
	switch n := len(o.GossipKey); {
	case o.Name == "" || len(o.Name) > maxNameBytes:
		return fmt.Errorf("node name %q: want 1 to %d bytes", o.Name, maxNameBytes)
	case o.Ring == nil:
		return errors.New("no ring")
	case o.Weight != nil && !isWeight(*o.Weight):
		return fmt.Errorf("weight %g: want 0, or %g to %d", *o.Weight, MinWeight, MaxWeight)
	case len(o.Label) > maxLabelBytes:
		return fmt.Errorf("label of %d bytes, want at most %d", len(o.Label), maxLabelBytes)
	case n == 0 && (len(o.Join) > 0 || o.Transport != nil):
		return ErrUnencrypted
	case n != 0:
		return checkKeys([][]byte{o.GossipKey})
	}
	return nil
}

func (o *Options) fillDefaults() {
	o.PeerProtocolMin = cmp.Or(o.PeerProtocolMin, o.PeerProtocol)
	if o.Fingerprint == "" {
		o.Fingerprint = ring.Fingerprint()
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	o.Metrics = cmp.Or(o.Metrics, metrics.NewSet())
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.lookup == nil {
		o.lookup = lookupDNS
	}
	o.rejected = newRejected(o)
}

// alone reports whether the node does not gossip.
func (o *Options) alone() bool { return len(o.GossipKey) == 0 }

// gossip returns memberlist's configuration without its addresses.
func (o *Options) gossip() *memberlist.Config {
	c := memberlist.DefaultLANConfig()
	c.TCPTimeout = 5 * time.Second
	// A busy node may answer late, so a node counts as failed after 14 s instead of
	// memberlist's 5. Reads do not need the faster detection, because they skip an owner that
	// does not answer at once. A false alarm, however, would move the node's keys.
	c.ProbeInterval, c.ProbeTimeout, c.SuspicionMult = 2*time.Second, time.Second, 6
	if o.Profile == Loopback {
		c.TCPTimeout = time.Second
		c.ProbeInterval = 400 * time.Millisecond
		c.ProbeTimeout = 200 * time.Millisecond
		c.SuspicionMult = 4
		c.GossipInterval = 50 * time.Millisecond
		c.PushPullInterval = 10 * time.Second
	}
	c.Name = o.Name
	c.Label = o.Label
	c.Logger = gossipLog(o.Log, o.rejected)
	// Without this, a pod that returns with another address would be refused forever. The time
	// covers late gossip about the old address, which would be accepted too.
	c.DeadNodeReclaimTime = 5 * time.Second
	if o.tune != nil {
		o.tune(c)
	}
	return c
}
