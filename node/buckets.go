package node

import (
	"reflect"
	"slices"
	"sync"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
	"rookery/node/internal/lists"
	"rookery/node/internal/tiers"
	"rookery/node/internal/variants"
)

// Bucket is one bucket of a node. The caller sets its settings, and Node.Prepare sets the other fields.
type Bucket = buckets.Bucket

// Origin is a bucket's S3.
type Origin = buckets.Origin

// Tier is a store outside the cluster that outlives its nodes, such as Redis.
type Tier = buckets.Tier

// Retry is a bucket's policy for requests to S3 that failed temporarily.
type Retry = flight.Retry

// DefaultStallLimit is the default of Retry.StallLimit.
const DefaultStallLimit = flight.DefaultStallLimit

// RecordOverhead is the maximum number of bytes that a record in a Tier adds to the object's size.
const RecordOverhead = tiers.Overhead

// Buckets is the configuration of all buckets at one time. A read uses the same Buckets from beginning to end, even if
// Node.Use installs new Buckets meanwhile. Immutable, and safe for concurrent use.
type Buckets struct {
	set      buckets.Set
	router   *router
	variants *variants.Reader
	lists    *lists.Cache
}

// Prepare builds the Buckets for a configuration, to be passed to Use. It does not change the node. If Prepare is
// called twice, only the second result may be used afterwards.
func (n *Node) Prepare(configured map[string]Bucket) *Buckets {
	next, before := make(buckets.Set, len(configured)), n.Buckets().set
	for name, b := range configured {
		next[name] = n.newBucket(name, b, before[name])
	}
	for name, b := range before {
		if next[name] == nil {
			removed := *b
			removed.IsRemoved = true
			next[name] = &removed
		}
	}
	return &Buckets{set: next, router: n.router, variants: n.variants, lists: n.lists}
}

// newBucket completes a configured bucket. before is the same bucket in the previous configuration, or nil. The new
// bucket keeps the previous retry state if the retry policy is unchanged.
func (n *Node) newBucket(name string, configured Bucket, before *Bucket) *Bucket {
	b, h := n.limitedToTiers(configured), n.parts.Host
	b.Name, b.Count = name, buckets.NewCounters(h.Metrics, name)
	b.WarnOriginID, b.Heads = new(sync.Once), new(buckets.Heads)
	if b.IsFollowed != nil {
		b.Unfollowed, b.UnfollowedRules = b.Freshness.Unfollowed(), b.Rules.Unfollowed()
	}
	b.S3 = &flight.S3{
		Origin: b.Origin, Context: h.Tasks.Context, FormerBytes: b.Count.FormerBytes, IsSparse: b.IsSparse,
	}
	if before == nil || before.Retry != b.Retry {
		b.S3.Retries = flight.NewRetries(h.Tasks.Context, b.Retry, name, h.Now, h.Metrics)
	} else {
		b.S3.Retries = before.S3.Retries
	}
	if configured.Tier != nil {
		b.TierCount = buckets.NewTierCounters(h.Metrics, name)
	}
	return &b
}

// limitedToTiers adjusts the bucket's settings so that an object is not cacheable if it fits in none of the storage
// tiers (memory, disk, Redis) that the bucket allows.
//
// Each reader of an uncacheable object gets its own GET, which needs no memory and works at any reading speed. The
// alternative is to treat the object as if the disk were full, which would let readers share one GET. But all such
// readers together would have only a sixteenth of cache.memory, so chunks would be fetched again if several readers
// were slow.
func (n *Node) limitedToTiers(b Bucket) Bucket {
	if b.Tiers.NoRedis {
		b.Tier = nil
	}
	if !b.Tiers.NoDisk {
		return b
	}
	var largest int64
	if !b.Tiers.NoMemory {
		largest = n.parts.Store.Stats().HotObjectBytes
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

// Use makes b the configuration for new reads, for requests from other nodes, and for background work. Reads in
// progress keep the previous buckets. Use drops all cached 404s and 403s if any bucket's lifetimes have changed. It
// also drops them if any bucket's Origin has changed, because the new Origin may have different credentials.
func (n *Node) Use(b *Buckets) {
	n.using.Lock()
	defer n.using.Unlock()
	// Tell the store which storage tiers each bucket allows, before any read can use a new bucket.
	n.parts.Store.UseTiers(b.set.TiersForStore())
	before := n.parts.validity.Buckets.Swap(&b.set)
	n.inUse.Store(b)
	if before == nil {
		return
	}
	for name, old := range *before {
		if now := b.set[name]; old.Origin != now.Origin ||
			!reflect.DeepEqual(old.Freshness, now.Freshness) || !reflect.DeepEqual(old.Rules, now.Rules) {
			n.parts.entries.Negative.Clear()
			return
		}
	}
}

// Buckets returns the buckets in use.
func (n *Node) Buckets() *Buckets { return n.inUse.Load() }

// WithOriginID returns the key with the origin ID of its bucket, or with 0 if that bucket is not
// configured.
func (n *Node) WithOriginID(key object.Key) object.Key {
	key.OriginID = 0
	if b := n.Buckets().set.Configured(key.Bucket); b != nil {
		key.OriginID = b.OriginID
	}
	return key
}

// Reads counts the reads of one bucket since the node started.
type Reads struct {
	// These fields count the reads that this node has answered, for its own clients and for other nodes.
	Hot, Disk, Misses, Bypassed, Collapsed uint64
	// PeerHits and PeerMisses count the reads of this node's clients that other nodes have answered.
	PeerHits, PeerMisses uint64
	// Redis counts the hits in the Tier. RedisMisses equals Misses if the bucket has a Tier, and is 0 otherwise.
	Redis, RedisMisses uint64
}

// Reads returns the counts of all configured buckets.
func (n *Node) Reads() map[string]Reads {
	all := make(map[string]Reads)
	for name, known := range n.Buckets().set {
		if known.IsRemoved {
			continue
		}
		b := known.Count
		reads := Reads{
			Hot: b.Hot.Get(), Disk: b.Disk.Get(), Misses: b.Misses.Get(), Bypassed: b.Bypassed.Get(),
			Collapsed: b.Collapsed.Get(), PeerHits: b.PeerHits.Get(), PeerMisses: b.PeerMisses.Get(),
			Redis: b.Redis.Get(),
		}
		if known.Tier != nil {
			reads.RedisMisses = reads.Misses
		}
		all[name] = reads
	}
	return all
}
