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
	"rookery/node/internal/host"
)

// Origin sends requests to the S3 behind a bucket. node.Origin documents the methods.
type Origin interface {
	flight.Getter
	Head(ctx context.Context, key object.Key, ifNoneMatch string) (*object.Info, error)
	Query(ctx context.Context, q object.Query) (*object.Document, error)
}

// Tier is an external cache, such as Redis, that stores a bucket's objects as records. node.Tier documents the methods.
type Tier interface {
	Get(ctx context.Context, key object.Key) (record []byte, err error)
	Put(ctx context.Context, key object.Key, record []byte) error
	MaxSize() int64
}

// Bucket is the internal form of a node.Bucket; see that type for the meaning of the settings. A Bucket is immutable,
// except for its counters and HasDateless304s.
type Bucket struct {
	Name              string
	Origin            Origin
	OriginID          uint64
	Freshness         object.Freshness
	Rules             object.FreshnessRules
	Retry             flight.Retry
	Parallel          int
	HasVariants       bool
	TagHeaders        []string
	StaleWithoutLease bool
	Lists             time.Duration
	Tier              Tier
	Tiers             object.Tiers
	Writes            object.WritePolicy

	// Home identifies the node that this bucket belongs to. Several nodes in one process may pass contexts to each
	// other, so a bucket found in a context may belong to another node.
	Home      *host.Tasks
	S3        *flight.S3
	Count     *Counters
	TierCount *TierCounters // nil without a Tier
	// HasDateless304s is set once the store has sent a 304 without Last-Modified, which cannot show new headers.
	HasDateless304s *atomic.Bool
	// IsRemoved is true if the bucket is no longer configured. Reads that began before the removal may continue.
	IsRemoved bool
	// IsUpload is true if Origin is a wrapper that serves an object from the bytes that a client has just uploaded.
	IsUpload bool
	// WarnOriginID ensures that the node warns only once about a peer that maps this bucket's name to another S3
	// bucket.
	WarnOriginID *sync.Once
}

// HasTier reports whether the bucket has an external cache tier that may hold the key. b may be nil.
//
// A tier holds no variants (objects that the node derives from a source object). After the council has changed, each
// record in the tier must be revalidated at S3. S3 has no variants, so a variant is derived from its source again
// instead. A tier also holds no keys with a part number, because no bytes are cached under such keys.
func (b *Bucket) HasTier(key object.Key) bool {
	return b != nil && b.Tier != nil && key.Variant == "" && key.Part == 0
}

// fromKey is the context key under which Within stores a read's Bucket.
type fromKey struct{}

// Within returns a context that carries b. A read with this context keeps using b, even if the configuration is
// reloaded during the read.
func (b *Bucket) Within(ctx context.Context) context.Context {
	if Of(ctx) == b {
		return ctx
	}
	return context.WithValue(ctx, fromKey{}, b)
}

// Of returns the Bucket that Within has stored in ctx, or nil.
func Of(ctx context.Context) *Bucket {
	b, _ := ctx.Value(fromKey{}).(*Bucket)
	return b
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
