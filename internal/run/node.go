package run

import (
	"context"
	"net"
	"net/http"

	"rookery/internal/config"
	"rookery/internal/cost/savings"
	"rookery/internal/purge/events"
	"rookery/internal/run/status"
	"rookery/node"
	"rookery/store"
)

// Node is one running node. It keeps only the parts that its own methods call; the lifecycle closes all of them.
type Node struct {
	life        *lifecycle
	live        *current
	reloader    *reloader
	ports       ports
	disk        *store.Store
	cache       *node.Node
	membership  *membership
	purges      *purges
	feed        *events.Feed
	ledger      *status.LedgerKeeper
	byClient    *status.LedgerKeeper
	savings     *status.Savings
	clients     *clients
	adminServer *http.Server
}

// PublicAddr returns the address of the clients' listener.
func (n *Node) PublicAddr() net.Addr { return n.ports.public.Addr() }

// AdminAddr returns the address of the admin listener.
func (n *Node) AdminAddr() net.Addr { return n.ports.operators.Addr() }

// GossipAddress returns the address at which other nodes join this one; "" for a single node.
func (n *Node) GossipAddress() string { return n.membership.cluster.Self().GossipAddress }

// Config returns the current configuration, which must not be modified.
func (n *Node) Config() *config.Config { return n.live.config() }

// Ready reports whether the node may serve clients.
func (n *Node) Ready() bool { return n.life.isReady() }

// Joined returns a channel that is closed when the node is ready for clients for the first
// time.
func (n *Node) Joined() <-chan struct{} { return n.life.ready }

// AwaitReady waits until this node serves clients and its ring, or that of all zones, has at least
// ringMembers members.
func (n *Node) AwaitReady(ctx context.Context, ringMembers int) error {
	select {
	case <-n.life.ready:
		return n.membership.awaitRing(ctx, ringMembers)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Reload applies the configuration that Options.Load returns. It waits for a reload that is
// already running. If it returns an error, nothing has changed.
func (n *Node) Reload(ctx context.Context) error {
	_, err := n.reloader.reloadOnRequest(ctx)
	return err
}

// AutoReload is Reload for a change that no operator has asked for. While a file that the reload reads is being
// written, it returns an error that wraps wholefile.ErrUnfinished, and the caller should try again later. That is no
// refusal, so it is neither logged nor counted.
func AutoReload(ctx context.Context, n *Node) error { return n.reloader.autoReload(ctx) }

// ReplaySynthetic puts synthetic hours into both ledgers of a node whose data directory is new and temporary.
// Until the node closes, its reports of savings say that they are synthetic. A ledger with a past of its own is
// not changed: then the error is savings.ErrNotEmpty.
func (n *Node) ReplaySynthetic(ctx context.Context, byPrefix, byClient []savings.PastHour) error {
	if err := n.ledger.Backfill(ctx, byPrefix); err != nil {
		return err
	}
	n.savings.MarkSynthetic()
	return n.byClient.Backfill(ctx, byClient)
}

// Drain removes the node from the ring and reports it as not ready. The node still serves
// requests, and hands over its cached objects to their new owners. Close ends both.
func (n *Node) Drain() {
	n.life.draining.Store(true)
	n.feed.Drain()
	n.membership.leaveRing()
	n.life.goUntilClose("hand-over", func(ctx context.Context) { n.cache.HandOver(ctx) })
}

// Close removes the node from the ring, waits for running responses within ctx, and closes everything in reverse
// order. Once ctx has ended, each step has 5 s. If one needs more, Close returns an error and leaves the store open, so
// the process should exit.
func (n *Node) Close(ctx context.Context) error { return n.life.close(ctx) }
