// Package tiers reads and writes the records of objects in a tier, which is a store outside the cluster, such as Redis.
// A record has an object's info (size and headers) and all of the object's bytes (format.go).
//
// A fetch of an object's info reads the record from the tier, and keeps the record in memory for the readers that wait
// for the fetch (read.go). The readers validate the record's info as they would a locally stored info. Their fetch of
// the object's chunks then takes the bytes from the record, as if the bytes came from the key's former owner. Objects
// that S3 sends are written to the tier in the background (write.go). Package node, not this package, decides when a
// tier is asked.
//
// # Reading
//
// Only the key's owner, or a successor in its place, asks the tier. It does so once for a read, and never for a read
// with no-store or only-if-cached.
//
// S3 gets no request if the record is fresh and of this council, and the node has a lease. S3 gets the request of a
// miss if the record is missing, invalid, or covered by a hard purge of this council. S3 gets a HEAD if the record:
//
//   - is stale, covered by a soft purge or a merged purge mark, or of another council;
//   - may differ from what S3 or a listing last showed this node, or was validated in the future;
//   - is read without a lease, during a pending write, or while the node's stored info is purged.
//
// An outdated record of another council causes no purge. No purge could cover that record, so each read of a deleted
// object would otherwise order a purge.
//
// # Writing
//
// If S3 sends the whole object, or accepts an upload that is cached, the node writes the record from the same bytes. If
// S3 sends a range, the node first fetches the other bytes, unless a tier has failed within the last second.
//
// If S3 reports no change of an object whose bytes are all stored or in a record, the node writes the record only if
// that is of another council, purged or partial, or if half of its TTL has passed. For objects that are never fresh, it
// does so once a minute.
//
// Variants are not written. Another council could not revalidate them at S3, and clients could displace the originals
// by requesting many variants.
//
// # Memory
//
// Reads and writes of records each get a quarter of the memory for fetches, so slow writes delay no read. A write is
// dropped after a second without memory, or if 1,024 others are under way. A read without memory keeps only the
// record's info, and gets the bytes from S3 unless memory becomes free within a second. Records that are still arriving
// are limited only by the number of connections.
//
// # Accepted limits
//
//   - A node notices that a restored record is outdated only from purges, from listings since its start, and for the
//     last 10,000 keys for which S3 has sent a response. Otherwise it may serve the record while that is fresh.
//   - Keys share 16,384 slots for the entries of listings. A collision makes the node revalidate a record once.
//   - Two councils that read one object keep replacing each other's record, at one request to S3 each time.
package tiers

import (
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
	"rookery/node/internal/entries"
	"rookery/node/internal/host"
	"rookery/node/internal/timing"
	"rookery/node/internal/validity"
)

// maxKeys limits the number of keys in Records.answers and in Records.stored. Each key needs about 200 bytes.
const maxKeys = 10_000

// Records reads and writes the records in the buckets' external tiers, such as Redis. It keeps a record in memory while
// reads are using that record. To avoid needless writes, it also remembers for each key which record the tier holds, or
// which record this node is writing to the tier. Safe for concurrent use.
type Records struct {
	host.Host
	validity *validity.Rules
	entries  *entries.Cache
	flights  *flight.Table

	readMemory, writeMemory *flight.RecordMemory

	mu sync.Mutex
	// held has the records that reads are currently using, the newest for each key. Keeping a record here lets a read
	// get both the info and the bytes with a single request to the tier.
	held map[object.Hash]*Record
	// answers records which version S3 last returned for each key. A zero value means that S3 responded with 404 or
	// 403.
	answers cache.LRU[object.Hash, stamp]
	// stored identifies, for each key, the record that this node has last read, written or begun to write.
	stored  cache.LRU[object.Hash, stamp]
	writing map[object.Hash]int // the number of writes in progress for each key
	failed  time.Time           // when a tier last returned an error
}

// New returns an empty Records.
func New(h host.Host, v *validity.Rules, e *entries.Cache, flights *flight.Table) *Records {
	return &Records{
		Host: h, validity: v, entries: e, flights: flights,
		readMemory: flights.NewRecordMemory(), writeMemory: flights.NewRecordMemory(),
		held: make(map[object.Hash]*Record), writing: make(map[object.Hash]int),
		answers: cache.LRU[object.Hash, stamp]{Max: maxKeys},
		stored:  cache.LRU[object.Hash, stamp]{Max: maxKeys},
	}
}

// Load returns the number of records that are in use by reads, and the number of keys that are being written.
func (t *Records) Load() (held, writing int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.held), len(t.writing)
}

