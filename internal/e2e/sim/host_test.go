package sim

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/gateway"
	"rookery/internal/object"
	"rookery/internal/origin"
	"rookery/internal/peer"
	"rookery/internal/peer/listings"
	"rookery/internal/peer/mesh"
	"rookery/internal/purge"
	"rookery/internal/purge/council"
	"rookery/internal/testkit/simkit"
	"rookery/node"
	"rookery/ring"
	"rookery/store"
)

const (
	peerPort, meshPort = "7000", "7001"
	lease              = 5 * time.Second
	peerTimeout        = 3 * time.Second
)

var discard = slog.New(slog.DiscardHandler)

// host is a machine that may run a node.
type host struct {
	*simkit.Machine
	world    *world
	isStruck atomic.Bool // a fault is being applied; only that fault starts and ends processes
	process  atomic.Pointer[process]
}

// process is one run of a node, from its start to its exit. It is wired as package run wires a real one.
type process struct {
	*host
	life       context.Context // ends with the process, and so do its clients' requests
	kill       context.CancelFunc
	isDraining atomic.Bool
	closers    []func() error
	working    sync.WaitGroup
	// closeCouncil may be called before the process ends.
	closeCouncil func() error

	metrics *metrics.Set
	ring    ring.Ring
	members mesh.Members
	state   *purge.State
	council *council.Council
	store   *store.Store
	origins map[string]*origin.Origin
	node    *node.Node
	core    *gateway.Core
}

// start runs a node on the host's disk.
func (h *host) start() error {
	p := &process{host: h, metrics: metrics.NewSet(), state: purge.NewState()}
	p.life, p.kill = context.WithCancel(context.Background())
	for _, open := range []func() error{p.openStore, p.openCouncil, p.openNode, p.openGateway} {
		if err := open(); err != nil {
			return errors.Join(err, p.close())
		}
	}
	h.Boot()
	p.updateMembers()
	p.working.Go(p.gossip)
	h.process.Store(p)
	return nil
}

// end ends the host's process, if it has one. Other machines see its connections break, and nothing else of its end.
func (h *host) end() error {
	p := h.process.Swap(nil)
	if p == nil {
		return nil
	}
	h.Halt()
	h.world.network.Reset(h.Machine)
	return errors.Join(h.Gate.Resume(), p.close())
}

func (p *process) close() (err error) {
	p.kill()
	p.working.Wait()
	for _, closer := range slices.Backward(p.closers) {
		err = errors.Join(err, closer())
	}
	return err
}

func (p *process) onClose(closer func() error) { p.closers = append(p.closers, closer) }

func (p *process) onStop(stop func()) {
	p.onClose(func() error {
		stop()
		return nil
	})
}

func (p *process) openStore() (err error) {
	p.store, err = store.Open(store.Options{
		Dir: "/cache", FS: p.Disk.FS(), Capacity: p.world.plan.diskBytes, SegmentBytes: 4 * mib, IndexMemory: 4 * mib,
		HotBytes: p.world.plan.hotBytes, Now: p.Now, Metrics: p.metrics,
		Dead: func(key object.Key, _ object.Version, index object.PurgeIndex) bool {
			return p.state.Judge(key, nil, index) == purge.Dead
		},
	})
	if err == nil {
		p.onClose(p.store.Close)
	}
	return err
}

func (p *process) openCouncil() (err error) {
	p.council, err = p.world.council.Open(p.Machine, council.Options{
		State: p.state, Founder: p.host == p.world.hosts[0], Expect: p.world.plan.nodes, Lease: lease, ForgetAfter: time.Hour,
	})
	if err == nil {
		p.closeCouncil = sync.OnceValue(p.council.Close)
		p.onClose(p.closeCouncil)
	}
	return err
}

func (p *process) councilID() [16]byte { return p.state.Note().Council }

// openNode opens the cache, and its clients and servers for other nodes.
func (p *process) openNode() error {
	identity, err := peer.DeriveIdentity([][]byte{make([]byte, 32)}, "sim", p.Name, p.Now)
	if err != nil {
		return err
	}
	buckets, err := p.openOrigins()
	if err != nil {
		return err
	}
	between := mesh.New(mesh.Options{Self: p.Name, Members: &p.members, Log: discard, Dial: p.dialMesh})
	objects, lists := p.openClients(identity, between)
	p.node, err = node.New(node.Options{
		Name: p.Name, Store: p.store, Ring: &p.ring, Purges: p.state, Buckets: buckets, Now: p.Now, Metrics: p.metrics,
		Peers: objects, Announcer: lists, ListOwners: lists, Purge: p.purgeReplaced,
		FlightBytes: p.world.plan.flightBytes, FinishBytes: p.world.config.Cache.FinishAbandonedBytes, DocumentBytes: 4 * mib,
	})
	if err != nil {
		return err
	}
	p.onClose(p.node.Close)
	p.node.KeepCopies(p.world.plan.diskBytes / 4)
	p.onClose(peer.Serve(peer.ServerOptions{
		Listener: p.world.network.Listen(p.Machine, peerPort), Identity: identity, Self: p.Name, Handler: p.node,
		Fingerprint: ring.Fingerprint(), CouncilID: p.councilID, Member: func(string) bool { return true },
		StallTimeout: 90 * time.Second, BufferBytes: 4 * mib, ClearBodies: p.world.plan.isClear, Metrics: p.metrics,
	}).Close)
	listings.Handle(between.Mux(), p.node)
	p.serveMesh(between)
	return nil
}

func (p *process) openClients(identity *peer.Identity, between *mesh.Mesh) (*peer.Client, *listings.Client) {
	objects := peer.NewClient(peer.ClientOptions{
		Self: p.Name, Identity: identity, Fingerprint: ring.Fingerprint(), CouncilID: p.councilID, Resolve: p.members.Address,
		FirstByte: peerTimeout, BufferBytes: 4 * mib, ClearBodies: p.world.plan.isClear, Now: p.Now, Metrics: p.metrics,
		Dial: func(ctx context.Context, address string, timeout time.Duration) (net.Conn, error) {
			return p.world.network.Dial(ctx, p.Machine, address, timeout)
		},
	})
	p.onClose(objects.Close)
	lists := listings.NewClient(listings.Options{
		Members: p.otherLiveMembers, Dial: between.DialContext, Timeout: peerTimeout, Log: discard, Metrics: p.metrics,
		Transferred: func(string, string, int64) {},
	})
	p.onStop(lists.Close)
	return objects, lists
}

func (p *process) dialMesh(ctx context.Context, name, _ string) (net.Conn, error) {
	return p.world.network.Dial(ctx, p.Machine, name+":"+meshPort, time.Minute)
}

// serveMesh serves HTTP between nodes on a port of its own, without TLS.
func (p *process) serveMesh(between *mesh.Mesh) {
	ln := p.world.network.Listen(p.Machine, meshPort)
	go between.Serve()
	go func() {
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			go between.ServeConn(conn)
		}
	}()
	p.onClose(between.Close)
	p.onClose(ln.Close)
}

// purgeReplaced implements node.Options.Purge.
func (p *process) purgeReplaced(ctx context.Context, o purge.Order, wait time.Duration) error {
	p.world.log.add(o.Scopes[0].Name, "%s finds %s replaced, and purges it", p.Name, o.Scopes[0].Name)
	_, err := p.council.PurgeMany(ctx, []purge.Order{o}, wait)
	if errors.Is(err, council.ErrNoCouncil) {
		return nil
	}
	return err
}
