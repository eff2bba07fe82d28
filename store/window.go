package store

import (
	"sync"

	"rookery/internal/object"
)

// windowShare limits all windows together to 1/windowShare of the disk.
const windowShare = 4

// Window prevents the eviction of bytes that were prefetched for one reader, until the reader has read them. If the
// open windows together exceed a quarter of the disk, all windows shrink in proportion. Only one goroutine at a time
// may use a Window.
type Window struct {
	set    *windows
	of     windowKey
	opened int64 // the value of popularity.clock when the window was opened
	// The window covers the given number of bytes, starting at the offset in the field from. Both values are aligned to
	// chunks, and are guarded by set.mu.
	from, bytes int64
}

type windowKey struct {
	key     object.Hash
	version object.Version
}

// windows is the set of a store's open Windows, which protect prefetched bytes from eviction. It is safe for concurrent
// use.
type windows struct {
	max int64        // the most bytes that all windows together may protect
	now func() int64 // returns the value of popularity.clock

	mu    sync.Mutex
	bytes int64 // the total size that the readers have requested for all windows; may exceed max
	byKey map[windowKey]map[*Window]struct{}
}

// newWindows returns the windows of a disk of capacity bytes.
func newWindows(capacity int64) *windows {
	return &windows{max: capacity / windowShare, byKey: make(map[windowKey]map[*Window]struct{})}
}

// OpenWindow returns an empty window for a version of an object. The caller must close it.
func (s *Store) OpenWindow(key object.Key, v object.Version) *Window {
	return s.windows.open(key, v)
}

func (set *windows) open(key object.Key, v object.Version) *Window {
	w := &Window{set: set, of: windowKey{key.Hash(), v}, opened: set.now()}
	set.mu.Lock()
	defer set.mu.Unlock()
	if set.byKey[w.of] == nil {
		set.byKey[w.of] = make(map[*Window]struct{})
	}
	set.byKey[w.of][w] = struct{}{}
	return w
}

// Move makes the window cover [from, to), and returns the offset at which the protection ends. The result is normally
// the end of that range. If the window had to shrink, the result is lower, but never below the start of the range.
func (w *Window) Move(from, to int64) (end int64) {
	w.set.mu.Lock()
	defer w.set.mu.Unlock()
	w.set.bytes -= w.bytes
	w.from, w.bytes = from-from%object.ChunkBytes, (object.Chunks(to)-object.ChunkOf(from))*object.ChunkBytes
	w.set.bytes += w.bytes
	return max(from, min(to, w.end()))
}

// end returns where the protection ends. The caller holds set.mu.
func (w *Window) end() int64 {
	bytes := w.bytes
	if w.set.bytes > w.set.max {
		bytes = int64(float64(bytes) * float64(w.set.max) / float64(w.set.bytes))
	}
	return w.from + bytes - bytes%object.ChunkBytes
}

// Close ends the protection. It may be called more than once, and on a nil window.
func (w *Window) Close() {
	if w == nil {
		return
	}
	set := w.set
	set.mu.Lock()
	defer set.mu.Unlock()
	set.bytes, w.bytes = set.bytes-w.bytes, 0
	if delete(set.byKey[w.of], w); len(set.byKey[w.of]) == 0 {
		delete(set.byKey, w.of)
	}
}

// protects reports whether a record is a chunk in a window, or the info of such a chunk. The info is protected because
// a hit needs both the info and the chunk. hash is the hash of the object's key.
func (set *windows) protects(hash object.Hash, h *header) bool {
	at := offsetOf(h.chunk)
	return set.any(windowKey{hash, h.version}, func(w *Window) bool {
		protectsInfo := h.kind == kindInfo && w.from < w.end()
		protectsChunk := h.kind == kindChunk && w.has(at)
		return protectsInfo || protectsChunk
	})
}

// hasFetched reports whether a chunk was prefetched for the reader of a Window. The parameter written is the time of
// the last write to the chunk's segment. The chunk counts as prefetched if it lies in a window that was already open at
// that time. A read of a prefetched chunk is the expected first read, and not a sign of popularity.
func (set *windows) hasFetched(entryKey []byte, written int64) bool {
	v, number := parseChunkKey(entryKey)
	return set.any(windowKey{hashOf(entryKey), v}, func(w *Window) bool {
		return w.opened <= written && w.has(offsetOf(number))
	})
}

// has reports whether the window protects the byte at offset. The caller holds set.mu.
func (w *Window) has(offset int64) bool { return w.from <= offset && offset < w.end() }

// any reports whether matches returns true for any open window of the given version.
func (set *windows) any(of windowKey, matches func(*Window) bool) bool {
	set.mu.Lock()
	defer set.mu.Unlock()
	for w := range set.byKey[of] {
		if matches(w) {
			return true
		}
	}
	return false
}
