package sim

import (
	"context"
	"errors"
	"net"
	"time"

	"rookery/internal/object"
	"rookery/internal/peer"
	"rookery/internal/peer/listings"
	"rookery/internal/peer/mesh"
	"rookery/internal/purge"
	"rookery/internal/purge/council"
	"rookery/node"
	"rookery/ring"
)

func (p *process) councilID() [16]byte { return p.state.PurgeIndex().Council }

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
	p.sick = p.newSickNodes()
	objects, lists := p.openClients(identity, between)
	p.node, err = node.New(node.Options{
		OwnsNothing: p.weight == 0, Outsiders: p.world.plan.outsiders, LacksS3: p.sick.LacksS3, OffersS3: p.sick.OffersS3,
		Name: p.Name, Store: p.store, Ring: &p.ring, Purges: p.state, Buckets: buckets, Now: p.Now, Metrics: p.metrics,
		Peers: objects, Announcer: lists, ListOwners: lists, Purge: p.purgeReplaced, Transitions: p.world.transitions,
		FlightBytes: p.world.plan.flightBytes, FinishBytes: p.world.config.Cache.FinishAbandonedBytes, DocumentBytes: 4 * mib,
	})
	if err != nil {
		return err
	}
	p.onClose(p.node.Close)
	p.node.KeepCopies(p.world.plan.diskBytes / 4)
	p.onClose(peer.Serve(peer.ServerOptions{
		Listener: p.world.network.Listen(p.Machine, peerPort), Identity: identity, Self: p.Name, Handler: overLink{p.node, &p.link},
		Hit: p.node.OpenHit, Fingerprint: ring.Fingerprint(), CouncilID: p.councilID, Member: func(string) bool { return true },
		StallTimeout: 90 * time.Second, BufferBytes: 4 * mib, ClearBodies: p.world.plan.isClear, Metrics: p.metrics,
	}).Close)
	lists.Handle(between.Mux(), listReceiver{p.node})
	p.serveMesh(between)
	return nil
}

// listReceiver implements listings.Node. The simulation has no advice on savings, and so no use for empty pages.
type listReceiver struct{ *node.Node }

func (listReceiver) ListedEmpty(object.PageID) {}

func (p *process) openClients(identity *peer.Identity, between *mesh.Mesh) (*peer.Client, *listings.Client) {
	objects := peer.NewClient(peer.ClientOptions{
		Self: p.Name, Identity: identity, Fingerprint: ring.Fingerprint(), CouncilID: p.councilID, Resolve: p.members.Address,
		FirstByte: peerTimeout, BufferBytes: 4 * mib, ClearBodies: p.world.plan.isClear, Now: p.Now, Metrics: p.metrics,
		Speeds: &p.sick.Speeds, PassesOver: p.sick.PassesOver,
		Dial: func(ctx context.Context, address string, timeout time.Duration) (net.Conn, error) {
			return p.world.network.Dial(ctx, p.Machine, address, timeout)
		},
	})
	p.onClose(objects.Close)
	lists := listings.NewClient(listings.Options{
		Members: p.otherLiveMembers, Dial: between.DialContext, Timeout: peerTimeout, Log: discard, Metrics: p.metrics,
		Transferred: func(string, string, string, int64) {},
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
	p.onClose(func() error { return between.Shutdown(context.Background()) })
	p.onClose(ln.Close)
}

// purgeReplaced implements node.Options.Purge.
func (p *process) purgeReplaced(ctx context.Context, o purge.Order, wait time.Duration) error {
	p.world.log.add(o.Scopes[0].Name, "%s finds %s replaced, and purges it", p.Name, o.Scopes[0].Name)
	p.world.fileOf(o.Scopes[0].Name).noteConfirmation(time.Now())
	_, err := p.council.PurgeMany(ctx, []purge.Order{o}, wait)
	if errors.Is(err, council.ErrNoCouncil) {
		return nil
	}
	return err
}
