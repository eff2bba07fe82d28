package entries

import (
	"encoding/binary"
	"hash/maphash"
	"strings"
	"sync"
	"time"

	"rookery/internal/object"
	"rookery/node/internal/timing"
)

// listedSlots is the number of slots in the hash table Listed. Each slot takes 24 bytes.
const listedSlots = 1 << 14

// Listed is a hash table that remembers which object versions recent lists have shown. Another node that has not yet
// compared its cache with a list may return an older version than the list shows. This node uses the table to avoid
// caching such a result.
//
// The table must never lose an entry early, so colliding keys share a slot instead of evicting each other. A collision
// only stops this node from caching copies of some objects for a moment. Listed is safe for concurrent use.
type Listed struct {
	Began time.Time // when the table began to record lists
	now   func() time.Time
	seed  maphash.Seed

	mu    sync.Mutex
	slots []listedSlot // allocated when the first list is added
}

// listedSlot summarises the list entries of all keys that hash to one slot. Its times are offsets from Listed.Began. A
// time of zero means that no such entry was recorded.
type listedSlot struct {
	entry      uint64        // a hash of the slot's newest list entry
	until      time.Duration // when the newest entry expires: timing.ListSpread after it was added
	otherUntil time.Duration // like until, but for the newest list entry with a different hash
}

// slot returns the table slot for key, and a hash of the key together with the list entry e. The caller holds mu.
func (l *Listed) slot(key object.Key, e *object.ListEntry) (slot *listedSlot, entry uint64) {
	type version struct {
		key           object.Hash
		etag          string
		size, seconds int64
	}
	h := key.Hash()
	return &l.slots[int(binary.LittleEndian.Uint16(h[:]))%len(l.slots)],
		maphash.Comparable(l.seed, version{h, bareETag(e.ETag), e.Size, e.LastModified.Unix()})
}

// Add records the entries of a list.
func (l *Listed) Add(list *object.Listing) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.slots == nil {
		l.slots = make([]listedSlot, listedSlots)
	}
	until := l.now().Sub(l.Began) + timing.ListSpread
	for i := range list.Entries {
		e := &list.Entries[i]
		slot, entry := l.slot(list.Key(e), e)
		if slot.entry != entry {
			slot.entry, slot.otherUntil = entry, slot.until
		}
		slot.until = until
	}
}

// MayContradict reports whether an info from another node may describe an older version than a recent list has shown.
// The parameter asked is the time when the request was sent to the other node.
func (l *Listed) MayContradict(key object.Key, info *object.Info, asked time.Time) bool {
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
	return until != 0 && asked.Sub(l.Began) < until
}

// MayHave reports whether a 404 from another node may be outdated, because a recent list may have included the key. The
// parameter asked is the time when the request was sent to the other node.
func (l *Listed) MayHave(key object.Key, asked time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.slots == nil {
		return false
	}
	slot, _ := l.slot(key, new(object.ListEntry))
	return slot.until != 0 && asked.Sub(l.Began) < slot.until
}

// Differs reports whether a list entry and an info describe different versions. It compares only the fields that both
// have. It compares times in whole seconds, which is the precision of the Last-Modified header.
func Differs(info *object.Info, e *object.ListEntry) bool {
	etagDiffers := e.ETag != "" && info.ETag != "" && bareETag(e.ETag) != bareETag(info.ETag)
	sizeDiffers := e.Size >= 0 && e.Size != info.Size
	haveTimes := !e.LastModified.IsZero() && !info.LastModified.IsZero()
	timeDiffers := haveTimes && e.LastModified.Unix() != info.LastModified.Unix()
	return etagDiffers || sizeDiffers || timeDiffers
}

func bareETag(etag string) string { return strings.Trim(etag, `"`) }
