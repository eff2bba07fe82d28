package node

import (
	"encoding/binary"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/lists"
)

// maxNewer limits the keys in entries.newer. Each needs about 100 bytes.
const maxNewer = 10_000

// entries reads and changes what this node has cached: the infos and bytes in the store, the hot set, and S3's 404s and
// 403s. It keeps the hot set consistent with the stored infos, and asks neither S3 nor another node. Safe for
// concurrent use.
type entries struct {
	common
	validity *validity
	flights  *flight.Table

	// These tables need no lock of entries.
	negative      *negativeCache
	listed        *lists.Recent
	changes       changes
	unstorable    unstorable
	readingForHot sync.Map // has the object.Hash of each large object that is being read into the hot set

	mu sync.Mutex
	// newer has the time of S3's last response about each key. A former owner's info from before that is outdated.
	newer cache.LRU[object.Hash, time.Time]
}

func newEntries(c common, v *validity, flights *flight.Table) *entries {
	return &entries{
		common: c, validity: v, flights: flights, negative: newNegativeCache(c.now), listed: lists.NewRecent(c.now),
		newer: cache.LRU[object.Hash, time.Time]{Max: maxNewer},
	}
}

// currentInfo returns the key's stored info. absentAt is the key's change count from just before a reader found no
// info, or 0. While the count stays the same, currentInfo does not look into the store.
func (e *entries) currentInfo(key object.Key, absentAt uint64) (object.Info, bool) {
	if absentAt != 0 && absentAt == e.changes.now(key) {
		return object.Info{}, false
	}
	return e.store.Info(key)
}

// putInfo replaces the key's stored info, and reports whether it did. If the new info must not or cannot be stored,
// the old one is dropped nevertheless.
func (e *entries) putInfo(key object.Key, info *object.Info) (isStored bool) {
	if e.admitInfo(key, info) {
		_, isStored = e.replaceInfo(key, info, 0)
	}
	return isStored
}

// admitInfo is the first step of putInfo. It drops a cached 404 or 403, and reports whether the info may be stored.
// If not, it drops the stored info.
func (e *entries) admitInfo(key object.Key, info *object.Info) bool {
	e.negative.remove(key)
	if !e.validity.lifetime(key, info).Keep {
		e.dropInfo(key, object.Version{})
		return false
	}
	return true
}

// replaceInfo is the second step of putInfo. If the object is unchanged, it updates only the time of validation and
// the purge index. See currentInfo for absentAt. known is the change count to pass to putHot, or 0.
func (e *entries) replaceInfo(key object.Key, info *object.Info, absentAt uint64) (known uint64, isStored bool) {
	old, ok := e.currentInfo(key, absentAt)
	changes := e.changes.now(key)
	var err error
	// Two weak ETags may be equal for different bytes (RFC 9110 §8.8.1).
	if ok && old.Strong() && isSameObject(&old, info) {
		err = e.store.Renew(key, info.Version, info.Validated, info.Note)
	} else {
		err = e.store.PutInfo(key, info)
	}
	// If the count rose by more than 1, another info may have been stored after this one.
	if e.changes.add(key) == changes+1 && err == nil && !isSuspect(info) {
		known = changes + 1
	}
	if err != nil {
		e.log.Debug("cannot store an object's info", "key", key.String(), "err", err)
		if ok && old.Version != info.Version {
			e.dropInfo(key, old.Version)
		}
	}
	if hot, ok := e.store.Hot(key); ok && !isSameObject(&hot.Info, info) {
		e.store.DropHot(key) // after the change of the stored info; see putHot
	}
	return known, err == nil
}

// isSameObject reports whether two infos have the same bytes and headers.
func isSameObject(a, b *object.Info) bool {
	return a.Version == b.Version && a.LastModified.Equal(b.LastModified) && a.Replica == b.Replica &&
		a.Partial == b.Partial && slices.Equal(a.Header, b.Header)
}

// dropInfo drops the info of a version that S3 has replaced or deleted. The zero version stands
// for whichever is stored.
func (e *entries) dropInfo(key object.Key, v object.Version) {
	e.setNewer(key)
	drop, isAny := v, v == object.Version{}
	if isAny {
		info, _ := e.store.Info(key)
		drop = info.Version
	}
	if err := e.store.DropInfo(key, drop); err != nil {
		e.log.Warn("cannot drop an object's info", "key", key.String(), "err", err)
	}
	e.changes.add(key)
	if hot, ok := e.store.Hot(key); ok && (isAny || hot.Info.Version == v) {
		e.store.DropHot(key) // after the change of the stored info; see putHot
	}
}

// isSuspect reports whether a stored info must be revalidated before any use: see markSuspect.
func isSuspect(info *object.Info) bool { return info.Validated.IsZero() }

// markSuspect makes the next read of a stored version revalidate it. It erases the time of validation, so
// the mark survives a restart, and older releases take the info for stale.
func (e *entries) markSuspect(key object.Key, v object.Version) {
	if err := e.store.Suspect(key, v); err != nil {
		e.dropInfo(key, v)
	}
	e.changes.add(key)
	if hot, ok := e.store.Hot(key); ok && hot.Info.Version == v {
		e.store.DropHot(key) // after the change of the stored info; see putHot
	}
}

// setNewer records that S3 has just responded about a key.
func (e *entries) setNewer(key object.Key) {
	now := e.now()
	e.mu.Lock()
	defer e.mu.Unlock()
	e.newer.Add(key.Hash(), now)
}

// newerSince returns when S3 last responded about a key; zero for never.
func (e *entries) newerSince(key object.Key) time.Time {
	e.mu.Lock()
	defer e.mu.Unlock()
	last, _ := e.newer.Get(key.Hash())
	return last
}

// changes counts how often a key's info was stored or dropped. Keys share 4096 counters. A caller that found
// no info in the store need not look again while the key's count stays the same. Safe for concurrent use.
type changes [4096]atomic.Uint64

func (c *changes) counter(h object.Hash) *atomic.Uint64 {
	return &c[(int(h[0])<<8|int(h[1]))%len(c)]
}

// now returns the key's count, which is above 0.
func (c *changes) now(key object.Key) uint64 { return c.counter(key.Hash()).Load() + 1 }

// add counts a change that is already in the store, and returns the key's new count.
func (c *changes) add(key object.Key) uint64 { return c.counter(key.Hash()).Add(1) + 1 }

// unstorable remembers keys whose last info must not be stored, so that their ranges are not widened to blocks. Keys
// displace each other. Safe for concurrent use.
type unstorable [1024]atomic.Uint64

func (u *unstorable) slot(key object.Hash) (slot *atomic.Uint64, tag uint64) {
	return &u[binary.LittleEndian.Uint64(key[:])%uint64(len(u))], binary.LittleEndian.Uint64(key[8:]) | 1
}

func (u *unstorable) set(key object.Hash, is bool) {
	if slot, tag := u.slot(key); is {
		slot.Store(tag)
	} else {
		slot.CompareAndSwap(tag, 0)
	}
}

func (u *unstorable) has(key object.Hash) bool {
	slot, tag := u.slot(key)
	return slot.Load() == tag
}
