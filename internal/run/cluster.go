package run

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"time"

	"rookery/cluster"
	"rookery/internal/config"
	"rookery/internal/lib/sendgate"
	"rookery/internal/obs/trace"
	"rookery/internal/peer"
	"rookery/internal/peer/mesh"
	"rookery/internal/run/status"
	"rookery/node"
	"rookery/ring"
)

// maxMemberWait is how long a node that expects other nodes waits for them. After that it
// serves without them.
const maxMemberWait = 10 * time.Second

// membership owns the node's place in the cluster: the rings, gossip, and the connections between nodes. Safe for
// concurrent use once join has returned.
type membership struct {
	name     string // of this node
	settings *config.Cluster
	log      *slog.Logger
	identity *identity
	purges   *purges

	members *mesh.Members
	// sightings get each list of members before members does.
	sightings status.Sightings
	ring      *ring.Ring
	// allZones is the ring of all zones if ring is that of this node's zone, and nil otherwise.
	allZones *ring.Ring
	// mesh is the HTTP between nodes. A node alone has one too, which never serves and finds no other node.
	mesh *mesh.Mesh

	peers   *peer.Server     // set by join; nil for a node alone
	cluster *cluster.Cluster // set by join
}

// newMembership returns a membership with empty rings. It starts nothing.
func newMembership(e env, members *mesh.Members, identity *identity, purges *purges) *membership {
	m := &membership{
		name: e.cfg.Node.Name, settings: &e.cfg.Cluster, log: e.log, identity: identity, purges: purges,
		members: members, ring: new(ring.Ring),
		mesh: mesh.New(mesh.Options{Self: e.cfg.Node.Name, Members: members, Log: e.log, Dial: identity.dialHTTP}),
	}
	m.ring.Store(ring.Build(nil))
	if s := m.settings.Spread; s == "zone" || s == "auto" {
		m.allZones = new(ring.Ring)
	}
	return m
}

// join opens the listener for other nodes, then starts gossip, which announces the listener's address. All paths of
// the mesh must be registered by then. tracer may be nil.
func (m *membership) join(
	ctx context.Context, e env, cache *node.Node, gate *sendgate.Gate, tracer *trace.Tracer,
) error {
	c := m.settings
	o := cluster.Options{
		Name: m.name, Zone: e.cfg.Node.Zone, Version: e.options.Version, NoVote: !c.Voter,
		Weight: &c.Weight, OwnsSince: createdAt(disksOf(e.cfg).Dir),
		Label: c.Label, Bind: c.Bind, Advertise: c.Advertise, PeerAddress: c.PeerAdvertise(), Join: c.Join,
		PeerProtocol: peer.Protocol, PeerProtocolMin: peer.MinProtocol, Fingerprint: e.options.Fingerprint,
		Ring: m.ring, AllZones: m.allZones, OnChange: m.setMembers, Log: m.log, Metrics: e.metrics,
	}
	if e.options.Loopback {
		o.Profile = cluster.Loopback
	}
	if !c.Alone() {
		cache.KeepCopies(int64(c.Copies * float64(e.cfg.Cache.TotalDiskBytes())))
		keys := m.identity.gossipKeys()
		o.GossipKey, o.OtherKeys = keys[0], keys[1:]
		addr, err := m.servePeers(ctx, e, cache, gate, tracer)
		if err != nil {
			return err
		}
		o.PeerAddress = boundAddress(o.PeerAddress, addr)
	}
	if adjust := e.options.AdjustGossip; adjust != nil {
		adjust(&o)
	}
	var err error
	if m.cluster, err = cluster.Start(ctx, o); err != nil {
		return err
	}
	e.life.onClose("cluster", m.leaveCluster)
	m.identity.watch(e, m.cluster.SetKeys)
	return nil
}

// forget removes a failed member from gossip's list. It must not be called before join.
func (m *membership) forget(name string) error { return m.cluster.Forget(name) }

// setMembers passes on gossip's new list.
func (m *membership) setMembers(list []cluster.Member) {
	m.sightings.See(list, time.Now())
	m.members.Set(list)
}

// createdAt returns when the store's folder got its entries, which is at the node's first start with this disk. The
// store changes them again only after a fault. It returns the zero time after an error.
func createdAt(dir string) time.Time {
	info, err := os.Stat(dir)
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// boundAddress returns the advertised address with the port that was bound. It differs if the
// configured port is 0.
func boundAddress(advertised string, bound net.Addr) string {
	host, _, err := net.SplitHostPort(advertised)
	_, port, portErr := net.SplitHostPort(bound.String())
	if err != nil || portErr != nil {
		return bound.String()
	}
	return net.JoinHostPort(host, port)
}

// isIsolated reports whether the node belongs to a cluster that it has not joined.
func (m *membership) isIsolated() bool { return !m.settings.Alone() && !m.cluster.Joined() }

// namesUsedTwice returns the names that two living nodes have.
func (m *membership) namesUsedTwice() []string { return m.cluster.NamesUsedTwice() }

// gossipMembers returns the members as gossip lists them.
func (m *membership) gossipMembers() []cluster.Member { return m.cluster.Members() }

// waitForMembers waits for the expected number of nodes. It returns false if they are not there
// within maxMemberWait.
func (m *membership) waitForMembers(ctx context.Context) bool {
	timer := time.NewTimer(maxMemberWait)
	defer timer.Stop()
	for {
		count, changed := m.members.Live()
		if count >= max(m.settings.Expect, 1) && m.cluster.Joined() {
			return true
		}
		select {
		case <-changed:
		case <-timer.C:
			m.log.Warn("serving without other nodes: too few are there, or none answers",
				"expected", m.settings.Expect, "there", count, "joined", m.cluster.Joined())
			return false
		case <-ctx.Done():
			return false
		}
	}
}

// awaitRing waits until the ring, or that of all zones, has at least count members.
func (m *membership) awaitRing(ctx context.Context, count int) error {
	r := cmp.Or(m.allZones, m.ring)
	for {
		_, changed := m.members.Live()
		if len(r.Load().Members()) >= count {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// enterRing announces that this node is ready, so the others send it requests.
func (m *membership) enterRing() {
	if err := m.cluster.SetState(cluster.Ready); err != nil {
		m.log.Error("announcing that this node is ready failed", "err", err)
	}
}

// leaveRing announces that this node is draining, so the others send it no new requests.
// Running requests continue.
func (m *membership) leaveRing() {
	if err := m.cluster.SetState(cluster.Draining); err != nil {
		m.log.Warn("announcing that this node is draining failed", "err", err)
	}
}

// leaveCluster announces that the node leaves. So the others do not treat it as failed, and
// accept its name if it returns at another address.
func (m *membership) leaveCluster(ctx context.Context) error {
	// Leave takes 4 s at most. ctx may have expired while answers were finishing.
	if err := m.cluster.Leave(context.WithoutCancel(ctx)); err != nil && !errors.Is(err, cluster.ErrClosed) {
		m.log.Warn("announcing that this node has left failed", "err", err)
	}
	return m.cluster.Close()
}
