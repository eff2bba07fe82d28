package run

import (
	"context"
	"fmt"
	"net"
	"time"

	"rookery/cluster"
	"rookery/internal/config"
	"rookery/internal/lib/sendgate"
	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/internal/peer"
	"rookery/internal/peer/listings"
	"rookery/internal/run/sicknodes"
	"rookery/node"
	"rookery/ring"
	"rookery/store"
)

// peerStallTimeout is how long another node may stop reading an answer. It is longer than the
// gateway's timeout for a client, because the other node may be waiting for its own client.
const peerStallTimeout = 90 * time.Second

// otherNodes is how the cache finds and reaches the owners of objects and lists.
type otherNodes struct {
	ring, allZones *ring.Ring
	objects        *peer.Client // nil for a node alone
	lists          *listings.Client
	outsiders      func() int
	sick           *sicknodes.Watcher
}

// zoneMeter counts the bytes that come from other zones.
type zoneMeter interface {
	countZoneBytes(node string, key object.Key, bytes int64)
	countZoneList(node, bucket, prefix string, bytes int64)
}

// connect creates the clients for requests to other nodes. They find no address until join.
func (m *membership) connect(e env, meter zoneMeter, sick *sicknodes.Watcher) otherNodes {
	others := otherNodes{ring: m.ring, allZones: m.allZones, outsiders: m.outsiders, sick: sick}
	others.lists = listings.NewClient(listings.Options{
		Members: m.otherLiveMembers, Dial: m.mesh.DialContext, Timeout: m.settings.PeerTimeout,
		Log: m.log, Metrics: e.metrics, Transferred: meter.countZoneList,
	})
	e.life.onStop("lists for other nodes", others.lists.Close)
	if m.settings.Alone() {
		return others
	}
	others.objects = peer.NewClient(peer.ClientOptions{
		Self: m.name, Identity: m.identity.self, Fingerprint: e.options.Fingerprint,
		CouncilID: m.purges.councilID, Resolve: m.members.Address,
		FirstByte: m.settings.PeerTimeout, Log: m.log, Metrics: e.metrics, ClearBodies: m.clearBodies(),
		BufferBytes: divideMemory(e.cfg.Cache.MemoryBytes).buffers, Received: meter.countZoneBytes,
		UncheckedAbove: m.uncheckedAbove(&e.cfg.Cache), Speeds: &sick.Speeds, PassesOver: sick.PassesOver,
		Dial: peerDial(e.options.Network),
	})
	e.life.onClose("connections to other nodes", func(context.Context) error { return others.objects.Close() })
	return others
}

// peerDial returns peer.ClientOptions.Dial for a network, which may be nil. A dial in memory needs no timeout.
func peerDial(n Network) func(context.Context, string, time.Duration) (net.Conn, error) {
	if n == nil {
		return nil
	}
	return func(ctx context.Context, address string, _ time.Duration) (net.Conn, error) {
		return n.Dial(ctx, "tcp", address)
	}
}

// otherLiveMembers includes the nodes that join or drain, since they may serve clients too.
func (m *membership) otherLiveMembers() (others []listings.Member) {
	all, _ := m.members.All()
	for i := range all {
		if one := &all[i]; one.State != cluster.Failed && one.Name != m.name {
			others = append(others, listings.Member{Name: one.Name, Since: one.Since})
		}
	}
	return others
}

// outsiders returns how many ready nodes own nothing.
func (m *membership) outsiders() (count int) {
	all, _ := m.members.All()
	for i := range all {
		if all[i].State == cluster.Ready && all[i].Weight == 0 {
			count++
		}
	}
	return count
}

// clearBodies reports whether bodies between nodes are sent outside of TLS, because the network
// is already encrypted.
func (m *membership) clearBodies() bool { return m.settings.PeerEncryption == "none" }

// uncheckedAbove returns the size above which objects are read from other nodes without checksums; 0 for none. The hot
// set may keep a smaller object from a client's read.
func (m *membership) uncheckedAbove(cache *config.Cache) int64 {
	if m.settings.PeerChecksums {
		return 0
	}
	return max(cache.MemoryObjectBytes, store.HotMax)
}

// servePeers serves reads, the council and the mesh to other nodes, and returns the address that it listens at.
func (m *membership) servePeers(
	ctx context.Context, e env, cache *node.Node, gate *sendgate.Gate, tracer *trace.Tracer,
) (net.Addr, error) {
	ln, err := openPort(ctx, e, m.settings.PeerBind)
	if err != nil {
		return nil, fmt.Errorf("listen for other nodes (cluster.peer_bind): %w", err)
	}
	e.life.serve("requests of other nodes", m.mesh, m.mesh.Serve)
	m.peers = peer.Serve(peer.ServerOptions{
		Listener: ln, Identity: m.identity.self, Self: m.name,
		Fingerprint: e.options.Fingerprint, CouncilID: m.purges.councilID,
		Member: m.purges.council.IsMember, Handler: cache, Hit: cache.OpenHit, Council: m.purges.council.ServeConn,
		HTTP: m.serveMeshConn, StallTimeout: peerStallTimeout,
		MaxResponses: e.cfg.Server.MaxConcurrentRequests, MaxConns: 2 * e.cfg.Server.MaxConcurrentRequests,
		BufferBytes: divideMemory(e.cfg.Cache.MemoryBytes).buffers,
		SendGate:    gate, Log: m.log, Metrics: e.metrics,
		ClearBodies: m.clearBodies(), Unchecked: !m.settings.PeerChecksums, Tracer: tracer,
	})
	e.life.onClose("listener for other nodes", func(ctx context.Context) error {
		if err := m.peers.Shutdown(ctx); err != nil {
			m.log.Warn("reads by other nodes were cut off at shutdown", "err", err)
		}
		return m.peers.Close()
	})
	return ln.Addr(), nil
}

// serveMeshConn serves a connection of another node, and returns when it is closed.
func (m *membership) serveMeshConn(conn net.Conn, node string) {
	if !m.purges.council.IsMember(node) {
		conn.Close()
		return
	}
	m.mesh.ServeConn(conn)
}

// follow applies the limits of a reloaded configuration to the requests of other nodes.
func (m *membership) follow(cfg *config.Config) {
	if most := cfg.Server.MaxConcurrentRequests; m.peers != nil {
		m.peers.Bound(2*most, most)
	}
}
