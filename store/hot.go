package store

import (
	"sync/atomic"

	"rookery/internal/object"
)

// HotMax is the size in bytes of the largest small object. The hot set accepts larger bodies only with
// Options.HotObjectBytes.
const HotMax = 256 << 10

// HotObject is an object in memory with its body, or only the info of an object of any size.
// It is shared. Only Alive and Prepared may change.
type HotObject struct {
	Info object.Info
	Body []byte // nil without a body, and for an empty object
	// Alive is the purge index of the last check that found the object not purged. Readers update
	// it.
	Alive atomic.Pointer[object.PurgeIndex]
	// Prepared belongs to the gateway, which caches the object's header lines in it.
	Prepared object.Prepared

	key     object.Key
	weight  int64
	wasRead atomic.Bool // Hot has returned it
	// counted is the entry's own part of hotSet.used. It is guarded by otter's lock of the key.
	counted int64
	large   *largeBody // accounts for the rest of the weight; nil if there is none

	// Only for a key without the disk:

	records  *memoryRecords
	buffer   []byte // Body, or a former Body whose memory the records still use
	isHidden bool   // the entry has only records, and Hot does not return it
}

// Hot returns the key's object if it is in memory. It does not allocate.
func (s *Store) Hot(key object.Key) (*HotObject, bool) { return s.hot.get(key) }

// PutHot stores a whole object in memory and replaces the key's previous one. The caller must not
// change body or the contents of info afterwards. PutHot ignores objects that FitsHot refuses and
// objects that do not fit at the moment. While less than a quarter of the hot set is free, it also
// ignores large objects that are offered for the first time.
func (s *Store) PutHot(key object.Key, info *object.Info, body []byte) { s.hot.offer(key, info, body) }

// IsWorthHot records that an object was read from the disk, and reports whether to offer it to PutHot: if the
// hot set has room, has an outdated entry for the key, or if the object was read shortly before.
func (s *Store) IsWorthHot(key object.Key, info *object.Info) bool {
	return s.hot.isWorthOffering(key, info)
}

// PutHotInfo stores the info of an object of any size in memory, without the body.
func (s *Store) PutHotInfo(key object.Key, info *object.Info) { s.hot.offerInfo(key, info) }

// FitsHot reports whether the hot set may keep the key's object if it has size bytes.
func (s *Store) FitsHot(key object.Key, size int64) bool { return s.hot.fits(key, size) }

// HotHasRoom reports whether at least a quarter of the hot set would still be free after n more
// bytes.
func (s *Store) HotHasRoom(n int64) bool { return s.hot.hasRoom(n) }

// DropHot removes the key's object from memory. A key without the disk keeps its records.
func (s *Store) DropHot(key object.Key) { s.hot.drop(key) }
