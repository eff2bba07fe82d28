// Package passedlists decides in which buckets a node passes lists on without comparing them with the nodes' caches.
//
// That comparison keeps a read from being older than a list. It is needless while every node revalidates each read of
// the bucket. So a node passes a bucket's lists on only while all members announce the same set of such buckets. When
// a bucket leaves the set, a list may already have shown newer versions than the cached ones. Its earlier
// revalidations therefore start no TTL.
package passedlists

import (
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/zeebo/xxh3"

	"rookery/cluster"
	"rookery/internal/config"
	"rookery/internal/object"
)

// gossipDelay is how long the other nodes may go on passing lists on after this node has announced a smaller set.
const gossipDelay = time.Second

// Note stores one value on the node's disk.
type Note interface {
	Load(v any) error
	Save(v any) error
}

// Buckets is a node's set of buckets whose lists are passed on. Only IsPassed is safe for concurrent use.
type Buckets struct {
	note    Note // keeps ended over a restart
	log     *slog.Logger
	cluster atomic.Pointer[cluster.Cluster] // nil until Join
	passed  atomic.Pointer[nameSet]
	// ended has the time at which each bucket left the set. The time is zero for a bucket that is in the set.
	ended map[string]time.Time
}

// nameSet has sorted names, and their hash.
type nameSet struct {
	names []string
	hash  uint64
}

// Open returns the set for a node's first configuration.
func Open(note Note, cfg *config.Config, log *slog.Logger) *Buckets {
	b := &Buckets{note: note, log: log, ended: map[string]time.Time{}}
	if note.Load(&b.ended) != nil {
		for i := range cfg.Buckets { // any bucket may have been in the set
			b.ended[cfg.Buckets[i].Name] = time.Time{}
		}
	}
	b.Use(cfg)
	return b
}

// Join announces the set to a cluster, now and after each change.
func (b *Buckets) Join(c *cluster.Cluster) {
	b.cluster.Store(c)
	b.publish(b.passed.Load().names)
}

// Narrow removes the buckets whose lists the next configuration needs. Call it before Ended, which it may change.
func (b *Buckets) Narrow(next *config.Config) {
	before := b.passed.Load().names
	kept := slices.DeleteFunc(namesOf(next), func(name string) bool { return !slices.Contains(before, name) })
	b.publish(kept) // no list is passed on after the time that set records
	b.set(kept)
}

// Use makes the set that of a configuration which the node uses.
func (b *Buckets) Use(cfg *config.Config) { b.set(namesOf(cfg)) }

// Ended returns when a bucket last left the set, or the zero time.
func (b *Buckets) Ended(bucket string) time.Time { return b.ended[bucket] }

// IsPassed reports whether no node needs the entries of a list of the configured bucket that S3 has just sent.
func (b *Buckets) IsPassed(bucket string) bool {
	own, c := b.passed.Load(), b.cluster.Load()
	if _, has := slices.BinarySearch(own.names, bucket); !has || c == nil {
		return false
	}
	differs := func(m cluster.Member) bool { return m.State != cluster.Failed && m.PassedLists != own.hash }
	return !slices.ContainsFunc(c.Members(), differs)
}

// namesOf returns the sorted names of the buckets in which no read depends on a list.
func namesOf(cfg *config.Config) (names []string) {
	mayServeCached := func(f *object.Freshness) bool { return !f.AlwaysRevalidates() }
	for i := range cfg.Buckets {
		b := &cfg.Buckets[i]
		usesLists := b.Lists > 0 || b.Prefetch || b.WritePolicy().IsExclusive
		if !usesLists && !b.ClientCacheControl && !b.HasPolicy(mayServeCached) {
			names = append(names, b.Name)
		}
	}
	slices.Sort(names)
	return names
}

// set replaces the set. A bucket joins it only after the disk has recorded that.
func (b *Buckets) set(names []string) {
	before, now := maps.Clone(b.ended), time.Now().Round(0)
	if c := b.cluster.Load(); c != nil && len(c.Members()) > 1 {
		now = now.Add(gossipDelay)
	}
	for name, ended := range before {
		if ended.IsZero() {
			b.ended[name] = now
		}
	}
	for _, name := range names {
		b.ended[name] = time.Time{}
	}
	if !maps.Equal(before, b.ended) {
		if err := b.note.Save(b.ended); err != nil {
			b.log.Warn("recording the buckets without a TTL failed, so their lists take longer", "err", err)
			names = nil
		}
	}
	b.publish(names)
}

func (b *Buckets) publish(names []string) {
	own := &nameSet{names, xxh3.HashString(strings.Join(names, "\n"))}
	b.passed.Store(own)
	if c := b.cluster.Load(); c != nil {
		_ = c.SetPassedLists(own.hash) // fails only if the node is closing
	}
}
