package node

import (
	"encoding/binary"
	"hash/maphash"
	"sync"
	"time"

	"rookery/internal/object"
	"rookery/node/internal/timing"
)

// listedSlots is the number of slots. Each has 24 bytes.
const listedSlots = 1 << 14

// listedKeys remembers the entries of recent lists. Another node may answer with an older version until it has
// applied the list too, and this node must not keep that result. Unlike a cache, the table must never forget an entry
// early, so keys share slots instead. A collision only prevents some copies for a moment. Safe for concurrent use.
type listedKeys struct {
	now   func() time.Time
	began time.Time
	seed  maphash.Seed

	mu    sync.Mutex
	slots []listedSlot // nil until the first list
}

// listedSlot has times since listedKeys.began. Zero is never.
type listedSlot struct {
	entry      uint64        // a hash of the newest entry
	until      time.Duration // timing.ListSpread after the newest entry
	otherUntil time.Duration // timing.ListSpread after the newest entry with another hash
}

func newListedKeys(now func() time.Time) *listedKeys {
	return &listedKeys{now: now, began: now(), seed: maphash.MakeSeed()}
}

// slot returns a key's slot, and the hash of an entry for the key. The caller holds mu.
func (l *listedKeys) slot(key object.Key, e *object.ListEntry) (slot *listedSlot, entry uint64) {
	type version struct {
		key           object.Hash
		etag          string
		size, seconds int64
	}
	h := key.Hash()
	return &l.slots[int(binary.LittleEndian.Uint16(h[:]))%len(l.slots)],
		maphash.Comparable(l.seed, version{h, bareETag(e.ETag), e.Size, e.LastModified.Unix()})
}

// add records the entries of a list.
func (l *listedKeys) add(list *object.Listing) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.slots == nil {
		l.slots = make([]listedSlot, listedSlots)
	}
	until := l.now().Sub(l.began) + timing.ListSpread
	for i := range list.Entries {
		e := &list.Entries[i]
		slot, entry := l.slot(list.Key(e), e)
		if slot.entry != entry {
			slot.entry, slot.otherUntil = entry, slot.until
		}
		slot.until = until
	}
}

// mayContradict reports whether an info from another node may be older than a list. asked is when that node
// was asked.
func (l *listedKeys) mayContradict(key object.Key, info *object.Info, asked time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.slots == nil {
		return false
	}
	slot, entry := l.slot(key, &object.ListEntry{ETag: info.ETag, Size: info.Size, LastModified: info.LastModified})
	until := slot.until
	if slot.entry == entry {
		until = slot.otherUntil
	}
	return until != 0 && asked.Sub(l.began) < until
}
