package flight

import (
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/internal/timing"
)

// unstored keeps the latest chunks that could not be stored, so that readers that are a
// little behind do not have to fetch them again. Not safe for concurrent use.
type unstored struct {
	max, bytes int64
	chunks     []unstoredChunk // the oldest first
	expiry     *time.Timer     // of the oldest chunk; nil until there was one
}

// newUnstored takes a quarter of the memory for fetches, or up to half of it if that is less than a chunk. A chunk that
// does not fit is freed as it completes, and its readers would start one fetch after the other.
func newUnstored(fetchBytes int64) unstored {
	return unstored{max: max(fetchBytes/4, min(fetchBytes/2, object.ChunkBytes))}
}

type unstoredChunk struct {
	version versionKey
	fill    *fill
	added   time.Time
}

func (u *unstored) add(v versionKey, fl *fill, now time.Time) {
	u.chunks = append(u.chunks, unstoredChunk{v, fl, now})
	u.bytes += int64(fl.n)
}

// trim removes and returns the oldest chunks: those above the limit, and those that were not added after
// a time.
func (u *unstored) trim(before time.Time) (removed []*fill) {
	for len(u.chunks) > 0 && (u.bytes > u.max || !u.chunks[0].added.After(before)) {
		removed = append(removed, u.chunks[0].fill)
		u.bytes -= int64(u.chunks[0].fill.n)
		u.chunks = u.chunks[1:]
	}
	return removed
}

// get returns a fill that has the byte at offset and is not dead under the purge mark, or nil.
func (u *unstored) get(v versionKey, offset int64, mark object.PurgeIndex) *fill {
	for _, e := range u.chunks {
		if e.version == v && e.fill.has(offset) && !purge.DeadUnder(e.fill.purgeIndex, mark) {
			return e.fill
		}
	}
	return nil
}

// trimUnstored removes the chunks that are too many or too old, which the caller frees. It sets a timer for the others,
// so that an idle node frees them too. The caller holds mu.
func (t *Table) trimUnstored() (removed []*fill) {
	u := &t.unstored
	if len(u.chunks) == 0 {
		return nil
	}
	oldest := t.now().Add(-timing.UnstoredFor)
	removed = u.trim(oldest)
	u.stopExpiry()
	if len(u.chunks) > 0 && !t.closed {
		u.expiry = time.AfterFunc(u.chunks[0].added.Sub(oldest), t.expireUnstored)
	}
	return removed
}

func (t *Table) expireUnstored() {
	t.mu.Lock()
	removed := t.trimUnstored()
	t.mu.Unlock()
	for _, fl := range removed {
		t.free(fl)
	}
}

func (u *unstored) stopExpiry() {
	if u.expiry != nil {
		u.expiry.Stop()
	}
}

// unstoredChunk locks mu and calls unstored.get.
func (t *Table) unstoredChunk(v versionKey, offset int64, mark object.PurgeIndex) *fill {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.unstored.get(v, offset, mark)
}
