package node

import (
	"context"
	"errors"
	"net/http"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/internal/timing"
	"rookery/node/internal/validity"
)

// This file applies S3's response to this node's cache: it purges a replaced version, and stores the new info.

// storeInfo stores the info that an info fetch got from S3, by calling putInfo. It skips the info if a later info fetch
// has superseded f, or if a purge has covered the object since the request was sent.
func (r *resolver) storeInfo(f *infoFetch, key object.Key, info *object.Info) (changes uint64, isStored bool) {
	r.entries.SetNewer(key)
	r.entries.Unstorable.Set(key, !r.validity.Lifetime(key, info).Keep)
	if !r.fetches.mayStore(f, key) || r.validity.CheckPurges(key, info) == purge.Dead {
		return 0, false
	}
	return r.putInfo(f, key, info)
}

// putInfo replaces the key's stored info with an info fetch's info. The info is stored as suspect if it contradicts a
// list that arrived during the fetch. putInfo returns the results of entries.ReplaceInfo.
func (r *resolver) putInfo(f *infoFetch, key object.Key, info *object.Info) (changes uint64, isStored bool) {
	if !r.entries.AdmitInfo(key, info) {
		return 0, false
	}
	f.storing.Lock()
	defer f.storing.Unlock()
	if f.isListedOtherwise(info) {
		suspect := *info
		suspect.Validated, info = time.Time{}, &suspect
	}
	return r.entries.ReplaceInfo(key, info, f.absentAt)
}

// cacheError puts an info fetch's 404 or 403 into the negative cache.
func (r *resolver) cacheError(f *infoFetch, key object.Key, err error) {
	origin, _ := errors.AsType[*object.OriginError](err)
	ttl := r.validity.Freshness(key).NotFound
	if origin.Status == http.StatusForbidden {
		ttl = r.validity.Freshness(key).Forbidden
	}
	if origin.Replica {
		ttl = min(ttl, object.ReplicaLifetime)
	}
	r.entries.DropInfo(key, object.Version{})
	f.storing.Lock()
	defer f.storing.Unlock()
	if origin.Status != http.StatusNotFound || !f.isListedOtherwise(nil) {
		r.entries.Negative.Put(key, origin, f.purgeIndex, ttl)
	}
}

// endReplaced purges the version that this node has cached if S3's response (now or err) shows that S3 has replaced it.
// It waits for this purge, or for a purge that another read has begun. It must be called before S3's response is stored
// or returned.
func (r *resolver) endReplaced(f *infoFetch, key object.Key, now *object.Info, err error) {
	hasWaited := r.awaitMain(f, key, now)
	old, purgeIndex := r.cachedInfo(f, key), f.purgeIndex
	// The cached version may be newer than this response if that version was requested later, or if f is an aside and
	// the version was requested in parallel with f. In these cases S3 is asked again.
	for old != nil && (hasWaited || r.validity.IsLater(old.Note, purgeIndex)) &&
		r.replaced.needsPurge(key, old, now, err) {
		hasWaited = false
		purgeIndex = old.Note // the HEAD is sent after these purges, even if this node has not applied them all
		if own := r.validity.PurgeIndex(); r.validity.IsLater(own, purgeIndex) {
			purgeIndex = own
		}
		again, failure := r.headAgain(f, key)
		if old = r.cachedInfo(f, key); failure != nil && !validity.IsAbsent(failure) {
			break
		}
		now, err = again, failure
	}
	if old != nil {
		r.replaced.purgeIfReplaced(key, old, now, err)
	}
	r.replaced.await(r.Tasks.Context, key.Hash())
}

// awaitMain makes an aside (see maxAsides) wait for the key's main info fetch, and reports whether the aside has
// waited. The main fetch could otherwise store an older version after the aside's reader has seen a newer version. The
// aside does not wait if its response shows the stored version, or is not cacheable. now is the aside's info, or nil
// for a 404.
func (r *resolver) awaitMain(f *infoFetch, key object.Key, now *object.Info) bool {
	if f.beside == nil {
		return false
	}
	if now != nil && !r.validity.Lifetime(key, now).Keep {
		return false
	}
	if stored, ok := r.Store.Info(key); ok && now != nil && stored.Version == now.Version {
		return false
	}
	<-f.beside.done
	return true
}

// cachedInfo returns the key's info from the store, from the tier's record that the fetch holds, or from a copy, in
// this order. It returns nil if there is none.
func (r *resolver) cachedInfo(f *infoFetch, key object.Key) *object.Info {
	if info, ok := r.entries.CurrentInfo(key, f.absentAt); ok {
		stored := info // copied so that only a hit allocates on the heap
		return &stored
	}
	if f.record != nil && r.validity.IsTrusted(key, &f.record.Info) {
		return &f.record.Info
	}
	return r.copies.AnyInfo(key)
}

// headAgain sends a HEAD for an info fetch that S3 has answered already.
func (r *resolver) headAgain(f *infoFetch, key object.Key) (*object.Info, error) {
	ctx, cancel := context.WithTimeout(f.ctx, timing.KeepWait)
	defer cancel()
	f.bucket.S3.CountRequest()
	return f.bucket.Origin.Head(ctx, key, "")
}

// keepAfterPurge lets the node store got, the info of a new version, although this node has just purged the version
// that got replaces. That purge, whichever read began it, covers the whole key, and so also covers got. keepAfterPurge
// therefore sends a HEAD after the purge. If the HEAD returns the same version as got, keepAfterPurge returns the
// HEAD's info, whose new purge index lets the info and the bytes of a GET be stored. Otherwise it returns got.
func (r *resolver) keepAfterPurge(f *infoFetch, key object.Key, got *object.Info) *object.Info {
	if !got.Strong() || !r.replaced.isLastToCover(key, got) || !r.validity.Lifetime(key, got).Keep {
		return got
	}
	purgeIndex := f.renewPurgeIndex()
	info, err := r.headAgain(f, key)
	// Another read may have cached a version after the purge. If S3 has replaced that version too, purge it.
	if old := r.cachedInfo(f, key); old != nil && !r.validity.IsLater(old.Note, purgeIndex) {
		r.replaced.purgeIfReplaced(key, old, info, err)
	}
	if err != nil || info.Replica || !got.IsConfirmedBy(info) {
		return got
	}
	r.replaced.await(r.Tasks.Context, key.Hash()) // the HEAD may have begun another purge
	info.Note = purgeIndex
	return info
}
