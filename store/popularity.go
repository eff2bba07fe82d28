package store

import (
	"cmp"
	"slices"
	"sync/atomic"

	"github.com/zeebo/xxh3"

	"rookery/internal/lib/eviction"
	"rookery/internal/object"
)

// popularity reports the requests for records to the eviction policy. It is safe for concurrent use, and counting a
// read seldom takes a lock.
type popularity struct {
	onRead  func(hash uint64, bytes int, stored bool) // Options.OnRead
	policy  *eviction.Policy
	windows *windows
	guessed guessedChunks
	// This padding keeps the field clock, which every hit writes, out of the cache line of the fields above.
	_ [64]byte

	// clock is the request clock, a logical time for the eviction policy. It advances by one for each chunk that is
	// read, and for each missing chunk that is stored.
	clock     atomic.Int64
	inherited atomic.Int64 // the number of segments from an earlier process
}

// newPopularity returns the request counters and the eviction policy for a disk of capacity bytes. memory limits the
// bytes that the policy uses for the hashes of evicted records (its ghosts).
func newPopularity(capacity, memory int64, w *windows, onRead func(hash uint64, bytes int, stored bool)) *popularity {
	p := &popularity{onRead: onRead, policy: eviction.New(capacity, memory), windows: w}
	p.clock.Store(1)
	w.now = p.now
	return p
}

// now returns the logical time, which counts the requests for chunks. It is never 0.
func (p *popularity) now() int64 { return p.clock.Load() }

// inherit registers the segments of an earlier process with the policy. The segments all start in the policy's queue
// for new segments (probation), ordered by the time of their last write.
func (p *popularity) inherit(all []*segment) {
	p.inherited.Add(int64(len(all)))
	slices.SortFunc(all, func(a, b *segment) int {
		return cmp.Or(a.modified.Compare(b.modified), cmp.Compare(a.id, b.id))
	})
	for i, seg := range all {
		seg.use.Begin(seg.bytes, p.now()-int64(len(all)-i), false)
	}
}

// countRead counts a request for the record at a location, and normally marks the record as read. It leaves the record
// unmarked if this read may be part of the client request that caused the record to be stored, because that first read
// says nothing about popularity.
func (p *popularity) countRead(seg *segment, at location, entryKey []byte) {
	if !seg.isRead.Load() {
		seg.isRead.Store(true)
	}
	of, now := kindInfo, p.now()
	if entryKey[0] == chunkPrefix {
		of, now = kindChunk, p.countChunk(entryKey, int(at.payload))
	}
	if now == 0 || seg.isMarked(at.offset, of) || p.policy.IsNew(&seg.use, now) {
		return
	}
	wasFetchedAhead := of == kindChunk && p.windows.hasFetched(entryKey, seg.use.LastWrite())
	if !wasFetchedAhead {
		p.markRead(seg, at, of)
	}
}

// markRead sets the bit that marks a record as read. Neighbouring records may share the bit, and then count as read
// too.
func (p *popularity) markRead(seg *segment, at location, of kind) {
	if seg.mark(at.offset, of) && of == kindChunk {
		seg.use.Read(max(int64(at.payload), 1<<seg.markShift), p.now())
	}
}

// countChunk counts a hit on a chunk that is on the disk or queued for writing. It returns the new value of clock, or 0
// if the request was already counted when the chunk was prefetched.
func (p *popularity) countChunk(entryKey []byte, bytes int) (now int64) {
	hash := xxh3.Hash(entryKey)
	if p.guessed.take(hash) {
		return 0
	}
	now = p.clock.Add(1)
	p.policy.Hit(hash, now)
	p.onRead(hash, bytes, true)
	return now
}

// countMiss counts the request for a record that is about to be stored, and chooses the kind of segment for the record.
// It returns true for a main segment, and false for a probation segment, which is evicted early unless it is read. An
// info goes wherever its object's first chunk would go.
func (p *popularity) countMiss(r *newRecord, request eviction.Request) (isMain bool) {
	c := chunkOf(r.hash, &r.h)
	if r.h.kind == kindInfo {
		return request == eviction.ForLater || p.policy.SkipsProbation(c)
	}
	p.onRead(c.Hash, int(r.h.payload), false)
	return p.policy.Miss(c, request, p.clock.Add(1))
}

// chunkOf returns the eviction policy's description of a chunk record. For an info it describes the object's first
// chunk. hash is the hash of the object's key.
func chunkOf(hash object.Hash, h *header) eviction.Chunk {
	payload := h.payload
	if h.kind == kindInfo {
		payload = uint32(min(h.size, object.ChunkBytes))
	}
	return eviction.Chunk{
		Hash:  xxh3.Hash(chunkKey(make([]byte, 0, maxEntryKey), hash, h.version, h.chunk)),
		Bytes: int64(headerBytes(len(h.key), payload)) + int64(payload), Weight: 1,
	}
}

// ReadHash returns the hash by which Options.OnRead identifies the first chunk or block run of a byte range. The range
// has length bytes and starts at offset. pin gives the object's version and size.
func ReadHash(key object.Key, pin object.Pin, offset, length int64) uint64 {
	number := uint32(object.ChunkOf(offset))
	if offset%object.ChunkBytes != 0 || offset+length < object.ChunkEnd(offset, pin.Size) {
		// Round the offset up, because a block run begins at a block boundary.
		number, _ = blockRunNumber(offset + object.BlockBytes - 1)
	}
	return xxh3.Hash(chunkKey(make([]byte, 0, maxEntryKey), key.Hash(), pin.Version, number))
}
