// Package buckets holds the buckets of a node's configuration, and their counters.
package buckets

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/timing"
)

// Origin is a bucket's S3. Errors are *object.OriginError, object.ErrGone (S3 no longer has the requested version),
// object.ErrBroken, or the context's error. The Origin must apply its own timeouts to every wait for S3. Safe for
// concurrent use.
type Origin interface {
	// Head returns the object's info.
	Head(ctx context.Context, key object.Key, a object.Attempt) (*object.Info, error)
	// Get starts one GET. The caller closes the response's Body, which returns exactly Length bytes or an error.
	Get(ctx context.Context, fetch object.Fetch, a object.Attempt) (*object.Fetched, error)
	// Query returns a document, such as a list of names.
	Query(ctx context.Context, q object.Query, a object.Attempt) (*object.Document, error)
}

// Tier is a store outside the cluster that outlives its nodes, such as Redis. It holds one opaque record for each key.
// The tier may lose records or return outdated ones, because the node checks each record against the purges that the
// node has applied. Get and Put must limit their own duration, and fail at once while the store is known to be down.
// Safe for concurrent use.
type Tier interface {
	// Get returns the key's record, which the caller then owns. The record is empty if there is none.
	Get(ctx context.Context, key object.Key) (record []byte, err error)
	// Put replaces the key's record. It does not keep record.
	Put(ctx context.Context, key object.Key, record []byte) error
	// MaxSize returns the size of the largest object that the tier accepts. A record is up to node.RecordOverhead
	// bytes longer than its object.
	MaxSize() int64
}

// Bucket is one bucket in one configuration of a node. Once node.Node.Prepare has returned it, only its counters and
// Heads change.
type Bucket struct {
	Origin Origin
	// OriginID identifies the bucket at S3; see object.Key. Keys with different origin IDs
	// never share cached data or requests in progress.
	OriginID  uint64
	Freshness object.Freshness
	// Rules override Freshness for the object names that the rules match.
	Rules object.FreshnessRules
	// IsFollowed is nil unless the lifetimes hold only while the cluster gets the store's events. It then reports
	// whether they hold now.
	IsFollowed func() bool
	// Observe is called with each info that S3 sends or confirms. It must not block, and may be nil.
	Observe func(*object.Info)
	Retry   flight.Retry
	// Parallel is how many parts of a large object are fetched at once for one reader; 0 means 1.
	Parallel int
	// IsSparse makes the node fetch only the blocks that readers need, even from a chunk that has had several misses.
	IsSparse bool
	// RevalidatesByGet says that a whole object is revalidated with a conditional GET instead of a HEAD. It is for
	// origins that are not S3, and whose HEADs may be dear or unreliable.
	RevalidatesByGet bool
	// IsPlainHTTP says that the bytes may come from S3 without TLS, so that they can be damaged on the way.
	IsPlainHTTP bool
	// HasVariants says that the nodes may derive variants from the bucket's objects.
	HasVariants bool
	// TagHeaders are the response headers that contain an object's cache tags, in canonical form.
	TagHeaders []string
	// StaleWithoutLease lets the node serve stored objects while it has no lease from the cluster's leader. The node
	// may then have missed a purge, and so may serve purged objects.
	StaleWithoutLease bool
	// Lists is how long the node caches a listing of object names. 0 means that listings are not cached.
	Lists time.Duration
	// PassesLists reports whether no node needs the entries of a list that S3 has just sent. It may be nil.
	PassesLists func() bool
	// Tier is an external cache, or nil. The node looks there before it asks S3, and stores there the objects that S3
	// sends.
	Tier Tier
	// Tiers says which storage (memory, disk or Redis) may cache the objects. If Tiers excludes the disk, an object
	// that is too large for the remaining storage is not cached.
	Tiers object.Tiers
	// Writes says how the cache uses the objects that clients write to S3 through the cluster.
	Writes object.WritePolicy

	// The node sets the following fields.

	// Unfollowed and UnfollowedRules replace Freshness and Rules while IsFollowed returns false.
	Unfollowed      object.Freshness
	UnfollowedRules object.FreshnessRules

	Name      string
	S3        *flight.S3
	Count     *Counters
	TierCount *TierCounters // nil without a Tier
	Heads     *Heads
	// IsRemoved is true if the bucket is no longer configured. Reads that began before the removal may continue.
	IsRemoved bool
	// IsUpload is true if Origin is a wrapper that serves an object from the bytes that a client has just uploaded.
	IsUpload bool
	// WarnOriginID ensures that the node warns only once about a peer that maps this bucket's name to another S3
	// bucket.
	WarnOriginID *sync.Once
}

