package node

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/lib/machine"
	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/purge"
	"rookery/node/internal/lists"
	"rookery/node/internal/variants"
	"rookery/ring"
	"rookery/store"
)

// Peers sends operations to other nodes. An error that matches object.ErrUnreachable means that the other node did not
// answer, and the caller may ask a different node. Safe for concurrent use.
type Peers interface {
	Do(ctx context.Context, node string, op peerop.Operation) (*object.Result, error)
}

// Announcer passes S3's object listings to the other nodes. Safe for concurrent use.
type Announcer interface {
	// Announce makes every other node call ApplyListing with l, after converting l.Sent to that node's clock. Announce
	// returns when all nodes have applied the listing, or after a short wait. It does not modify the listing.
	// A listing without entries and without a scope only serves statistics, so Announce may delay or drop it.
	Announce(ctx context.Context, l *object.Listing)
}

// ListOwners reads cached lists from other nodes. Safe for concurrent use.
type ListOwners interface {
	// OpenList calls OpenOwnList on another node, with a timeout. The result has a Body, which the caller closes. Its
	// Info.Validated is converted to this node's clock.
	OpenList(ctx context.Context, node string, q object.Query, onlyIfCached bool) (*object.Result, error)
}

// Deriver makes variants, which are objects derived from another object, such as resized images. Safe for concurrent
// use.
type Deriver interface {
	// Derive makes the variant that key.Variant describes. Several readers may wait for the variant, so ctx does not
	// belong to any one reader. Derive must therefore limit its own time, memory and concurrency. Errors are
	// *object.DeriveError, object.ErrCannotDerive, object.ErrBusy, or errors from source.Open and from the bodies that
	// it returns. Any other error reaches clients as a 500.
	Derive(ctx context.Context, key object.Key, source object.Original) (*object.Derived, error)
}

// Options are the arguments of New. Store, Ring, Purges and Buckets are required. Peers may be
// nil for a single node.
type Options struct {
	Name  string // this node's name in the ring
	Zone  string // this node's zone; may be empty
	Store *store.Store
	// OwnsNothing says that the node is in no ring. It then uses its whole disk to cache the objects that its own
	// clients read.
	OwnsNothing bool
	// Outsiders returns how many running nodes are in no ring, and so own no objects. A nil function stands for 0.
	Outsiders func() int
	// Ring assigns objects to their owners. If each zone has its own owners, then Ring has the nodes of this zone and
	// AllZones has the nodes of all zones. Otherwise AllZones is nil.
	Ring, AllZones *ring.Ring
	// SharedSize returns the largest size at which an object has a single owner that all zones share. It returns
	// math.MaxInt64 if all objects have a single owner. If SharedSize is nil, each object has an owner in each zone.
	SharedSize func() int64
	// Purges holds this node's copy of the purge log, and this node's lease. The council (the nodes that agree on the
	// purge log) updates Purges.
	Purges *purge.State
	Peers  Peers
	// LacksS3 reports whether a node, which may be this node, cannot use a bucket's S3 or has a slow path to S3.
	// OffersS3 reports whether a node can fetch from the bucket's S3 for other nodes. The misses of a node that lacks
	// S3 are fetched by those of its successors that offer S3. The functions must not block. Set both or neither.
	LacksS3, OffersS3 func(node, bucket string) bool
	// Announcer passes object listings to the other nodes. It may be nil for a single node.
	Announcer Announcer
	// ListOwners reads cached object listings from other nodes. If it is nil, this node fetches all listings itself.
	ListOwners ListOwners
	// Purge requests a cluster-wide purge, and returns when the purge is complete or the duration wait has passed. The
	// node calls Purge when S3 has replaced a stored version. If Purge is nil, the node only drops that version
	// locally.
	Purge func(ctx context.Context, o purge.Order, wait time.Duration) error
	// Changed is called when a response from S3 shows that the cached version old is gone, although no purge covers
	// that version. Changed is not called if the version has merely reached the expiration date that S3 had announced.
	// If old is zero, the node had cached a 404. Changed must not
	// block, and may be nil.
	Changed func(key object.Key, old object.Version)
	Buckets map[string]Bucket
	// Deriver makes variants, such as resized images. If it is nil, other nodes make the variants.
	Deriver Deriver
	// FlightBytes limits the memory of fetches from S3. It must be at least one chunk.
	FlightBytes int64
	// DocumentBytes limits the memory of documents, which are S3's responses to queries such as lists. Half of this
	// memory is for cached lists. 0 means no limit, and no cached lists.
	DocumentBytes int64
	// FinishBytes is how many more bytes a fetch from S3 may read after its last reader has left.
	FinishBytes int64
	// MaxWaiting limits how many reads may wait for S3 or another node before their first byte. Further reads fail with
	// object.ErrBusy. 0 means no limit.
	MaxWaiting int
	Now        func() time.Time
	Log        *slog.Logger
	Metrics    *metrics.Set
	// Transitions counts the state transitions of fetches, for tests. It may be nil.
	Transitions *machine.Counts
}

