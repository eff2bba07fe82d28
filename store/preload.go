package store

import (
	"bytes"
	"errors"
	"slices"
)

// preloadPage is the number of infos' entries that preloadSome reads at once. The number is small to keep each read
// short: if a shard of the location cache changes during the read, the entries for that shard may be outdated and are
// not cached.
const preloadPage = 512

// preload fills the cache of small objects' locations from a newly opened index, so that the first reads of these
// objects do not need Pebble. It ends when it has found as many objects as the cache has slots, or when stop is closed.
// Reads and writes continue meanwhile.
func (ix *index) preload(stop <-chan struct{}) error {
	left := ix.locations.slots()
	for from := []byte{infoPrefix}; from != nil && left > 0; {
		select {
		case <-stop:
			return nil
		default:
		}
		err := ix.use(func(db engine) (err error) {
			var found int
			from, found, err = ix.preloadSome(db, from)
			left -= found
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// preloadSome caches the locations of small objects from one page of index entries, which has up to preloadPage
// entries. It returns the key at which the next page begins (nil after the last page), and the number of small objects
// that it found.
func (ix *index) preloadSome(db engine, from []byte) (rest []byte, found int, err error) {
	since := ix.locations.changes()
	infos, err := db.newIterator(from, []byte{infoPrefix + 1})
	if err != nil {
		return nil, 0, err
	}
	defer func() { err = errors.Join(err, infos.Close()) }()
	chunks, err := db.newIterator(nil, nil)
	if err != nil {
		return nil, 0, err
	}
	var scratch [maxEntryKey]byte
	more := infos.First()
	for n := 0; more && n < preloadPage; n, more = n+1, infos.Next() {
		info, err := parseInfoEntry(infos.Value())
		if err != nil || len(infos.Key()) != infoKeyBytes {
			continue
		}
		key := chunkKey(scratch[:0], hashOf(infos.Key()), info.version, 0)
		var value []byte
		if isJoint(infos.Value()) {
			value = infos.Value()[infoEntryBytes:]
		} else if chunks.SeekGE(key) && bytes.Equal(chunks.Key(), key) {
			value = chunks.Value()
		}
		if chunk, err := parseLocation(value); err == nil && chunk.payload <= HotMax {
			ix.locations.preload(key, &located{info: info, chunk: chunk}, &since)
			found++
		}
	}
	if more {
		rest = slices.Clone(infos.Key())
	}
	return rest, found, chunks.Close()
}

// shardChanges is a snapshot of the location cache's change counters, one for each shard.
type shardChanges [locationShards]uint64

func (l *locations) changes() (all shardChanges) {
	for i := range l.shards {
		l.shards[i].mu.Lock()
		all[i] = l.shards[i].changes
		l.shards[i].mu.Unlock()
	}
	return all
}

func (l *locations) slots() int { return len(l.shards) * len(l.shards[0].sets) * slotWays }

// preload caches the index entries of an object's info and chunk. It uses only a free slot, because the used slots
// belong to objects that clients have requested. The parameter since holds the shards' change counters from before the
// entries were read. If the object's shard has changed since then, preload does nothing.
func (l *locations) preload(chunkKey []byte, at *located, since *shardChanges) {
	shard, set, tag := l.lock(chunkKey)
	defer shard.mu.Unlock()
	if shard.changes != since[shardOf(chunkKey)] || slotWith(set, tag) != nil || slotWith(set, 0) == nil {
		return
	}
	var scratch [infoKeyBytes]byte
	shard.store(set, tag, infoKey(scratch[:0], hashOf(chunkKey)), &at.info)
	shard.store(set, tag, chunkKey, &infoEntry{location: at.chunk})
}
