package store

import (
	"iter"
	"sync/atomic"

	"github.com/maypok86/otter/v2"

	"rookery/internal/object"
)

// hotOverhead is an estimate of an object's memory apart from its key, headers and body: the
// HotObject, otter's node and table entries, and the header lines that package serve has prepared.
// hotFieldOverhead is added for each header field.
const (
	hotOverhead      = 768
	hotFieldOverhead = 32
)

// hotSet keeps objects in memory: whole small objects, infos, and the records of memory-only keys (memory.go). The hot
// set never uses the disk. It is safe for concurrent use, because the underlying cache library, otter, locks each key.
//
// The admission filter decides which new objects are admitted, and otter decides which ones to evict (W-TinyLFU by
// weight). Otter can exceed its own limit by the size of its write buffer, so the hot set counts its bytes itself in
// the field used, which never exceeds max.
type hotSet struct {
	max     int64
	largest int64 // size of the largest allowed body, in bytes
	tiers   *tiers
	counts  *counters

	used      atomic.Int64
	cache     hotTable // nil if max is 0
	admission admissionFilter
	rereads   *rereads
}

// hotTable has the methods of *otter.Cache that the hot set uses. If hotSet.cache had that generic type, Go would
// compile otter again in each package that uses a Store, which takes seconds each time.
type hotTable interface {
	GetIfPresent(object.Hash) (*HotObject, bool)
	GetEntryQuietly(object.Hash) (otter.Entry[object.Hash, *HotObject], bool)
	Set(object.Hash, *HotObject) (*HotObject, bool)
	Compute(object.Hash, func(*HotObject, bool) (*HotObject, otter.ComputeOp)) (*HotObject, bool)
	Invalidate(object.Hash) (*HotObject, bool)
	InvalidateAll()
	CleanUp()
	All() iter.Seq2[object.Hash, *HotObject]
	Hottest() iter.Seq[otter.Entry[object.Hash, *HotObject]]
	EstimatedSize() int
}

// newHotSet returns a hot set of at most max bytes, for bodies of at most largest bytes. If max is 0, it
// stores nothing.
func newHotSet(max, largest int64, tiers *tiers, counts *counters) *hotSet {
	h := &hotSet{max: max, largest: largest, tiers: tiers, counts: counts}
	if max <= 0 {
		return h
	}
	h.rereads = newRereads(max)
	spare := min(max/8, 4*HotMax)
	if largest > HotMax {
		spare += largest
	}
	h.cache = otter.Must(&otter.Options[object.Hash, *HotObject]{
		// Set otter's limit below the hot set's own limit (max), so that otter evicts objects before hotSet.reserve
		// runs out of room. Otherwise the hot set would fill up completely and accept no new objects.
		MaximumWeight: uint64(max - spare),
		Weigher:       func(_ object.Hash, o *HotObject) uint32 { return uint32(o.weight) },
		OnAtomicDeletion: func(e otter.DeletionEvent[object.Hash, *HotObject]) {
			h.used.Add(-e.Value.counted)
			e.Value.large.Release()
			if e.WasEvicted() {
				h.counts.hotEvicted.Inc()
			}
		},
		// Otter's maintenance runs on the writing goroutine, so there are no background goroutines to wait for.
		Executor: func(run func()) { run() },
	})
	return h
}

// get returns the key's object, and counts the read.
func (h *hotSet) get(key object.Key) (*HotObject, bool) {
	if h.cache == nil {
		return nil, false
	}
	o, ok := h.cache.GetIfPresent(key.Hash())
	if !ok || o.key != key || o.isHidden {
		return nil, false
	}
	if !o.wasRead.Load() {
		o.wasRead.Store(true)
	}
	return o, true
}

// fits reports whether the set may keep an object with this key and size.
func (h *hotSet) fits(key object.Key, size int64) bool {
	return h.cache != nil && size <= h.largest && !h.tiers.isOffMemory(key)
}

// hasRoom reports whether at least a quarter of the set would still be free after n more bytes were added to it.
func (h *hotSet) hasRoom(n int64) bool { return h.used.Load()+n <= h.max/4*3 }

// offer stores a whole object in the hot set, if the object fits and the admission filter accepts it.
func (h *hotSet) offer(key object.Key, info *object.Info, body []byte) {
	if !h.fits(key, info.Size) || int64(len(body)) != info.Size {
		return
	}
	o := &HotObject{Info: *info, Body: body, key: key, weight: hotWeight(key, info, cap(body))}
	o.large = h.newLargeBody(body)
	hash := key.Hash()
	old, held := h.cache.GetEntryQuietly(hash)
	if held && old.Value.Info.Version == info.Version {
		o.wasRead.Store(old.Value.wasRead.Load())
	}
	if held || h.hasRoom(o.weight) || h.admission.admits(hash, o.weight, h.max) {
		h.replace(o)
	}
}

