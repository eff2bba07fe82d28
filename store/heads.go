package store

import (
	"bytes"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/zeebo/xxh3"

	"rookery/internal/object"
)

// head is the result of looking up a record: its location and its header. Heads are shared and
// never changed.
type head struct {
	key   object.Key
	entry [maxEntryKey]byte // the index key, padded with zeros
	at    location
	start int64 // of the payload, in the segment
	note  object.Note
	size  int64        // bytes of the whole object
	info  *object.Info // nil for a chunk
	sums  [4 * object.ChunkBytes / object.BlockBytes]byte
}

// newHead creates a head from the result of a lookup of entryKey. It copies everything that it
// needs from f.
func newHead(entryKey []byte, key object.Key, f *found) *head {
	h := &head{
		key: key, at: f.at, start: int64(f.at.offset) + int64(f.h.bytes()),
		note: f.h.note, size: f.h.size,
	}
	copy(h.sums[:], f.h.sums)
	copy(h.entry[:], entryKey)
	return h
}

// headBytesMax is the largest size of a cached head, in bytes.
const headBytesMax = 1 << 10

// small reports whether the head is small enough to be cached.
func (h *head) small() bool {
	n := 400 + len(h.key.Bucket) + len(h.key.Name) + len(h.key.Version)
	if h.info != nil {
		n += len(h.info.ETag)
		for _, f := range h.info.Header {
			n += hotFieldOverhead + len(f.Name) + len(f.Value)
		}
	}
	return n <= headBytesMax
}

// heads caches the heads of large objects that were read recently. So a lookup does not need to
// read the index and the record's header. (Small objects are in locations, which
// needs less memory.) Every change of an index entry removes the entry's head before the writer
// continues, so heads are never older than the index.
type heads struct {
	sets   [][headWays]atomic.Pointer[head]
	shards [32]headShard
	turn   atomic.Uint32 // chooses the slot to replace in a full set
}

// headWays is the number of slots in each set. A head can be in any slot of its set.
const headWays = 4

// headShard serialises changes to the heads of some of the index keys.
type headShard struct {
	mu      sync.Mutex
	changes atomic.Uint64 // of index entries
}

func newHeads(memory int64) *heads {
	return &heads{sets: make([][headWays]atomic.Pointer[head], max(memory/headBytesMax/headWays, 1))}
}

// at returns the set for an index key's head, and the shard that guards the head.
func (c *heads) at(entryKey []byte) (*[headWays]atomic.Pointer[head], *headShard) {
	n := xxh3.Hash(entryKey)
	return &c.sets[n%uint64(len(c.sets))], &c.shards[n>>32%uint64(len(c.shards))]
}

func (h *head) is(entryKey []byte) bool { return bytes.Equal(h.entry[:len(entryKey)], entryKey) }

// get returns the head of the key's record, or nil if it is not cached.
func (c *heads) get(entryKey []byte, key object.Key) *head {
	set, _ := c.at(entryKey)
	for i := range set {
		if h := set[i].Load(); h != nil && h.is(entryKey) && h.key == key {
			return h
		}
	}
	return nil
}

// changes returns a counter of changed index entries. Call it before a lookup in the index, and
// pass the result to put.
func (c *heads) changes(entryKey []byte) uint64 {
	_, shard := c.at(entryKey)
	return shard.changes.Load()
}

// put caches the head of a large object, unless the head is too large. since is the result of
// changes from before the lookup. If the index entry may have changed after that, put does nothing.
func (c *heads) put(entryKey []byte, h *head, since uint64) {
	if h.size <= HotMax || !h.small() {
		return
	}
	h.key.Bucket, h.key.Name, h.key.Version = strings.Clone(h.key.Bucket), strings.Clone(h.key.Name), strings.Clone(h.key.Version)
	set, shard := c.at(entryKey)
	shard.mu.Lock()
	defer shard.mu.Unlock()
	if shard.changes.Load() != since {
		return
	}
	place := &set[c.turn.Add(1)%headWays]
	for i := range set {
		if old := set[i].Load(); old == nil || old.is(entryKey) {
			place = &set[i]
			break
		}
	}
	place.Store(h)
}

// forget removes the head of an entry that was changed or deleted.
func (c *heads) forget(entryKey []byte) {
	set, shard := c.at(entryKey)
	shard.mu.Lock()
	defer shard.mu.Unlock()
	shard.changes.Add(1)
	for i := range set {
		if h := set[i].Load(); h != nil && h.is(entryKey) {
			set[i].Store(nil)
		}
	}
}

// recall returns the cached head of a record and its segment, or nil if either is missing. The
// caller must release the segment.
func (s *Store) recall(ix *index, entryKey []byte, key object.Key) (*head, *segment) {
	h := ix.heads.get(entryKey, key)
	if h == nil {
		return nil, nil
	}
	seg := s.segments.acquire(h.at.segment)
	if seg == nil {
		return nil, nil
	}
	s.countRead(seg, h.at, entryKey)
	return h, seg
}
