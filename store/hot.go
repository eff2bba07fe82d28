package store

import (
	"sync/atomic"

	"rookery/internal/object"
)

// HotMax is the size in bytes up to which an object counts as small. The hot set accepts larger bodies only if
// Options.HotObjectBytes allows them.
const HotMax = 256 << 10

// HotObject is an entry of the hot set: either a whole object with its body, or only the info of an object of any size.
// All readers share the same HotObject, so only its fields Alive and Prepared may change.
type HotObject struct {
	Info object.Info
	Body []byte // nil if the entry holds only the info, or if the object is empty
	// Alive is the purge index at which a reader last checked the object and found that it was not purged. Readers
	// update it.
	Alive atomic.Pointer[object.PurgeIndex]
	// Prepared belongs to package serve, which caches the object's header lines in it.
	Prepared object.Prepared

	key     object.Key
	weight  int64
	wasRead atomic.Bool // true once Store.Hot has returned this entry, or an earlier one of the same version
	// counted is how many bytes the entry adds to hotSet.used. A body larger than HotMax is not included, because the
	// field large accounts for that body. counted is guarded by the lock that the otter cache holds for the entry's
	// key.
	counted int64
	large   *largeBody // accounts for the memory of a large body; nil if there is none

	// The following fields are used only for a key whose bucket may not use the disk (a memory-only key).

	records *memoryRecords
	// buffer is the memory that the chunks in the field records may point into. It is Body, or an earlier Body of this
	// entry.
	buffer []byte
	// isHidden is true if only the field records is valid. Store.Hot does not return a hidden entry.
	isHidden bool
}

// Hot returns the key's object if it is in memory. It does not allocate.
func (s *Store) Hot(key object.Key) (*HotObject, bool) { return s.hot.get(key) }

// PutHot stores a whole object in memory and replaces the key's previous one. The caller must not change body or the
// contents of info afterwards. PutHot ignores objects that FitsHot refuses and objects that do not fit at the moment.
// While less than a quarter of the hot set is free, an object of more than the average size is stored only when it is
// passed to PutHot a second time.
func (s *Store) PutHot(key object.Key, info *object.Info, body []byte) { s.hot.offer(key, info, body) }

// IsWorthHot records that an object was read from the disk, and reports whether the caller should pass it to PutHot. It
// returns true if the hot set has room, if the hot set has an outdated entry for the key, or if the object was also
// read a short time ago.
func (s *Store) IsWorthHot(key object.Key, info *object.Info) bool {
	return s.hot.isWorthOffering(key, info)
}

// PutHotInfo stores the info of an object of any size in memory, without the body.
func (s *Store) PutHotInfo(key object.Key, info *object.Info) { s.hot.offerInfo(key, info) }

// FitsHot reports whether the hot set may keep an object with this key and size.
func (s *Store) FitsHot(key object.Key, size int64) bool { return s.hot.fits(key, size) }

// HotHasRoom reports whether at least a quarter of the hot set would still be free after n more bytes were added to it.
func (s *Store) HotHasRoom(n int64) bool { return s.hot.hasRoom(n) }

// DropHot removes the key's object from memory, so that Hot no longer returns it. If the key's bucket may not use the
// disk, memory holds the only copy of the key's stored info and chunks, and DropHot keeps those records.
func (s *Store) DropHot(key object.Key) { s.hot.drop(key) }
