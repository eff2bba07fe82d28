package store

import (
	"bytes"
	"cmp"

	"rookery/internal/object"
)

// maxVersionEntries limits the index entries that LastVersion looks at. An object that is often replaced has many
// entries.
const maxVersionEntries = 1024

// LastVersion returns one of the key's stored versions: the version for which the first chunk was written most
// recently. It lets callers find bytes that were stored without an info. Like Has, it does not read the segments.
func (s *Store) LastVersion(key object.Key) (v object.Version, ok bool) {
	if v, ok = s.chunks.firstChunkOf(key.Hash()); ok {
		return v, true
	}
	return s.reader.lastVersion(key.Hash())
}

// firstChunkOf looks in the write queue for the latest first chunk of any version of a key, and returns its version.
// It returns false if no first chunk is queued. q may be nil.
func (q *queuedChunks) firstChunkOf(hash object.Hash) (object.Version, bool) {
	if q == nil || q.queued[hash[0]].Load() == 0 {
		return object.Version{}, false
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	var latest uint64
	var v object.Version
	for entry, w := range q.byEntry {
		if hashOf(entry[:]) == hash && w.h.chunk == 0 && w.order > latest {
			latest, v = w.order, w.h.version
		}
	}
	return v, latest > 0
}

// lastVersion searches the index for a key's versions, and returns the version for which the first chunk was written
// most recently. It treats an error of the index as a miss.
func (r *reader) lastVersion(hash object.Hash) (v object.Version, ok bool) {
	ix := r.db.readable()
	if ix == nil {
		return v, false
	}
	from := append([]byte{chunkPrefix}, hash[:]...)
	to := append(bytes.Clone(from), bytes.Repeat([]byte{0xff}, chunkKeyBytes)...)
	var last location
	if both, _ := ix.jointParts(infoKey(nil, hash)); both != nil {
		v, _ = parseChunkKey(both[1].key)
		last, _ = parseLocation(both[1].value)
		ok = true
	}
	err := ix.use(func(db engine) error {
		it, err := db.newIterator(from, to)
		if err != nil {
			return err
		}
		for n, more := 0, it.First(); more && n < maxVersionEntries; n, more = n+1, it.Next() {
			at, err := parseLocation(it.Value())
			if err != nil || len(it.Key()) != chunkKeyBytes {
				continue
			}
			version, number := parseChunkKey(it.Key())
			if number == 0 && cmp.Or(cmp.Compare(at.segment, last.segment), cmp.Compare(at.offset, last.offset)) >= 0 {
				v, last, ok = version, at, true
			}
		}
		return it.Close()
	})
	return v, ok && err == nil
}