// stamp holds the fields of an info that identify the object's state and show how recent the info is.
type stamp struct {
	version             object.Version
	modified, validated time.Time
	purgeIndex          object.PurgeIndex
	isPartial           bool
}

func stampOf(info *object.Info) stamp {
	return stamp{info.Version, info.LastModified, info.Validated, info.PurgeIndex, info.Partial}
}

// matches reports whether an info has the same version and Last-Modified.
func (s *stamp) matches(info *object.Info) bool {
	return s.version == info.Version && s.modified.Equal(info.LastModified)
}

// Takes reports whether the bucket has a tier that accepts the key and an object of this size. b may be nil.
func (t *Records) Takes(b *buckets.Bucket, key object.Key, size int64) bool {
	return b.HasTier(key) && size <= min(b.Tier.MaxSize(), t.readMemory.Max())
}

// Record is an object's info and bytes, as read from a tier. At the time of the read, no hard purge had invalidated the
// record.
type Record struct {
	key object.Hash
	// Info is the object's info from the record. Its purge index is capped at this node's own purge index, unless the
	// two belong to different councils. Info.Validated is set to zero if the info may be outdated for a reason other
	// than a purge. S3 must then confirm the info.
	Info object.Info
	body []byte // the object's bytes; nil if no memory was available, or if the object is empty
	free func() // frees the memory of body; nil if none is reserved
	refs int    // the number of references to the record; guarded by Records.mu
	// isOffered is set once storeChunks has tried to write the record's chunks to the local store.
	isOffered atomic.Bool
}

// Retain returns the key's record if other reads are using one, and adds a reference to that record. Otherwise it
// returns nil. The caller must pass the record to Release.
func (t *Records) Retain(key object.Key) *Record {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.held[key.Hash()]
	if r != nil {
		r.refs++
	}
	return r
}

// Release drops a reference to a record, which may be nil.
func (t *Records) Release(r *Record) {
	if r == nil {
		return
	}
	t.mu.Lock()
	r.refs--
	isLast := r.refs == 0
	if isLast && t.held[r.key] == r {
		delete(t.held, r.key)
	}
	t.mu.Unlock()
	if isLast && r.free != nil {
		r.free()
	}
}

// setFailed records that a tier has returned an error.
func (t *Records) setFailed() {
	now := t.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.failed = now
}

// SetAnswer records S3's latest response about a key. info is nil for a 404 or 403.
func (t *Records) SetAnswer(key object.Key, info *object.Info) {
	var answer stamp
	if info != nil {
		answer = stampOf(info)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.answers.Add(key.Hash(), answer)
}

// beginWrite reports whether a write is needed and may start. If so, it counts the write as in progress, and the caller
// must call endWrite.
func (t *Records) beginWrite(w *Write, life object.Lifetime) bool {
	key, info, needsS3 := w.Key, w.Info, w.IsFetched && !w.IsWhole
	hash, now := key.Hash(), t.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if stored, ok := t.stored.Get(hash); ok && t.isAsGood(&stored, key, info, life) {
		return false
	}
	isPaused := needsS3 && now.Sub(t.failed) < timing.TierPause
	if len(t.writing) >= maxWrites || isPaused {
		w.Bucket.TierCount.Dropped.Inc()
		return false
	}
	t.stored.Add(hash, stampOf(info))
	t.writing[hash]++
	return true
}

// isAsGood reports whether the record that is already in the tier (described by the argument stored) is good enough, so
// that the new info need not be written. Every write sends all of the object's bytes again, so an unchanged object is
// rewritten only after half of its freshness lifetime has passed.
func (t *Records) isAsGood(stored *stamp, key object.Key, info *object.Info, life object.Lifetime) bool {
	renewAfter := life.Fresh / 2
	if life.Fresh == 0 {
		renewAfter = timing.RewriteUnfresh
	}
	return stored.matches(info) && (!stored.isPartial || info.Partial) &&
		info.Validated.Sub(stored.validated) < renewAfter &&
		t.validity.CheckPurgesFrom(key, info, stored.purgeIndex) == purge.Alive
}

// endWrite ends a write that beginWrite has allowed.
func (t *Records) endWrite(key object.Key, isWritten bool) {
	hash := key.Hash()
	t.mu.Lock()
	defer t.mu.Unlock()
	if !isWritten {
		t.stored.Remove(hash)
	}
	if t.writing[hash]--; t.writing[hash] == 0 {
		delete(t.writing, hash)
	}
}
