// Package entries reads and changes a node's local cache. The cache consists of the infos (sizes and headers) and bytes
// of objects in the store, the hot set in memory, and the negative cache of 404s and 403s. The package sends no
// requests to S3 or to other nodes.
package entries

import (
	"hash/maphash"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/flight"
	"rookery/node/internal/host"
	"rookery/node/internal/timing"
	"rookery/node/internal/validity"
)

// maxNewer limits the number of keys in Cache.newer and Cache.unconfirmed. Each key needs about 100 bytes.
const maxNewer = 10_000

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

	mu sync.Mutex
	// newer records when S3 last responded about each key. The time is used to detect an outdated info from a node that
	// owned the key before: the info is outdated if it was validated before the recorded time.
	newer cache.LRU[object.Hash, time.Time]
	// unconfirmed records when a precaution for each key last failed.
	unconfirmed cache.LRU[object.Hash, time.Time]
}

// New returns the cache of a node.
func New(h host.Host, v *validity.Rules, flights *flight.Table) *Cache {
	return &Cache{
		Host: h, validity: v, flights: flights, Unstorable: make(host.KeySet, 1024),
		Negative: &Negative{now: h.Now, validity: v, byKey: cache.LRU[object.Hash, cachedError]{Max: maxNegative}},
		Listed:   &Listed{now: h.Now, Began: h.Now(), seed: maphash.MakeSeed()},
		newer:    cache.LRU[object.Hash, time.Time]{Max: maxNewer},

		unconfirmed: cache.LRU[object.Hash, time.Time]{Max: maxNewer},
	}
}

// CurrentInfo returns the key's stored info. absentAt lets it skip a repeated lookup. A caller that has already looked
// and found no info passes the value that Changes returned just before that lookup. If Changes still returns the same
// value, CurrentInfo reports no info without reading the store. Other callers pass 0.
func (e *Cache) CurrentInfo(key object.Key, absentAt uint64) (object.Info, bool) {
	if absentAt != 0 && absentAt == e.Changes(key) {
		return object.Info{}, false
	}
	return e.Store.Info(key)
}

