package entries

import (
	"time"

	"rookery/internal/object"
	"rookery/node/internal/timing"
	"rookery/node/internal/validity"
	"rookery/store"
)

// Entry is what the cache had for a key at one moment.
type Entry struct {
	Info *object.Info // nil if none was stored
	// Changes is the key's change count just before the lookup. It is 0 for an info that did not come from the cache.
	Changes uint64
	// Hot is set if the info came from the hot set, which then has the bytes too.
	Hot *store.HotObject
	// IsChanging says that the last revalidations have each found a new version, so the next one probably will too.
	IsChanging bool
}

// changingAfter is how many revalidations in a row must find a new version before a key counts as changing. After a
// single change, the next revalidation usually finds none.
const changingAfter = 2

// response is what S3 has last said about a key.
type response struct {
	receivedAt   time.Time
	version      object.Version // the last one that S3 has sent
	versionSince time.Time      // when this node first saw that version
	changes      int            // how many revalidations in a row have found a new version
	// renewed is when the last revalidation of that version was sent, if the store may not have that time.
	renewed time.Time
}

// LookUp returns a key's entry. The hot set is faster than the store, but may have an earlier time of validation. It is
// therefore used only for a read that will revalidate the entry whatever its age, and only if that time is recent.
func (e *Cache) LookUp(key object.Key, willRevalidate bool) Entry {
	entry, last := Entry{Changes: e.Changes(key)}, e.lastResponse(key)
	entry.IsChanging = last.changes >= changingAfter
	if willRevalidate {
		hot, ok := e.Store.Hot(key)
		isSmallAndWhole := ok && int64(len(hot.Body)) == hot.Info.Size && hot.Info.Size <= store.HotMax
		if isSmallAndWhole && e.validity.IsAlive(key, hot) {
			if info := last.renew(hot.Info); e.Now().Sub(info.Validated) < timing.RenewEvery {
				entry.Hot, entry.Info = hot, info
				return entry
			}
		}
	}
	if info, ok := e.Store.Info(key); ok {
		entry.Info = last.renew(info)
	}
	return entry
}

// renews reports whether a cached info has been revalidated after its own time of validation.
func (r *response) renews(info *object.Info) bool {
	return info.Version == r.version && r.renewed.After(info.Validated) && !validity.IsSuspect(info)
}

// renew returns a cached info with the time of its last revalidation.
func (r *response) renew(info object.Info) *object.Info {
	if r.renews(&info) {
		info.Validated = r.renewed
	}
	return &info
}

// IsOutdated reports whether the key's info may have been stored or dropped since the entry was looked up.
func (e *Cache) IsOutdated(key object.Key, entry *Entry) bool {
	return entry.Changes != 0 && entry.Changes != e.Changes(key)
}

// IsRenewed reports whether RenewInMemory has renewed the entry's info since it was looked up.
func (e *Cache) IsRenewed(key object.Key, entry *Entry) bool {
	if entry.Info == nil || entry.Changes == 0 {
		return false
	}
	last := e.lastResponse(key)
	return last.renews(entry.Info)
}

// NoteVersion records that S3 has sent an info, for a request that was sent at the time sentAt.
func (e *Cache) NoteVersion(key object.Key, info *object.Info, sentAt time.Time, isRevalidation bool) {
	now := e.Now()
	e.changeResponse(key, func(r response) response {
		switch {
		case sentAt.Before(r.versionSince): // parallel requests see the same change, or still the old version
			return r
		case r.version == info.Version:
			if isRevalidation {
				r.changes = 0
			}
			return r
		case r.version != object.Version{} && info.Strong():
			return response{version: info.Version, versionSince: now, changes: r.changes + 1}
		}
		return response{version: info.Version, versionSince: now}
	})
}

// RenewInMemory records a revalidation that may not be written to the store. LookUp returns its time for as long as
// the key is among the most recently fetched.
func (e *Cache) RenewInMemory(key object.Key, info *object.Info) {
	e.changeResponse(key, func(r response) response {
		if r.version == info.Version {
			r.renewed = info.Validated
		}
		return r
	})
}

// NoteAbsence records that S3 has nothing cacheable under the key, and drops the key's info if one is stored.
func (e *Cache) NoteAbsence(key object.Key, hasInfo bool) {
	if hasInfo {
		e.DropInfo(key, object.Version{})
		return
	}
	e.noteResponse(key)
	e.countChange(key) // readers that have just missed the negative cache look again
}

// NewerSince returns when S3 last responded about a key, or the zero time if no response is recorded. An info from
// elsewhere is outdated if it was validated before that time.
func (e *Cache) NewerSince(key object.Key) time.Time { return e.lastResponse(key).receivedAt }

func (e *Cache) noteResponse(key object.Key) {
	e.changeResponse(key, func(r response) response { return r })
}

func (e *Cache) lastResponse(key object.Key) response {
	hash := key.Hash()
	e.mu.Lock()
	defer e.mu.Unlock()
	last, _ := e.responses.Get(hash)
	return last
}

// changeResponse records that S3 has just responded about a key, and applies change to the key's record.
func (e *Cache) changeResponse(key object.Key, change func(response) response) {
	hash, now := key.Hash(), e.Now()
	e.mu.Lock()
	defer e.mu.Unlock()
	last, _ := e.responses.Get(hash)
	last = change(last)
	last.receivedAt = now
	e.responses.Add(hash, last)
}
