package store

import (
	"encoding/binary"
	"math"
	"slices"
	"sync"
	"time"

	"rookery/internal/object"
)

// locations caches the index entries of small objects, so that a hit from the disk needs no lookup in Pebble. One slot
// holds the entries of an object's info and of its only chunk. A slot does not store the object's key, so the reader
// must check the key in the record. Every change to an index entry also removes the entry from its slot, so a slot
// never holds an outdated entry. The cache is safe for concurrent use.
type locations struct{ shards [locationShards]locationShard }

type locationShard struct {
	mu       sync.Mutex
	changes  uint64 // counts changes to the shard's index entries
	sets     [][slotWays]slot
	victim   uint8      // a counter that rotates the choice of the slot to replace in a full set
	councils [][16]byte // the council ids that the slots' purge indexes refer to
}

const (
	locationShards = 64
	slotBytes      = 32
	slotWays       = 16 // slots in a set; an object can be in any slot of its set
	bodyUnit       = 8  // the unit of slot.body, in bytes
	// appliedBits divides slot.purgeIndex into two parts. The low appliedBits bits hold PurgeIndex.Applied. The
	// remaining high bits identify PurgeIndex.Council by its position in the list locationShard.councils.
	appliedBits = 60
	maxCouncils = 1 << (64 - appliedBits)
)

type slot struct {
	tag         uint16 // a part of the key's hash; 0 if the slot is free
	body        uint16 // the chunk's length in units of bodyUnit bytes, rounded up; 0 without a chunk
	segment     uint32
	info, chunk uint32 // the offsets of the info's record and of the chunk's record in the segment
	validated   int64  // when S3 last confirmed the info, in Unix nanoseconds; 0 if the info is unconfirmed
	purgeIndex  uint64
}

// located is the decoded content of a slot: the cached index entries of a small object's info and chunk.
type located struct {
	info infoEntry // the info's index entry, without the fields payload and version
	// chunk is the location of the object's chunk, which is in the same segment as the info. chunk.payload is rounded
	// up to a multiple of bodyUnit, and is 0 if the chunk's location is not cached.
	chunk location
}

func newLocations(memory int64) *locations {
	l := new(locations)
	for i := range l.shards {
		l.shards[i].sets = make([][slotWays]slot, max(memory/slotBytes/slotWays/int64(len(l.shards)), 1))
	}
	return l
}

// lock locks the shard for the object that entryKey belongs to. It returns the shard, and the object's set and tag.
func (l *locations) lock(entryKey []byte) (shard *locationShard, set *[slotWays]slot, tag uint16) {
	hash := entryKey[1:infoKeyBytes]
	n := binary.LittleEndian.Uint64(hash)
	shard = &l.shards[shardOf(entryKey)]
	shard.mu.Lock()
	return shard, &shard.sets[n>>8%uint64(len(shard.sets))], max(binary.LittleEndian.Uint16(hash[8:]), 1)
}

func shardOf(entryKey []byte) int { return int(entryKey[1]) % locationShards }

// slotWith returns the slot with the given tag, or nil if there is none.
func slotWith(set *[slotWays]slot, tag uint16) *slot {
	for i := range set {
		if set[i].tag == tag {
			return &set[i]
		}
	}
	return nil
}

// get returns the cached entries of the object that entryKey belongs to. It also returns the shard's counter of changes
// (since). A caller that goes on to read the index passes this counter to the method put, so that put can detect a
// change in the meantime.
func (l *locations) get(entryKey []byte) (at located, since uint64, ok bool) {
	shard, set, tag := l.lock(entryKey)
	defer shard.mu.Unlock()
	s := slotWith(set, tag)
	if s == nil {
		return at, shard.changes, false
	}
	if s.validated != 0 {
		at.info.validated = time.Unix(0, s.validated).UTC()
	}
	at.info.location = location{segment: uint64(s.segment), offset: s.info}
	at.info.purgeIndex = object.PurgeIndex{
		Council: shard.councils[s.purgeIndex>>appliedBits], Applied: s.purgeIndex % (1 << appliedBits),
	}
	at.chunk = location{segment: uint64(s.segment), offset: s.chunk, payload: uint32(s.body) * bodyUnit}
	return at, shard.changes, true
}

// entry returns the info's entry or the chunk's entry, depending on entryKey, and reports whether it is cached.
func (at *located) entry(entryKey []byte) (infoEntry, bool) {
	if entryKey[0] == infoPrefix {
		return at.info, true
	}
	return infoEntry{location: at.chunk}, at.chunk.payload > 0 && isInSlots(entryKey)
}

// isInSlots reports whether a slot can cache the entry of an index key. Slots hold only infos and first chunks.
func isInSlots(entryKey []byte) bool {
	isFirstChunk := entryKey[0] == chunkPrefix && binary.BigEndian.Uint32(entryKey[len(entryKey)-4:]) == 0
	return entryKey[0] == infoPrefix || isFirstChunk
}

