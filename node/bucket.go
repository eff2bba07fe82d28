package node

import (
	"context"
	"sync"
	"time"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/lists"
	"rookery/node/internal/tiers"
)

// Bucket is the part of a bucket's configuration that a node needs.
type Bucket struct {
	Origin Origin
	// Place is the origin ID, which identifies the S3 bucket as in object.Key. Nothing that was stored or
	// requested for one origin ID is used for another.
	Place     uint64
	Freshness object.Freshness
	Rules     object.FreshnessRules // instead of Freshness, for the names that match
	Retry     Retry
	// Parallel is how many parts of a large object are fetched at once for one reader; 0 means 1.
	Parallel int
	// TagHeaders are the response headers that contain an object's cache tags, in canonical form.
	TagHeaders []string
	// StaleWithoutLease allows stored objects to be served without a lease, even if they were
	// purged.
	StaleWithoutLease bool
	// Lists is how long a list of names is cached; 0 means not at all.
	Lists time.Duration
	// Tier is asked before S3, and gets the objects that S3 sends; nil for none.
	Tier Tier
	// Tiers says where objects may be cached. Without the disk, larger ones than the other tiers take are not.
	Tiers object.Tiers
}

// Retry is a bucket's policy for requests to S3 that failed temporarily.
type Retry = flight.Retry

// DefaultStallLimit is the default of Retry.StallLimit.
const DefaultStallLimit = flight.DefaultStallLimit

// bucket is a Bucket in use. Immutable except for its counters.
type bucket struct {
	Bucket
	home    nodeID
	name    string
	s3      *flight.S3
	queries lists.Bucket
	count   *bucketCounters
	tier    *tiers.Bucket // nil without a Tier
	// isRemoved: the bucket is no longer configured. Reads that began before may continue.
	isRemoved bool
	// warnOriginID logs once that another node is configured with another origin ID.
	warnOriginID *sync.Once
}

// nodeID tells apart the nodes of one process, which may pass contexts to each other.
type nodeID *byte

// hasTier reports whether the bucket's tier may have the key. b may be nil.
func (b *bucket) hasTier(key object.Key) bool { return b != nil && b.tier.MayHave(key) }

// fromKey is the context key for the bucket that a read began with.
type fromKey struct{}

// within returns a context for reads that begin with the bucket.
func (b *bucket) within(ctx context.Context) context.Context {
	if ctx.Value(fromKey{}) == b {
		return ctx
	}
	return context.WithValue(ctx, fromKey{}, b)
}

// bucketSet has the buckets of one configuration. Immutable.
type bucketSet struct {
	byName map[string]*bucket // including removed ones
}

// configured returns the bucket of that name, or else the wildcard bucket (object.Every), or nil.
func (s *bucketSet) configured(name string) *bucket {
	if b := s.byName[name]; b != nil && !b.isRemoved {
		return b
	}
	if b := s.byName[object.Every]; b != nil && !b.isRemoved {
		return b
	}
	return nil
}

// find is like configured, but also returns removed buckets, for reads that began before the removal.
func (s *bucketSet) find(name string) *bucket {
	if b := s.configured(name); b != nil {
		return b
	}
	if b := s.byName[name]; b != nil {
		return b
	}
	return s.byName[object.Every]
}

// tiersForStore returns the argument of store.UseTiers. It is nil if all buckets have memory and disk.
func (s *bucketSet) tiersForStore() func(object.Key) object.Tiers {
	for _, b := range s.byName {
		if b.Tiers.NoMemory || b.Tiers.NoDisk {
			return s.tiers
		}
	}
	return nil
}

// tiers returns the tiers of a key. A read that began before its bucket was removed keeps that bucket's tiers, even if
// the wildcard bucket has the name now.
func (s *bucketSet) tiers(key object.Key) object.Tiers {
	b := s.byName[key.Bucket]
	if b == nil || b.Place != key.Place {
		b = s.find(key.Bucket)
	}
	if b == nil {
		return object.Tiers{}
	}
	return b.Tiers
}