// distrustAfter is how many GETs in a row must contradict a HEAD before HEADs are avoided. Fewer can happen by chance.
const distrustAfter = 3

// Heads records whether a bucket's origin responds to HEADs as it does to GETs. Safe for concurrent use.
type Heads struct {
	failures  atomic.Int32
	failedAt  atomic.Pointer[time.Time]
	areProven atomic.Bool
}

// Fail records that a GET has shown the cached version, although the HEAD before it had not.
func (h *Heads) Fail(now time.Time) {
	h.failedAt.Store(&now)
	h.failures.Add(1)
	h.areProven.Store(false)
}

// Succeed records that a HEAD has shown the cached version.
func (h *Heads) Succeed() {
	if !h.areProven.Load() { // spare the cores a write to the same memory for each revalidation
		h.failures.Store(0)
		h.areProven.Store(true)
	}
}

// AreProven reports whether a HEAD has succeeded, and none has failed since.
func (h *Heads) AreProven() bool { return h.areProven.Load() }

// AreTrusted reports whether a HEAD should be tried. That is false for a while after several have failed in a row.
func (h *Heads) AreTrusted(now time.Time) bool {
	return h.failures.Load() < distrustAfter || now.Sub(*h.failedAt.Load()) >= timing.DistrustHeadsFor
}

// HasFallenBack reports whether the bucket's lifetimes are suspended, because the store's events do not arrive. Call it
// before checking the purges.
func (b *Bucket) HasFallenBack() bool { return b.IsFollowed != nil && !b.IsFollowed() }

// HasTier reports whether the bucket has an external cache tier that may hold the key. b may be nil.
//
// A tier holds no variants (objects that the node derives from a source object). After the council has changed, each
// record in the tier must be revalidated at S3. S3 has no variants, so a variant is derived from its source again
// instead. A tier also holds no keys with a part number, because no bytes are cached under such keys.
func (b *Bucket) HasTier(key object.Key) bool {
	return b != nil && b.Tier != nil && key.Variant == "" && key.Part == 0
}

// Set maps names to the buckets of one configuration, including the buckets that a reload has removed. Immutable.
type Set map[string]*Bucket

// Configured returns the bucket of that name, or else the wildcard bucket (object.Every), or nil.
func (s Set) Configured(name string) *Bucket {
	if b := s[name]; b != nil && !b.IsRemoved {
		return b
	}
	if b := s[object.Every]; b != nil && !b.IsRemoved {
		return b
	}
	return nil
}

// Find is like Configured, but also returns removed buckets, for reads that began before the removal.
func (s Set) Find(name string) *Bucket {
	if b := s.Configured(name); b != nil {
		return b
	}
	return cmp.Or(s[name], s[object.Every])
}

// TiersForStore returns the function to pass to store.UseTiers. It is nil if all buckets use both memory and disk.
func (s Set) TiersForStore() func(object.Key) object.Tiers {
	for _, b := range s {
		if b.Tiers.NoMemory || b.Tiers.NoDisk {
			return s.tiers
		}
	}
	return nil
}

// tiers returns whether a key may be cached in memory and on disk. If a reload has removed the key's bucket, reads that
// began before the reload keep the removed bucket's setting. This holds even if the wildcard bucket now serves the same
// bucket name.
func (s Set) tiers(key object.Key) object.Tiers {
	b := s[key.Bucket]
	if b == nil || b.OriginID != key.OriginID {
		b = s.Find(key.Bucket)
	}
	if b == nil {
		return object.Tiers{}
	}
	return b.Tiers
}
