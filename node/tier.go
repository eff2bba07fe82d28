package node

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/flight"
	"rookery/node/internal/timing"
)

// Tier is a store outside the cluster that outlives its nodes, such as Redis. It has one opaque record for each key.
// It may lose records, and return older ones than the last: the node checks each against its purges. Both methods
// limit their own time, and fail at once while the store is known to be down. Safe for concurrent use.
type Tier interface {
	// Get returns the key's record, which the caller then owns. The record is empty if there is none.
	Get(ctx context.Context, key object.Key) (record []byte, err error)
	// Put replaces the key's record. It does not keep record.
	Put(ctx context.Context, key object.Key, record []byte) error
	// MaxSize returns the size of the largest object. Its record is up to RecordOverhead bytes longer.
	MaxSize() int64
}

// RecordOverhead is the most that a record in a Tier has beside the object's bytes.
const RecordOverhead = object.MaxInfoBytes + 64

// maxTierKeys limits the keys in tiering.answers and tiering.stored. Each needs about 200 bytes.
const maxTierKeys = 10_000

// tiering reads the records in the buckets' tiers, and holds them for the reads that use them. It also tracks which
// record each tier has or is getting; tierWriter sends them. Safe for concurrent use.
type tiering struct {
	common
	validity   *validity
	entries    *entries
	flights    *flight.Table
	readMemory *flight.RecordMemory
	memoryWait time.Duration // timing.RecordMemoryWait

	mu sync.Mutex
	// held has the newest record of each key that reads are using, so that one read asks the tier once.
	held map[object.Hash]*record
	// answers has S3's last answer about each key. It is the zero stamp for a 404 or 403.
	answers cache.LRU[object.Hash, stamp]
	// stored has the record that this node has last read, written or begun to write.
	stored  cache.LRU[object.Hash, stamp]
	writing map[object.Hash]int // the number of writes in progress
	failed  time.Time           // when a tier last returned an error
}

func newTiering(c common, v *validity, e *entries, flights *flight.Table) *tiering {
	return &tiering{
		common: c, validity: v, entries: e, flights: flights,
		readMemory: flights.NewRecordMemory(), memoryWait: timing.RecordMemoryWait,
		held: make(map[object.Hash]*record), writing: make(map[object.Hash]int),
		answers: cache.LRU[object.Hash, stamp]{Max: maxTierKeys},
		stored:  cache.LRU[object.Hash, stamp]{Max: maxTierKeys},
	}
}

// stamp is the part of an info that says which state of the object it has, and how new it is.
type stamp struct {
	version             object.Version
	modified, validated time.Time
	purgeIndex          object.PurgeIndex
	isPartial           bool
}

func stampOf(info *object.Info) stamp {
	return stamp{info.Version, info.LastModified, info.Validated, info.Note, info.Partial}
}

// matches is isSameVersion for a stamp.
func (s *stamp) matches(info *object.Info) bool {
	return s.version == info.Version && s.modified.Equal(info.LastModified)
}

// takes reports whether the bucket's tier may have an object of this size. b may be nil.
func (t *tiering) takes(b *bucket, key object.Key, size int64) bool {
	return b.hasTier(key) && size <= min(b.Tier.MaxSize(), t.readMemory.Max())
}

// record is a record that was read from a tier, and that no hard purge covered then.
type record struct {
	key object.Hash
	// info has a purge index that this node has applied, or that of another council. It is suspect (see isSuspect) if
	// S3 must confirm it for another reason than a purge.
	info object.Info
	body []byte // nil if the memory was short, or the object is empty
	free func() // frees the memory of body; nil without it
	refs int    // guarded by tiering.mu
	// isOffered: the chunks have been offered to the store.
	isOffered atomic.Bool
}

// retain returns the record of the key that other reads are using, or nil. The caller releases it.
func (t *tiering) retain(key object.Key) *record {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.held[key.Hash()]
	if r != nil {
		r.refs++
	}
	return r
}

// release drops a reference to a record, which may be nil.
func (t *tiering) release(r *record) {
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
func (t *tiering) setFailed() {
	now := t.now()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.failed = now
}

// setAnswer records S3's last answer about a key.
func (t *tiering) setAnswer(key object.Key, answer stamp) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.answers.Add(key.Hash(), answer)
}

// beginWrite counts a write as in progress, and reports whether it is needed and may start. needsS3 says that the
// write would cause a further GET. After true the caller calls endWrite.
func (t *tiering) beginWrite(b *bucket, key object.Key, info *object.Info, life object.Lifetime, needsS3 bool) bool {
	hash, now := key.Hash(), t.now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if stored, ok := t.stored.Get(hash); ok && t.isAsGood(&stored, key, info, life) {
		return false
	}
	if len(t.writing) >= maxTierWrites || needsS3 && now.Sub(t.failed) < timing.TierPause {
		b.tierCount.dropped.Inc()
		return false
	}
	t.stored.Add(hash, stampOf(info))
	t.writing[hash]++
	return true
}

// isAsGood reports whether a record in the tier makes a write needless. A write sends all bytes again, so one that
// only renews the record waits until half of its lifetime has passed.
func (t *tiering) isAsGood(stored *stamp, key object.Key, info *object.Info, life object.Lifetime) bool {
	renewAfter := life.Fresh / 2
	if life.Fresh == 0 {
		renewAfter = timing.RewriteUnfresh
	}
	return stored.matches(info) && (!stored.isPartial || info.Partial) &&
		info.Validated.Sub(stored.validated) < renewAfter &&
		t.validity.checkPurgesFrom(key, info, stored.purgeIndex) == purge.Alive
}

// endWrite ends a write that beginWrite has allowed.
func (t *tiering) endWrite(key object.Key, isWritten bool) {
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