// Node answers reads. Safe for concurrent use.
type Node struct {
	// Node passes each call to one of its parts, which doc.go lists. Node itself owns only the configuration of the
	// buckets.
	parts    base
	lists    *lists.Cache
	owner    *owner
	router   *router
	variants *variants.Reader

	using sync.Mutex // held while Use replaces inUse and validity.Buckets
	inUse atomic.Pointer[Buckets]
}

// New returns a node that can answer reads. Close it before its Store.
func New(o Options) (*Node, error) {
	if o.Purges == nil {
		return nil, errors.New("node: Options.Purges is required, or purged objects would be served")
	}
	if o.FlightBytes < object.ChunkBytes {
		return nil, errors.New("node: Options.FlightBytes must be at least one chunk")
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Outsiders == nil {
		o.Outsiders = func() int { return 0 }
	}
	if o.Changed == nil {
		o.Changed = func(object.Key, object.Version) {}
	}
	o.Log, o.Metrics = cmp.Or(o.Log, slog.New(slog.DiscardHandler)), cmp.Or(o.Metrics, metrics.NewSet())
	n := assemble(&o)
	n.Use(new(Buckets))
	n.Use(n.Prepare(o.Buckets))
	return n, nil
}

// Close stops all fetches and waits until they have ended. Bodies that are still being read
// fail.
func (n *Node) Close() error {
	n.parts.Tasks.Stop()
	n.parts.flights.Close()
	n.parts.Tasks.Wait()
	return nil
}

// Bound changes Options.MaxWaiting, the limit on the number of reads that wait for S3 or another node.
func (n *Node) Bound(maxWaiting int) { n.parts.Gate.SetLimit(maxWaiting) }

// KeepCopies limits the disk space for copies of other nodes' large objects, in bytes. This node makes no
// copies until KeepCopies is called.
func (n *Node) KeepCopies(bytes int64) { n.parts.copies.MaxBytes.Store(bytes) }

// UseDeriver replaces Options.Deriver for the variants that are made from now on. d may be nil.
func (n *Node) UseDeriver(d Deriver) { n.variants.UseDeriver(d) }

// Flights returns how many fetches from S3 are in progress, and the memory that they use.
func (n *Node) Flights() (count int, bytes int64) {
	l := n.parts.flights.Load()
	return l.Fetches, l.Bytes
}

// HalfFree reports whether the node has capacity to spare: at least half of the memory for fetches is free, and at most
// half of Options.MaxWaiting reads are waiting. Background work should pause while HalfFree returns false.
func (n *Node) HalfFree() bool { return n.parts.flights.HalfFree() && n.parts.Gate.HalfFree() }

// HandOver offers the objects that this node used to own to their new owners, which may copy them. Call it after this
// node has left the ring. It offers the most useful objects first, in the order of store.Records. It returns when it
// has offered all objects, or soon after ctx has ended.
func (n *Node) HandOver(ctx context.Context) { n.parts.remote.HandOver(ctx) }
