package store

import (
	"bytes"
	"errors"
	"slices"

	"rookery/internal/object"
)

// A joint entry is an info's index entry that also has the entry of the object's only chunk, so that a small object
// needs one key in Pebble. Before one of the two parts changes, the entry is split into separate ones. Only a renewal
// of the info and a new joint entry replace it without that.

func isJoint(value []byte) bool { return len(value) == jointEntryBytes && value[0] == jointFormat }

// join returns the joint entry of an info and a chunk. It returns info and false unless the chunk is the whole object
// that the info describes. Both must lie in one segment, because the sweeper deletes the entry with the info's segment.
func join(info, chunk indexEntry) (indexEntry, bool) {
	e, err := parseInfoEntry(info.value)
	at, _ := parseLocation(chunk.value)
	isOfInfo := bytes.Equal(chunk.key, chunkKey(make([]byte, 0, maxEntryKey), hashOf(info.key), e.version, 0))
	if err != nil || e.partial || !isOfInfo || at.segment != e.segment || at.payload > HotMax {
		return info, false
	}
	return indexEntry{info.key, slices.Concat([]byte{jointFormat}, info.value[1:], chunk.value)}, true
}

// parts returns the entries of the info and the chunk in a joint entry, or else only e itself.
func (e indexEntry) parts() []indexEntry {
	if !isJoint(e.value) {
		return []indexEntry{e}
	}
	return []indexEntry{
		{e.key, slices.Concat([]byte{infoFormat}, e.value[1:infoEntryBytes])},
		{chunkKey(nil, hashOf(e.key), object.Version(e.value[locationBytes:]), 0), e.value[infoEntryBytes:]},
	}
}

// jointParts returns the two parts of an object's joint entry, or nil if it has none. key is any key of the object.
func (ix *index) jointParts(key []byte) ([]indexEntry, error) {
	if !ix.filter.mayBeJoint(key) {
		return nil, nil
	}
	info := infoKey(nil, hashOf(key))
	value, err := ix.getStored(nil, info)
	if isJoint(value) {
		return indexEntry{info, value}.parts(), nil
	} else if errors.Is(err, errAbsent) {
		return nil, nil
	}
	return nil, err
}

// get is like getStored, but also finds a chunk in a joint entry.
func (ix *index) get(dst, key []byte) ([]byte, error) {
	value, err := ix.getStored(dst, key)
	if key[0] != chunkPrefix || !errors.Is(err, errAbsent) {
		return value, err
	}
	switch both, err := ix.jointParts(key); {
	case err != nil:
		return dst, err
	case both != nil && bytes.Equal(both[1].key, key):
		return append(dst, both[1].value...), nil
	}
	return ix.getStored(dst, key) // the entry may have been split since the first lookup
}

// set writes the entries of records in one batch, and joins those of an info and the chunk behind it. If t is not nil,
// the batch also has the tail, the position up to which the segments are indexed. The caller holds the stripe locks.
func (ix *index) set(entries []indexEntry, t *tail) error {
	stored := make([]indexEntry, 0, len(entries))
	for i := 0; i < len(entries); i++ {
		e, isJoined := entries[i], false
		// A chunk that may have a separate entry keeps one, because get would prefer that entry to the joint one.
		if i+1 < len(entries) && !ix.filter.mayHave(entries[i+1].key) {
			e, isJoined = join(e, entries[i+1])
		}
		if stored = append(stored, e); isJoined {
			i++
		} else if err := ix.split(e.key); err != nil {
			return err
		}
	}
	return ix.commit(entries, stored, t)
}

// split replaces the joint entry of key's object with separate ones. The caller holds the stripe lock.
func (ix *index) split(key []byte) error {
	both, err := ix.jointParts(key)
	if both == nil {
		return err
	}
	return ix.commit(nil, both, nil)
}

// drop deletes the entry of one record. The caller holds the stripe lock.
func (ix *index) drop(key []byte) error {
	if err := ix.split(key); err != nil {
		return err
	}
	return ix.delete(key)
}
