// Package entries reads and changes a node's local cache. The cache consists of the infos (sizes and headers) and bytes
// of objects in the store, the hot set in memory, and the negative cache of 404s and 403s. The package sends no
// requests to S3 or to other nodes.
package entries

import (
	"errors"
	"hash/maphash"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/host"
	"rookery/node/internal/validity"
	"rookery/store"
)

// maxRecent limits the number of keys in Cache.responses and Cache.unconfirmed. Each key needs about 200 bytes.
const maxRecent = 10_000

// Cache is a node's local cache. It keeps the hot set (the objects in memory) consistent with the infos in the store.
// It is safe for concurrent use.
type Cache struct {
	host.Host
	validity *validity.Rules
	flights  *flight.Table

	// These tables synchronise themselves, so mu does not guard them.
	Negative *Negative
	Listed   *Listed
	// Unstorable holds the keys whose latest info forbade storing the object. A range read of such a key fetches only
	// the requested bytes, instead of the whole blocks that storing would need.
	Unstorable    host.KeySet
	changes       [4096]atomic.Uint64         // counts changes of stored infos; many keys share a counter (see Changes)
	wholes        [4096]atomic.Pointer[whole] // many keys share an element (see WasWhollyStored)
	readingForHot sync.Map                    // the hashes of the large objects that are being read into the hot set

	mu        sync.Mutex
	responses cache.LRU[object.Hash, response]
	// unconfirmed records when a precaution for each key last failed.
	unconfirmed cache.LRU[object.Hash, time.Time]
}

// New returns the cache of a node.
func New(h host.Host, v *validity.Rules, flights *flight.Table) *Cache {
	return &Cache{
		Host: h, validity: v, flights: flights, Unstorable: make(host.KeySet, 1024),
		Negative:  &Negative{now: h.Now, validity: v, byKey: cache.LRU[object.Hash, cachedError]{Max: maxNegative}},
		Listed:    &Listed{now: h.Now, Began: h.Now(), seed: maphash.MakeSeed()},
		responses: cache.LRU[object.Hash, response]{Max: maxRecent},

		unconfirmed: cache.LRU[object.Hash, time.Time]{Max: maxRecent},
	}
}

// PutInfo replaces the key's stored info, and reports whether it stored the new info. If the new info describes another
// version, the old version's info is dropped even if storing the new info is forbidden or fails.
func (e *Cache) PutInfo(key object.Key, info *object.Info) (isStored bool) {
	if e.AdmitInfo(key, info) {
		old := e.LookUp(key, false)
		_, isStored = e.ReplaceInfo(key, info, &old)
	}
	return isStored
}

// AdmitInfo is the first step of PutInfo. It drops the key's cached 404 or 403, and reports whether info may be stored.
// If info may not be stored, AdmitInfo also drops the info that the store has for the key.
func (e *Cache) AdmitInfo(key object.Key, info *object.Info) bool {
	e.Negative.Remove(key)
	if !e.validity.Lifetime(key, info).Keep {
		e.DropInfo(key, object.Version{})
		return false
	}
	return true
}

// ReplaceInfo is the second step of PutInfo, and writes the info to the store. If the object is unchanged, it updates
// only the time of validation and the purge index.
//
// current is the key's entry, which the caller has just looked up. The result known is the key's change count after
// this write. Pass it to PutHot, which can then skip reading the stored info. known is 0 if PutHot must read the stored
// info.
func (e *Cache) ReplaceInfo(key object.Key, info *object.Info, current *Entry) (known uint64, isStored bool) {
	old, changes, err := current.Info, e.Changes(key), store.ErrMiss
	// Treat the object as unchanged only if its ETag is strong. Two weak ETags may be equal for different bytes (RFC
	// 9110 §8.8.1).
	if old != nil && old.Strong() && IsSameObject(old, info) {
		err = e.Store.Renew(key, info.Version, info.Validated, info.PurgeIndex)
	}
	if errors.Is(err, store.ErrMiss) {
		err = e.Store.PutInfo(key, info)
	}
	// Set known only if the change count rose by exactly 1. If it rose by more, another goroutine may have overwritten
	// this info already.
	if e.countChange(key) == changes+1 && err == nil && !validity.IsSuspect(info) {
		known = changes + 1
	}
	if err != nil {
		e.Log.Debug("cannot store an object's info", "key", key.String(), "err", err)
		if old != nil && old.Version != info.Version {
			e.DropInfo(key, old.Version)
		}
	}
	if hot, ok := e.Store.Hot(key); ok && !IsSameObject(&hot.Info, info) {
		e.Store.DropHot(key) // the stored info must change first, and the hot set second; see PutHot
	}
	return known, err == nil
}

// IsSameObject reports whether two infos have the same bytes and headers.
func IsSameObject(a, b *object.Info) bool {
	return a.Version == b.Version && a.LastModified.Equal(b.LastModified) && a.Replica == b.Replica &&
		a.Partial == b.Partial && slices.Equal(a.Header, b.Header)
}

// DropInfo drops the stored info of version v, which S3 has replaced or deleted. If v is the zero Version, it drops the
// info of whichever version is stored.
func (e *Cache) DropInfo(key object.Key, v object.Version) {
	e.noteResponse(key)
	isAny := v == object.Version{}
	if err := e.Store.DropInfo(key, v); err != nil {
		e.Log.Warn("cannot drop an object's info", "key", key.String(), "err", err)
	}
	e.countChange(key)
	if hot, ok := e.Store.Hot(key); ok && (isAny || hot.Info.Version == v) {
		e.Store.DropHot(key) // the stored info must change first, and the hot set second; see PutHot
	}
}

// MarkSuspect forces the next read of the stored version v to revalidate it with S3. It does so by erasing the time of
// validation in the stored info. The effect therefore survives a restart.
func (e *Cache) MarkSuspect(key object.Key, v object.Version) {
	if err := e.Store.Suspect(key, v); err != nil {
		e.DropInfo(key, v)
	}
	e.countChange(key)
	if hot, ok := e.Store.Hot(key); ok && hot.Info.Version == v {
		e.Store.DropHot(key) // the stored info must change first, and the hot set second; see PutHot
	}
}

// Changes returns the key's change count. It is above 0, and rises whenever the key's info is stored or dropped. A
// caller that found no info in the store need not look again while the count stays the same.
func (e *Cache) Changes(key object.Key) uint64 { return e.changesOf(key).Load() + 1 }

// countChange increments the key's change count, and returns the new count. Call it after changing the key's info in
// the store.
func (e *Cache) countChange(key object.Key) uint64 { return e.changesOf(key).Add(1) + 1 }

func (e *Cache) changesOf(key object.Key) *atomic.Uint64 {
	return &e.changes[slotOf(key.Hash(), len(e.changes))]
}

// slotOf returns a key's index in a table of the given length.
func slotOf(h object.Hash, length int) int { return (int(h[0])<<8 | int(h[1])) % length }