// isWorthOffering records a read from the disk, and reports whether a copy of the object in memory is likely to be
// read.
func (h *hotSet) isWorthOffering(key object.Key, info *object.Info) bool {
	if !h.fits(key, info.Size) {
		return false
	}
	hash, weight := key.Hash(), hotWeight(key, info, int(info.Size))
	if h.hasRoom(weight) || h.rereads.isSoon(hash, weight) {
		return true
	}
	_, held := h.cache.GetEntryQuietly(hash)
	return held
}

// offerInfo stores an object without its body.
func (h *hotSet) offerInfo(key object.Key, info *object.Info) {
	if h.fits(key, 0) {
		h.replace(&HotObject{Info: *info, key: key, weight: hotWeight(key, info, 0)})
	}
}

// replace stores o in place of the current object with the same key. If the key's bucket may not use the disk, the
// entry keeps its stored info and chunks (HotObject.records).
func (h *hotSet) replace(o *HotObject) {
	if !h.tiers.isOffDisk(o.key) {
		h.put(o)
		return
	}
	// Ignore the error: an object that does not fit is simply not stored.
	_ = h.change(o.key, func(next *HotObject) error {
		next.show(o)
		return nil
	})
}

func (h *hotSet) put(o *HotObject) {
	if !h.reserve(o.weight) {
		// Finish otter's pending evictions, whose bytes are still counted in h.used, and then try again.
		h.cache.CleanUp()
		if !h.reserve(o.weight) {
			h.counts.hotRefused.Inc()
			h.cache.Invalidate(o.key.Hash())
			return
		}
	}
	o.counted = o.weight - o.large.size()
	o.large.retain()
	h.cache.Set(o.key.Hash(), o)
}

// reserve adds n bytes to h.used, unless the sum would exceed h.max. It reports whether it added them.
func (h *hotSet) reserve(n int64) bool {
	for {
		used := h.used.Load()
		if used+n > h.max {
			return false
		}
		if h.used.CompareAndSwap(used, used+n) {
			return true
		}
	}
}

// hotWeight returns the memory in bytes that an object takes in the hot set.
func hotWeight(key object.Key, info *object.Info, body int) int64 {
	n := hotOverhead + body + len(key.Bucket) + len(key.Name) + len(key.Version) + len(key.Variant) + len(info.ETag)
	for _, f := range info.Header {
		n += hotFieldOverhead + 2*(len(f.Name)+len(f.Value))
	}
	return int64(n)
}

// drop removes the key's object. If the key's bucket may not use the disk, the entry keeps its stored info and chunks
// (HotObject.records).
func (h *hotSet) drop(key object.Key) {
	if h.tiers.isOffDisk(key) {
		// Ignore the error: if the change fails, the whole entry is removed, and the object with it.
		_ = h.change(key, func(o *HotObject) error {
			o.Info, o.Body, o.isHidden = object.Info{}, nil, true
			return nil
		})
	} else if h.cache != nil {
		h.cache.Invalidate(key.Hash())
	}
}

// dropWhere removes the entry of each key for which matches returns true, including the records in that entry.
func (h *hotSet) dropWhere(matches func(object.Key) bool) {
	if h.cache == nil {
		return
	}
	for hash, o := range h.cache.All() {
		if matches(o.key) {
			h.cache.Invalidate(hash)
		}
	}
}

func (h *hotSet) clear() {
	if h.cache != nil {
		h.cache.InvalidateAll()
	}
}

// hasRecord reports whether the hot set has a copy of the object's record of the given kind. Every entry of the hot set
// has a copy of the info, but only an entry with a body has a copy of the chunk.
func (h *hotSet) hasRecord(hash object.Hash, of kind) bool {
	if h.cache == nil {
		return false
	}
	held, ok := h.cache.GetEntryQuietly(hash)
	return ok && (of == kindInfo || held.Value.Body != nil)
}

// wasRead reports whether the hot set has a copy of the object's record of the given kind, and a reader has used that
// copy. Eviction from the disk needs this check, because a read from memory does not mark the record in its segment as
// read.
func (h *hotSet) wasRead(hash object.Hash, of kind) bool {
	if h.cache == nil {
		return false
	}
	held, ok := h.cache.GetEntryQuietly(hash)
	return ok && held.Value.wasRead.Load() && (of == kindInfo || held.Value.Body != nil)
}

// hottest returns all entries, the most popular ones first.
func (h *hotSet) hottest() (all []*HotObject) {
	if h.cache == nil {
		return nil
	}
	for e := range h.cache.Hottest() { // otter holds its lock during this loop
		all = append(all, e.Value)
	}
	return all
}

// count returns an estimate of the number of entries.
func (h *hotSet) count() int {
	if h.cache == nil {
		return 0
	}
	return h.cache.EstimatedSize()
}
