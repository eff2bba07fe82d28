// Package trees distributes bytes that many nodes read at the same time along a tree of these nodes, so that no node
// sends the same bytes more than about twice.
//
// An owner sends its bytes directly to the first node that asks. While that transfer lasts, the owner answers further
// nodes with a referral (tree.go, referrals.go). A referral names the parent to read from: the owner itself, or a node
// that was referred earlier. A referred node reads the bytes into a buffer called a relay (relay.go, pump.go). The
// node's own client and its children read from the relay while the bytes arrive (attach.go, reader.go). A relay holds
// the most recent bytes in memory (memory.go), and stores the bytes on the disk as copies if there is room.
//
// A relay has one parent for its whole life. If the parent fails, the relay ends, and so do all relays below it. Each
// client's body then asks the owner again, at the byte that it has reached (branch.go). A relay also ends if a node
// above it receives slowly. The owner finds such nodes by the relays' reports (report.go, progress.go).
//
// No relay has to be moved to another parent: all bodies below a failed relay stop at nearly the same byte, and form a
// new tree like new readers. A body that is a little behind that tree reads the difference from the owner.
//
// A relay that cannot store its bytes refuses new readers once it has waited for its own readers for half a second, and
// for most of its life. A newcomer would have to wait 1.5 s before a slow reader is dropped, because that reader might
// only be pausing. If the refused readers fill the owner's link, relays stop waiting and accept readers again.
//
// A referral names the parent's node, but neither one of its relays nor its ancestors. A parent with several relays for
// the same bytes therefore uses the one that receives them first. It responds only when it has the child's first byte,
// and waits at most 3 s for it. If nodes are referred to each other in a cycle, as when their rings differ, they get no
// byte and ask again instead of deadlocking.
//
// The package does not choose versions: every request for bytes carries the version (the pin) and the purge mark of the
// client's body that needs the bytes.
//
// # Reasons
//
//   - The owner opens the object before it sends a referral, so that the referral names the right version, and a fetch
//     from S3 has already begun.
//   - A tree begins only while a body of the same bytes is open, because a relay copies the bytes through memory. A
//     lone reader keeps sendfile and splice, and writes no copy.
//   - The owner refers a root to itself instead of sending the bytes at once. The relay must outlive its client's
//     request, so it needs a request of its own. The owner keeps a cold body open for a second, so that the GET
//     continues.
//   - A parent has two children. With limited links, the time is the size divided by the rate, times the number of
//     children. A chain would halve it, but its depth would grow with the readers.
//   - A relay stays two pieces ahead of its fastest reader. Open ranges and slow clients then cause no more fetches
//     from S3 than without a tree.
//   - A slow member is closed but keeps its parent, and the response to their next report tells the members below it to
//     leave. If its relay ended, it would ask again together with its children, and could become their parent again.
//   - The owner never learns when a member ends, because that would cost a message for each range. A failed referral
//     closes the members that have moved on, and a tree expires 10 s after the owner's last request, report or body.
//
// # Purges
//
// The bytes of a relay have the purge index that their request named as its mark, like other copies. A parent first
// applies the purge that a child names. It then offers only relays and stored bytes whose index is not below the higher
// of both marks.
//
// # Limits
//
// Relays use at most a twelfth of cache.memory, and a node also stores a relayed file that fits into cluster.copies.
// Nodes with weight: 0 serve later readers from their disks, for the last 64 GiB or 1,024 files that an owner has sent.
//
// A node that loses its parent asks the owner again and resumes at the same byte, after one round trip if the parent
// has stopped, and after 3 s if it is frozen. It leaves a slow parent after about 3 s, or after 10 s on a very slow
// link.
//
// A range of at least 2 MiB that lies far ahead of a whole read of the same file at the same node can wait 3 s for its
// parent, and cost the owner a copy for every node. If both children of the owner are very slow, they can delay the
// others for up to 64 MiB.
package trees

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/host"
	"rookery/node/internal/remote"
	"rookery/node/internal/timing"
	"rookery/node/internal/validity"
)

// maxExtents limits for how many extents a node keeps a distribution tree as their owner. The same limit applies to the
// extents for which the node lists its relays.
const maxExtents = 1024

// extent identifies one extent (a range of bytes with its own owner) of one version of an object.
type extent struct {
	key     object.Hash
	version object.Version
	number  int64
}

func extentOf(key object.Key, v object.Version, offset int64) extent {
	return extent{key.Hash(), v, object.ExtentOf(offset)}
}

// Options describe a node's place in its cluster.
type Options struct {
	Zone string // the node's availability zone; may be empty
	// Outsiders returns how many running nodes own no keys. It must be safe for concurrent use.
	Outsiders func() int
}

// Trees holds one node's state for all trees, both as an owner and as a reader. Safe for concurrent use.
type Trees struct {
	host.Host
	validity *validity.Rules
	remote   *remote.Nodes
	o        Options
	relays   *relays

	referrals, leftParents *metrics.Counter
	sending                atomic.Int64 // the number of long bodies that this node is sending as an owner

	mu    sync.Mutex // guards the trees and their members
	trees cache.LRU[extent, *tree]
}

// New returns a node's Trees.
func New(h host.Host, v *validity.Rules, flights *flight.Table, r *remote.Nodes, o Options) *Trees {
	return &Trees{
		Host: h, validity: v, remote: r, o: o, relays: newRelays(h, flights),
		referrals:   h.Metrics.NewCounter("rookery_tree_referrals_total"),
		leftParents: h.Metrics.NewCounter("rookery_tree_parents_left_total"),
		trees:       cache.LRU[extent, *tree]{Max: maxExtents},
	}
}

// Ask returns the value of ReadRequest.Tree for a client's read. A node joins distribution trees only while it holds a
// lease, which is the leader's permission to serve cached data. The same rule applies to serving copies.
func (t *Trees) Ask(req *object.ReadRequest) object.TreeRequest {
	mayKeep := req.CacheControl == nil || !req.CacheControl.NoStore
	if req.HeadOnly || req.OnlyStored() || req.Key.Variant != "" || !mayKeep || t.remote.IsAlone() ||
		!t.validity.IsLeased(req.Key) {
		return object.TreeRequest{}
	}
	return t.ask(req.Key)
}

func (t *Trees) ask(key object.Key) object.TreeRequest {
	t.relays.noteAsked(key)
	return object.TreeRequest{Role: object.TreeAsk, Zone: t.o.Zone, Keeps: t.Rings.OwnsNothing, IsLoaded: t.isLoaded()}
}

// isLoaded reports whether this node is too busy to be a good parent: it is sending a long body as an owner, or it has
// recently dropped a child.
func (t *Trees) isLoaded() bool {
	dropped := t.relays.droppedAt.Load()
	if t.sending.Load() > 0 {
		return true
	}
	return dropped != nil && time.Since(*dropped) < timing.LoadedFor
}
