package store

import "rookery/internal/object"

// liveness decides whether a record in a segment is still of use. It has no state of its own.
type liveness struct {
	tiers    *tiers
	isPurged func(object.Key, object.Version, object.PurgeIndex) bool // Options.Dead; may be nil
}

// check returns a record's key and two results. current is true if the index points to the record. dead is true if a
// purge has invalidated the record, or if the record's key may no longer use the disk. For an info, the test for a
// purge uses the purge index of the last revalidation. check holds no lock that a reader or Options.Dead needs.
func (l liveness) check(ix *index, entryKey []byte, at location, h *header) (key object.Key, current, dead bool) {
	var scratch [maxEntryBytes]byte
	value, err := ix.get(scratch[:0], entryKey)
	if err != nil {
		return key, false, false
	}
	if now, err := parseLocation(value); err != nil || !now.same(at) {
		return key, false, false
	}
	if key, err = object.ParseKey(h.key); err != nil {
		return key, false, false
	}
	purgeIndex := h.purgeIndex
	if e, err := parseInfoEntry(value); h.kind == kindInfo && err == nil {
		purgeIndex = e.purgeIndex
	}
	if l.tiers.isOffDisk(key) {
		return key, true, true
	}
	return key, true, l.isPurged != nil && l.isPurged(key, h.version, purgeIndex)
}
