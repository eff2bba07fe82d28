package node

import (
	"slices"
	"sync"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/lists"
	"rookery/node/internal/tiers"
)

// Buckets is the configuration of all buckets at one time. A read uses the same Buckets from
// beginning to end, even if they are replaced meanwhile. Immutable, and safe for concurrent use.
type Buckets struct {
	set      bucketSet
	router   *router
	variants *variantReader
	lists    *lists.Cache
}

// Prepare returns Buckets for Use. It does not change the node. If it is called twice, only the
// second result may be used afterwards.
func (n *Node) Prepare(configured map[string]Bucket) *Buckets {
	next := bucketSet{byName: make(map[string]*bucket, len(configured))}
	before := n.validity.buckets.Load()
	for name, b := range configured {
		next.byName[name] = n.newBucket(name, b, before.byName[name])
	}
	for name, b := range before.byName {
		if _, isConfigured := configured[name]; !isConfigured {
			removed := *b
			removed.isRemoved = true
			next.byName[name] = &removed
		}
	}
	return &Buckets{set: next, router: n.router, variants: n.variants, lists: n.lists}
}

// newBucket returns a bucket that takes over the counters and retries of before, which may be nil.
func (n *Node) newBucket(name string, b Bucket, before *bucket) *bucket {
	own := &bucket{Bucket: n.limitedToTiers(b), home: n.validity.id, name: name, warnOriginID: new(sync.Once)}
	if before == nil {
		own.count = newBucketCounters(n.metrics, name)
	} else {
		own.count = before.count
	}
	own.s3 = &flight.S3{Getter: b.Origin, Context: n.tasks.ctx, FormerBytes: own.count.formerBytes}
	if before == nil || before.Retry != b.Retry {
		own.s3.Retries = flight.NewRetries(b.Retry, name, n.now, n.metrics)
	} else {
		own.s3.Retries = before.s3.Retries
	}
	if b.Tier != nil {
		own.tier = tiers.NewBucket(own.Tier, own.s3, n.metrics, name)
	}
	own.queries = lists.Bucket{Origin: b.Origin, Retries: own.s3.Retries, TTL: b.Lists}
	return own
}

// limitedToTiers returns the bucket's settings such that an object that fits none of its tiers is not cacheable. Each
// reader of such an object gets its own GET, which needs no memory and suits any speed of reading. The path for a
// full disk would share the GET, but it has a sixteenth of cache.memory for all readers, and fetches chunks again if
// more of them are slow.
func (n *Node) limitedToTiers(b Bucket) Bucket {
	if b.Tiers.NoRedis {
		b.Tier = nil
	}
	if !b.Tiers.NoDisk {
		return b
	}
	var largest int64
	if !b.Tiers.NoMemory {
		largest = n.store.Stats().HotObjectBytes
	}
	if b.Tier != nil {
		largest = max(largest, b.Tier.MaxSize())
	}
	limit := func(f *object.Freshness) {
		if f.MaxSize == 0 || f.MaxSize > largest {
			f.MaxSize = largest
		}
		f.Unstored = f.Unstored || largest == 0
	}
	limit(&b.Freshness)
	b.Rules = slices.Clone(b.Rules)
	for i := range b.Rules {
		limit(&b.Rules[i].Freshness)
	}
	return b
}

// Use replaces the buckets for new reads, for other nodes, and for background work. Reads that
// have begun keep the former ones. If a bucket has another Origin now, cached 404s and 403s are
// dropped, because the new one may have other credentials.
func (n *Node) Use(b *Buckets) {
	n.using.Lock()
	defer n.using.Unlock()
	n.store.UseTiers(b.set.tiersForStore()) // first, so that no read of a new bucket finds the store without its tiers
	before := n.validity.buckets.Swap(&b.set)
	n.inUse.Store(b)
	if before == nil {
		return
	}
	for name, old := range before.byName {
		if old.Origin != b.set.byName[name].Origin {
			n.entries.negative.clear()
			return
		}
	}
}

// Buckets returns the buckets in use.
func (n *Node) Buckets() *Buckets { return n.inUse.Load() }

// Placed returns the key with the origin ID (Place) of its configured bucket.
func (n *Node) Placed(key object.Key) object.Key {
	key.Place = 0
	if b := n.validity.buckets.Load().configured(key.Bucket); b != nil {
		key.Place = b.Place
	}
	return key
}