// put caches the index entry of a small object's record. The parameter since is the counter of changes that the method
// get returned earlier. If any entry of the shard has changed after that call, e may be outdated, and put does nothing.
func (l *locations) put(entryKey []byte, e *infoEntry, since uint64) {
	shard, set, tag := l.lock(entryKey)
	defer shard.mu.Unlock()
	if shard.changes == since {
		shard.store(set, tag, entryKey, e)
	}
}

// set caches an index entry unconditionally. The caller holds the entry's stripe lock, so the entry cannot change.
func (l *locations) set(entryKey []byte, e *infoEntry) {
	shard, set, tag := l.lock(entryKey)
	defer shard.mu.Unlock()
	shard.store(set, tag, entryKey, e)
}

// store writes an entry into its object's slot. It caches a chunk only if the slot already holds the object's info, and
// the chunk and the info are in the same segment.
func (h *locationShard) store(set *[slotWays]slot, tag uint16, entryKey []byte, e *infoEntry) {
	if !isInSlots(entryKey) || e.segment > math.MaxUint32 || e.purgeIndex.Applied >= 1<<appliedBits {
		return
	}
	s := slotWith(set, tag)
	if entryKey[0] == chunkPrefix {
		if s != nil && s.segment == uint32(e.segment) {
			s.chunk, s.body = e.offset, uint16((e.payload+bodyUnit-1)/bodyUnit)
		}
		return
	}
	purgeIndex := h.council(e.purgeIndex.Council)<<appliedBits | e.purgeIndex.Applied
	if s == nil {
		s = h.freeSlot(set)
	}
	*s = slot{tag: tag, segment: uint32(e.segment), info: e.offset, purgeIndex: purgeIndex}
	if !e.validated.IsZero() {
		s.validated = e.validated.UnixNano()
	}
}

func (h *locationShard) freeSlot(set *[slotWays]slot) *slot {
	if s := slotWith(set, 0); s != nil {
		return s
	}
	h.victim++
	return &set[h.victim%slotWays]
}

// council returns the position of a council's id in the list h.councils, and appends the id if it is new. If the list
// is full, the method first clears the list, and also all of the shard's slots, which refer to positions in the list.
func (h *locationShard) council(id [16]byte) uint64 {
	if i := slices.Index(h.councils, id); i >= 0 {
		return uint64(i)
	}
	if len(h.councils) == maxCouncils {
		clear(h.sets)
		h.councils = h.councils[:0]
	}
	h.councils = append(h.councils, id)
	return uint64(len(h.councils) - 1)
}

// forget removes an entry that was changed or deleted. For an info's entry it clears the whole slot.
func (l *locations) forget(entryKey []byte) {
	if !isInSlots(entryKey) {
		return
	}
	shard, set, tag := l.lock(entryKey)
	defer shard.mu.Unlock()
	shard.changes++
	s := slotWith(set, tag)
	if s == nil {
		return
	}
	if entryKey[0] == chunkPrefix {
		s.body = 0
	} else {
		*s = slot{}
	}
}

// cacheLocation caches the index entry of a small object's record that was just written. The caller holds the entry's
// stripe lock.
func (ix *index) cacheLocation(entryKey []byte, h *header, value []byte) {
	if e, ok := slotEntry(h, value); ok {
		ix.locations.set(entryKey, &e)
	}
}

// slotEntry parses the index entry of a record. It returns false unless the record belongs to a small object.
func slotEntry(h *header, value []byte) (infoEntry, bool) {
	if h.size > HotMax {
		return infoEntry{}, false
	}
	if h.kind == kindChunk {
		at, err := parseLocation(value)
		return infoEntry{location: at}, err == nil
	}
	e, err := parseInfoEntry(value)
	return e, err == nil && e.version == h.version
}

// renew rewrites the index entry of an info whose record has not moved, and keeps the info's slot and head cached.
// first is the location of the chunk in a joint entry, or zero. The caller holds the entry's stripe lock.
func (ix *index) renew(entryKey []byte, e *infoEntry, first location) error {
	at, _, cached := ix.locations.get(entryKey)
	old := ix.heads.byEntry(entryKey)
	info, chunk := indexEntry{entryKey, e.append(nil)}, chunkKey(nil, hashOf(entryKey), e.version, 0)
	stored, _ := join(info, indexEntry{chunk, first.append(nil)})
	if err := ix.commit([]indexEntry{info}, []indexEntry{stored}, nil); err != nil {
		return err
	}
	if old != nil {
		h, info := *old, *old.info
		info.Validated, info.PurgeIndex, h.info = e.validated.UTC(), e.purgeIndex, &info
		ix.heads.put(entryKey, &h, ix.heads.changes(entryKey))
	}
	if cached && at.info.same(e.location) {
		ix.locations.set(entryKey, e)
		ix.locations.set(chunk, &infoEntry{location: at.chunk})
	}
	return nil
}

// hashOf returns the hash of the object that an index key belongs to.
func hashOf(entryKey []byte) object.Hash { return object.Hash(entryKey[1:infoKeyBytes]) }
