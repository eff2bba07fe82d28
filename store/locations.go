package store

import (
	"encoding/binary"
	"math"
	"slices"
	"sync"
	"time"

	"rookery/internal/object"
)

// locations caches the index entries of small objects that were read, so that a hit from the disk needs no lookup in
// Pebble. One slot has the entries of an object's info and of its only chunk. A slot has no key: the reader compares
// that of the record. Every change of an index entry removes its object's slot before the writer continues, so slots are
// never older than the index. Safe for concurrent use.
type locations struct{ shards [64]locationShard }

type locationShard struct {
	mu       sync.Mutex
	changes  uint64 // of index entries
	sets     [][slotWays]slot
	turn     uint8      // chooses the slot to replace in a full set
	councils [][16]byte // of the notes in the slots
}

const (
	slotBytes = 32
	slotWays  = 16 // slots in a set; an object can be in any slot of its set
	noChunk   = math.MaxUint32
	// A slot's note has the council's position in locationShard.councils in its highest bits.
	appliedBits = 60
	maxCouncils = 1 << (64 - appliedBits)
)

type slot struct {
	tag         uint32 // a part of the key's hash; 0 if the slot is free
	segment     uint32
	info, chunk uint32 // offsets in the segment
	validated   int64  // nanoseconds since 1970; 0 for none
	note        uint64
}

func newLocations(memory int64) *locations {
	l := new(locations)
	for i := range l.shards {
		l.shards[i].sets = make([][slotWays]slot, max(memory/slotBytes/slotWays/int64(len(l.shards)), 1))
	}
	return l
}

// lock locks the shard of an index key's object, and returns it with the object's set and tag.
func (l *locations) lock(entryKey []byte) (shard *locationShard, set *[slotWays]slot, tag uint32) {
	hash := entryKey[1:infoKeyBytes]
	n := binary.LittleEndian.Uint64(hash)
	shard = &l.shards[n%uint64(len(l.shards))]
	shard.mu.Lock()
	return shard, &shard.sets[n>>8%uint64(len(shard.sets))], binary.LittleEndian.Uint32(hash[8:]) | 1
}

// slotWith returns the slot that has a tag; nil if there is none.
func slotWith(set *[slotWays]slot, tag uint32) *slot {
	for i := range set {
		if set[i].tag == tag {
			return &set[i]
		}
	}
	return nil
}

// get returns the cached entry for an index key, without the payload's length and the version. since counts the changes
// of entries so far: pass it to put after a lookup in the index.
func (l *locations) get(entryKey []byte) (e infoEntry, since uint64, ok bool) {
	shard, set, tag := l.lock(entryKey)
	defer shard.mu.Unlock()
	s := slotWith(set, tag)
	switch {
	case s == nil:
		return e, shard.changes, false
	case entryKey[0] == chunkPrefix:
		e.location = location{segment: uint64(s.segment), offset: s.chunk}
		return e, shard.changes, s.chunk != noChunk
	case s.validated != 0:
		e.validated = time.Unix(0, s.validated).UTC()
	}
	e.location = location{segment: uint64(s.segment), offset: s.info}
	e.note = object.Note{Council: shard.councils[s.note>>appliedBits], Applied: s.note % (1 << appliedBits)}
	return e, shard.changes, true
}

// put caches the entry of a small object's record, unless an entry may have changed after get returned since. A chunk is
// cached only beside its info, and only if both are in one segment.
func (l *locations) put(entryKey []byte, e *infoEntry, since uint64) {
	shard, set, tag := l.lock(entryKey)
	defer shard.mu.Unlock()
	if shard.changes != since || e.segment > math.MaxUint32 || e.note.Applied >= 1<<appliedBits {
		return
	}
	s := slotWith(set, tag)
	if entryKey[0] == chunkPrefix {
		if s != nil && s.segment == uint32(e.segment) {
			s.chunk = e.offset
		}
		return
	}
	note := shard.council(e.note.Council)<<appliedBits | e.note.Applied
	if s == nil {
		s = shard.freeSlot(set)
	}
	*s = slot{tag: tag, segment: uint32(e.segment), info: e.offset, chunk: noChunk, note: note}
	if !e.validated.IsZero() {
		s.validated = e.validated.UnixNano()
	}
}

func (h *locationShard) freeSlot(set *[slotWays]slot) *slot {
	if s := slotWith(set, 0); s != nil {
		return s
	}
	h.turn++
	return &set[h.turn%slotWays]
}

// council returns the position of a council's id. If there is no room for another id, all slots are dropped.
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

// forget removes the slot of an entry that was changed or deleted.
func (l *locations) forget(entryKey []byte) {
	shard, set, tag := l.lock(entryKey)
	defer shard.mu.Unlock()
	shard.changes++
	if s := slotWith(set, tag); s != nil {
		*s = slot{}
	}
}
