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
	if observe := f.bucket.Observe; observe != nil {
		observe(info)
	}
	r.entries.SetNewer(key)
	r.entries.Unstorable.Set(key, !r.validity.Lifetime(key, info).Keep)
	if !r.fetches.mayStore(f, key) || r.validity.CheckPurges(key, info) == purge.Dead {
		return 0, false
	}
	return r.putInfo(f, key, info)
}

// putInfo replaces the key's stored info with an info fetch's info. If the new info contradicts an object listing that
// arrived during the fetch, it is stored as suspect, so that the next read revalidates it. putInfo returns the results
// of entries.ReplaceInfo.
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

// cacheError puts an info fetch's 404 or 403 into the negative cache. It leaves out a bucket that object.Every lacks:
// that error comes from the cached list of buckets, which may predate the object's event.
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
	isContradicted := origin.Status == http.StatusNotFound && f.isListedOtherwise(nil)
	isFromList := origin.Code == "NoSuchBucket" && f.bucket.Name == object.Every
	if !isContradicted && !isFromList {
		r.entries.Negative.Put(key, origin, f.purgeIndex, ttl)
	}
}

// endReplaced purges this node's cached version of the object if S3's response shows that S3 has replaced that version.
// The response is the info in the parameter now, or the error err. endReplaced waits for its own purge, or for a purge
// that another read has begun. Call it before S3's response is stored or returned.
func (r *resolver) endReplaced(f *infoFetch, key object.Key, now *object.Info, err error) {
	if now != nil { // the object exists, even if this response will not be stored
		r.entries.Negative.Remove(key)
	}
	hasWaited := r.awaitMain(f, key, now)
	old, purgeIndex := r.cachedInfo(f, key), f.purgeIndex
	// A cached version that differs from this response may be the newer of the two. That can happen if the cached
	// version was requested after f, or in parallel with f (when f is an aside; see maxAsides). In these cases, ask S3
	// again before purging.
	for old != nil && (hasWaited || r.validity.IsLater(old.PurgeIndex, purgeIndex)) &&
		r.replaced.needsPurge(key, old, now, err) {
		hasWaited = false
		// The next HEAD is sent after all purges up to old.PurgeIndex, so it gets at least that index, even if this
		// node has not applied all of these purges yet.
		purgeIndex = old.PurgeIndex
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

// cachedInfo returns the key's info from the first of these sources that has it: the store, the external cache's record
// that the fetch holds, the fetch's asides, or this node's copies of other nodes' objects. It returns nil if none has
// the info.
func (r *resolver) cachedInfo(f *infoFetch, key object.Key) *object.Info {
	if info, ok := r.entries.CurrentInfo(key, f.absentAt); ok {
		stored := info // copied here, so that the heap allocation happens only if an info was found
		return &stored
	}
	if f.record != nil && r.validity.IsTrusted(key, &f.record.Info) {
		return &f.record.Info
	}
	if shown := f.shownInfo(); shown != nil {
		return shown
	}
	return r.copies.AnyInfo(key)
}

// headAgain sends a HEAD for an info fetch that S3 has answered already.
func (r *resolver) headAgain(f *infoFetch, key object.Key) (*object.Info, error) {
	ctx, cancel := context.WithTimeout(f.ctx, timing.KeepWait)
	defer cancel()
	f.bucket.S3.CountRequest()
	return f.bucket.Origin.Head(ctx, key, f.attempt)
}

// keepAfterPurge makes a new version storable after this node has purged the version that it replaces. The parameter
// got is the new version's info. The purge, whichever read began it, covers the whole key, and so also invalidates got.
// keepAfterPurge therefore sends a HEAD after the purge. If the HEAD shows the same version as got, keepAfterPurge
// returns the HEAD's info. That info is newer than the purge, so the node may store it and the bytes of a GET. In all
// other cases keepAfterPurge returns got.
func (r *resolver) keepAfterPurge(f *infoFetch, key object.Key, got *object.Info) *object.Info {
	if !got.Strong() || !r.replaced.isLastToCover(key, got) || !r.validity.Lifetime(key, got).Keep {
		return got
	}
	purgeIndex := f.renewPurgeIndex()
	info, err := r.headAgain(f, key)
	// Another read may have cached a version after the purge. If S3 has replaced that version too, purge it.
	if old := r.cachedInfo(f, key); old != nil && !r.validity.IsLater(old.PurgeIndex, purgeIndex) {
		r.replaced.purgeIfReplaced(key, old, info, err)
	}
	if err != nil || info.Replica || !got.IsConfirmedBy(info) {
		return got
	}
	r.replaced.await(r.Tasks.Context, key.Hash()) // wait again: the HEAD may have begun another purge
	info.PurgeIndex = purgeIndex
	return info
}
