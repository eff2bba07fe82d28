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
	key        object.Key
	entry      [maxEntryKey]byte // the index key, padded with zeros
	at         location
	start      int64 // offset of the payload in the segment
	purgeIndex object.PurgeIndex
	size       int64        // the size of the whole object in bytes
	info       *object.Info // nil for a chunk
	sums       [4 * object.ChunkBytes / object.BlockBytes]byte
}

// newHead creates a head (a record's location and header) from f, the result of looking up entryKey. It copies
// everything that it needs from f.
func newHead(entryKey []byte, key object.Key, f *found) *head {
	h := &head{
		key: key, at: f.at, start: int64(f.at.offset) + int64(f.h.bytes()),
		purgeIndex: f.h.purgeIndex, size: f.h.size,
	}
	copy(h.sums[:], f.h.sums)
	copy(h.entry[:], entryKey)
	return h
}

// headBytesMax is the most memory, in bytes, that one entry (a head) may use in the cache of record headers.
const headBytesMax = 4 << 10

// headBytes is the size of a head without its strings and its info, in bytes.
const headBytes = 256

// bytes returns how much memory a cached head uses. It returns 0 if h is nil.
func (h *head) bytes() int64 {
	if h == nil {
		return 0
	}
	n := headBytes + len(h.key.Bucket) + len(h.key.Name) + len(h.key.Version)
	if h.info != nil {
		n += 160 + len(h.info.ETag)
		for _, f := range h.info.Header {
			n += hotFieldOverhead + len(f.Name) + len(f.Value)
		}
	}
	return int64(n)
}

// heads caches the heads of recently read large objects (their locations and headers), so that a lookup needs to read
// neither the index nor the record's header. Small objects are cached in the type locations, which needs less memory,
// and get heads only when they are revalidated. A writer that changes an index entry removes the entry's head as part
// of that change, so a cached head is never older than the index.
type heads struct {
	sets   []headSet
	shards [32]headShard
	victim atomic.Uint32 // a counter that rotates the choice of the slot to replace in a full set
	free   atomic.Int64  // the bytes of memory that are left for more heads
}

// headWays is the associativity of the cache of record headers: the number of slots in each set. A header can be in any
// slot of its set.
const headWays = 8

// headSet is one set of the set-associative cache of record headers (the type heads). Beside each head the set stores a
// tag, which is a part of the index key's hash, so that a lookup has to load only the head whose tag matches.
type headSet struct {
	tags  [headWays]atomic.Uint32
	heads [headWays]atomic.Pointer[head]
}

// headSetBytes is the size of a headSet.
const headSetBytes = headWays * (4 + 8)

// headShard holds the lock that serialises changes to one group of sets in the cache of record headers.
type headShard struct {
	mu      sync.Mutex
	changes atomic.Uint64 // counts changes to the shard's index entries
}

func newHeads(memory int64) *heads {
	c := &heads{sets: make([]headSet, max(memory/headBytes/headWays, 1))}
	c.free.Store(max(memory-int64(len(c.sets))*headSetBytes, headBytesMax))
	return c
}

// at returns the place of an index key in the cache: the key's set, the shard whose lock guards the set, and the key's
// tag (a part of its hash).
func (c *heads) at(entryKey []byte) (set *headSet, shard *headShard, tag uint32) {
	hash := xxh3.Hash(entryKey)
	n := hash % uint64(len(c.sets))
	return &c.sets[n], &c.shards[n%uint64(len(c.shards))], uint32(hash >> 32)
}

// find returns the cached head of an index key, and the number of the head's slot. h is nil if the set has no head for
// the key.
func (set *headSet) find(entryKey []byte, tag uint32) (h *head, way int) {
	for i := range set.tags {
		if set.tags[i].Load() != tag {
			continue
		}
		if h := set.heads[i].Load(); h != nil && bytes.Equal(h.entry[:len(entryKey)], entryKey) {
			return h, i
		}
	}
	return nil, 0
}

// get returns the head of the key's record, or nil if it is not cached.
func (c *heads) get(entryKey []byte, key object.Key) *head {
	if h := c.byEntry(entryKey); h != nil && h.key == key {
		return h
	}
	return nil
}

// byEntry returns the cached head of an index key, or nil. Unlike get, it does not compare the object's key, so the
// head may belong to another key with the same hash.
func (c *heads) byEntry(entryKey []byte) *head {
	set, _, tag := c.at(entryKey)
	h, _ := set.find(entryKey, tag)
	return h
}

// infoEntry returns the index entry of an info whose head is cached.
func (c *heads) infoEntry(entryKey []byte) (e infoEntry, ok bool) {
	h := c.byEntry(entryKey)
	if h != nil {
		e = entryOf(h.info)
		e.location = h.at
	}
	return e, h != nil
}

// changes returns a counter of changed index entries. Call it before a lookup in the index, and pass the result to the
// method put. put compares the counter to detect a change during the lookup.
func (c *heads) changes(entryKey []byte) uint64 {
	_, shard, _ := c.at(entryKey)
	return shard.changes.Load()
}

// put caches h, a record's location and header, if h fits into headBytesMax. The parameter since is the counter that
// heads.changes returned before the record was looked up. If that counter has moved, the index entry may have changed,
// and put does nothing.
func (c *heads) put(entryKey []byte, h *head, since uint64) {
	if h.bytes() > headBytesMax {
		return
	}
	h.key = h.key.Clone()
	h.key.Bucket = strings.Clone(h.key.Bucket)
	set, shard, tag := c.at(entryKey)
	shard.mu.Lock()
	defer shard.mu.Unlock()
	if shard.changes.Load() != since {
		return
	}
	old, way := set.find(entryKey, tag)
	if old == nil {
		way = c.choose(set, c.free.Load() >= h.bytes())
	}
	c.remove(set, way)
	if c.free.Add(-h.bytes()) < 0 {
		c.free.Add(h.bytes())
		return
	}
	set.tags[way].Store(tag)
	set.heads[way].Store(h)
}

// choose returns the slot for a new head. If hasMemory is set, the cache has memory for one more head, and choose
// prefers a free slot. Otherwise it prefers a used slot, so that replacing the old head frees memory.
func (c *heads) choose(set *headSet, hasMemory bool) int {
	first := int(c.victim.Add(1) % headWays)
	for i := range headWays {
		if way := (first + i) % headWays; (set.heads[way].Load() == nil) == hasMemory {
			return way
		}
	}
	return first
}

// remove frees a slot. The caller holds the lock of the set's shard.
func (c *heads) remove(set *headSet, way int) { c.free.Add(set.heads[way].Swap(nil).bytes()) }

// forget removes the cached head of an index entry that was changed or deleted.
func (c *heads) forget(entryKey []byte) {
	set, shard, tag := c.at(entryKey)
	shard.mu.Lock()
	defer shard.mu.Unlock()
	shard.changes.Add(1)
	if h, way := set.find(entryKey, tag); h != nil {
		c.remove(set, way)
	}
}