// PutInfo replaces the key's stored info, and reports whether it stored the new info. If the new info describes another
// version, the old version's info is dropped even if storing the new info is forbidden or fails.
func (e *Cache) PutInfo(key object.Key, info *object.Info) (isStored bool) {
	if e.AdmitInfo(key, info) {
		_, isStored = e.ReplaceInfo(key, info, 0)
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
// absentAt is the key's change count (see Changes) at which the caller found no stored info, or 0. The result known is
// the key's change count after this write. Pass it to PutHot, which can then skip reading the stored info. known is 0
// if PutHot must read the stored info.
func (e *Cache) ReplaceInfo(key object.Key, info *object.Info, absentAt uint64) (known uint64, isStored bool) {
	old, ok := e.CurrentInfo(key, absentAt)
	changes := e.Changes(key)
	var err error
	// Treat the object as unchanged only if its ETag is strong. Two weak ETags may be equal for different bytes (RFC
	// 9110 §8.8.1).
	if ok && old.Strong() && IsSameObject(&old, info) {
		err = e.Store.Renew(key, info.Version, info.Validated, info.PurgeIndex)
	} else {
		err = e.Store.PutInfo(key, info)
	}
	// Set known only if the change count rose by exactly 1. If it rose by more, another goroutine may have overwritten
	// this info already.
	if e.countChange(key) == changes+1 && err == nil && !validity.IsSuspect(info) {
		known = changes + 1
	}
	if err != nil {
		e.Log.Debug("cannot store an object's info", "key", key.String(), "err", err)
		if ok && old.Version != info.Version {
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
	e.SetNewer(key)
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

// SetNewer records that S3 has just responded about a key.
func (e *Cache) SetNewer(key object.Key) {
	now := e.Now()
	e.mu.Lock()
	defer e.mu.Unlock()
	e.newer.Add(key.Hash(), now)
}

// NewerSince returns when S3 last responded about a key, or the zero time if no response is recorded.
func (e *Cache) NewerSince(key object.Key) time.Time {
	e.mu.Lock()
	defer e.mu.Unlock()
	last, _ := e.newer.Get(key.Hash())
	return last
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

// maxNegative limits the errors in the negative cache. Each needs about 300 bytes.
const maxNegative = 10_000

// Negative keeps 404s and 403s of S3 for a short time. Where the configuration file sets stale_if_error, it also keeps
// expired 404s, which only Stale returns. Safe for concurrent use.
type Negative struct {
	now      func() time.Time
	validity *validity.Rules

	mu    sync.Mutex
	byKey cache.LRU[object.Hash, cachedError]
}

// cachedError is one entry of the negative cache.
type cachedError struct {
	key        object.Key
	err        *object.OriginError
	purgeIndex object.PurgeIndex
	at, until  time.Time
	mayBeStale bool // the error may be served in an outage
}

// Get returns the key's cached error, or nil. It sets the error's field Remembered to how much longer the error stays
// cached. Get also returns the purge index that was read before the failed request was sent to S3.
func (c *Negative) Get(key object.Key) (*object.OriginError, object.PurgeIndex) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, ok := c.byKey.Get(key.Hash())
	if !ok {
		return nil, object.PurgeIndex{}
	}
	left := e.until.Sub(c.now())
	if e.key != key || left <= 0 || c.validity.Bucket(key).HasFallenBack() {
		return nil, object.PurgeIndex{}
	}
	err := *e.err
	err.Remembered, err.PurgeIndex = left, new(e.purgeIndex)
	return &err, e.purgeIndex
}

// Stale returns the 404 that a read may get while S3 is down, or nil. The time limits are those of a cached object: a
// confirmed read counts stale_if_error from S3's response, and other reads from the end of the lifetime.
func (c *Negative) Stale(key object.Key, isConfirming bool) *object.OriginError {
	c.mu.Lock()
	e, _ := c.byKey.Get(key.Hash())
	c.mu.Unlock()
	if !e.mayBeStale || e.key != key {
		return nil
	}
	limit := c.staleIfError(key)
	if !isConfirming { // NotFound is 0 while a followed bucket has fallen back
		limit += min(e.until.Sub(e.at), c.validity.Freshness(key).NotFound)
	}
	isTooOld := c.now().Sub(e.at) >= limit
	// The lease must be checked before the purge marks are read.
	if isTooOld || !c.validity.IsLeased(key) || c.validity.CheckKey(key, e.purgeIndex) != purge.Alive {
		return nil
	}
	err := *e.err
	err.Remembered = timing.Expired
	return &err
}

// staleIfError returns the stale_if_error that the configuration file sets for a key, or 0.
func (c *Negative) staleIfError(key object.Key) time.Duration {
	return c.validity.Freshness(key).ChosenStaleIfError()
}

// Put caches an error, which is fresh for ttl. Even an error that is not cached ends a 404 that could be served stale.
func (c *Negative) Put(key object.Key, err *object.OriginError, purgeIndex object.PurgeIndex, ttl time.Duration) {
	isOwn404 := err.Status == http.StatusNotFound && err.PurgeIndex == nil
	isListable := key.Part == 0 && key.Version == "" // otherwise no list could end the 404
	now := c.now()
	e := cachedError{
		key: key, err: err, purgeIndex: purgeIndex, at: now, until: now.Add(ttl),
		mayBeStale: isOwn404 && isListable && c.staleIfError(key) > 0,
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if ttl > 0 || e.mayBeStale {
		c.byKey.Add(key.Hash(), e)
	} else if old, _ := c.byKey.Get(key.Hash()); old.mayBeStale {
		c.byKey.Remove(key.Hash())
	}
}

// Remove drops the error of a key.
func (c *Negative) Remove(key object.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byKey.Remove(key.Hash())
}

// MarkListed is for a key that a list has shown. It drops an error that was copied from another node, which it
// recognizes by its PurgeIndex. The node's own error stays for Get, but is never served stale.
func (c *Negative) MarkListed(key object.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch e, ok := c.byKey.Get(key.Hash()); {
	case ok && e.err.PurgeIndex != nil:
		c.byKey.Remove(key.Hash())
	case e.mayBeStale:
		e.mayBeStale = false
		c.byKey.Add(key.Hash(), e)
	}
}

// Clear drops all errors.
func (c *Negative) Clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byKey.Clear()
}
