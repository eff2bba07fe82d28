package version

import (
	"context"
	"errors"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/flight"
	"rookery/node/internal/entries"
	"rookery/node/internal/timing"
	"rookery/node/internal/validity"
	"rookery/store"
)

// This file has the methods with which a fetch applies S3's response to the cache.

// useResponse ends a version that S3 has replaced, stores the info, and hands the body of a GET to package flight.
func (f *fetch) useResponse(res *response) error {
	if !res.info.Strong() {
		res.info.Version = object.OnlyVersion()
	}
	if cached := f.cachedInfo(); cached != nil && cached.IsConfirmedBy(res.info) {
		if f.hasHeadFailed {
			f.bucket.Heads.Fail(f.sentAt)
		} else if !f.request.isGet {
			f.bucket.Heads.Succeed()
		}
		// Keep the cached headers if they differ only in fields that nobody sees, so that they need not be written.
		if f.alwaysRevalidates() && cached.HasHeadersOf(res.info, f.bucket.TagHeaders) {
			res.info.Header, res.info.Partial = cached.Header, cached.Partial
		}
	}
	f.endCached(res.info, nil)
	f.finder.Entries.Negative.Remove(f.key) // the object exists, even if this response is not stored
	f.info, f.status = res.info, res.status
	if f.isAlone {
		f.bypass.Store(res.get)
		return nil
	}
	f.info = f.keepAfterPurge(res.info)
	switch {
	case res.get == nil:
	case !f.finder.Validity.Lifetime(f.key, f.info).Keep:
		f.bypass.Store(res.get)
	case f.isWorthStoring(res.get):
		return f.adopt(res.get)
	case res.get.Length <= store.HotMax:
		f.unneeded = res.get
	default:
		res.get.Close()
	}
	f.changes, _ = f.store()
	return nil
}

// isWorthStoring reports whether the body of a GET should be read. Without a strong ETag it must be the whole object.
// Otherwise it must begin with a chunk that the store lacks, as it nearly always does for a small, new object.
func (f *fetch) isWorthStoring(get *flight.Get) bool {
	if !f.info.Strong() {
		return get.Length == f.info.Size && f.info.Size > 0
	}
	if f.storedInfo() == nil && f.info.Size <= store.HotMax {
		return get.Length > 0
	}
	return !f.finder.Entries.HasBytes(f.key, f.info, get.Offset, object.ChunkEnd(get.Offset, get.Offset+get.Length))
}

// adopt stores the info, and turns the GET into a chunk fetch. Without a strong ETag, the info is stored only when all
// chunks are.
func (f *fetch) adopt(get *flight.Get) (err error) {
	whole := flight.Whole{
		Context: f.ctx, Span: f.span, Motive: &f.motive, S3: f.bucket.S3, Key: f.key, Info: f.info, Get: get,
		Holds: f.request.isFarGap && get.Offset > 0,
	}
	var isStored bool
	if f.info.Strong() {
		whole.Changes, isStored = f.store()
	} else {
		whole.Complete = func() { f.store() }
	}
	f.chunks, f.readsInline, err = f.finder.Flights.Adopt(whole)
	f.isUnstored = !isStored && err == nil
	return err
}

// finishWithError sets the fetch's last error as its result. A 404 or 403 ends the cached version, and is cached
// itself.
func (f *fetch) finishWithError(err error) {
	v := f.finder
	if f.err = err; !validity.IsAbsent(err) {
		return
	}
	f.endCached(nil, err)
	if f.isAlone || f.bucket.Origin != v.Validity.Bucket(f.key).Origin { // a new origin may have other rights
		return
	}
	refused, _ := errors.AsType[*object.OriginError](err)
	ttl := v.Validity.Freshness(f.key).NegativeTTL(refused.Status)
	if refused.Replica {
		ttl = min(ttl, object.ReplicaLifetime)
	}
	ttl -= v.Now().Sub(f.sentAt) // the object may have been created while the response was on its way
	// That a bucket is missing comes from the cached list of buckets, which may predate the object's event.
	isFromBucketList := refused.Code == "NoSuchBucket" && f.bucket.Name == object.Every
	f.record.updating.Lock()
	defer f.record.updating.Unlock()
	if !isFromBucketList && !f.isDisputed(observation{}) {
		v.Entries.Negative.Put(f.key, refused, f.purgeIndex, ttl)
	}
	v.Entries.NoteAbsence(f.key, f.storedInfo() != nil)
}

// storedInfo returns the key's stored info, or nil. It reads the store only if that has changed since the last lookup.
func (f *fetch) storedInfo() *object.Info {
	if e := f.finder.Entries; f.entry.Changes == 0 || e.IsOutdated(f.key, &f.entry) {
		f.entry = e.LookUp(f.key, false)
	}
	return f.entry.Info
}

// cachedInfo returns the version that readers may have got from this node, or nil. It is in the store, the response
// to a parallel fetch, the external cache, or a copy of another node's object.
func (f *fetch) cachedInfo() *object.Info {
	v := f.finder
	stored := f.storedInfo()
	if stored != nil && v.Validity.CheckPurges(f.key, stored) != purge.Dead {
		return stored
	}
	if last := f.lastInfo(); last != nil && v.Validity.Lifetime(f.key, last).Keep {
		return last
	}
	if stored != nil {
		return stored
	}
	if f.tierRecord != nil && v.Validity.IsTrusted(f.key, &f.tierRecord.Info) {
		return &f.tierRecord.Info
	}
	return v.Copies.AnyInfo(f.key)
}

func (f *fetch) alwaysRevalidates() bool {
	return f.finder.Validity.Freshness(f.key).AlwaysRevalidates()
}

// mustRepeat reports whether a later request must decide instead of a response, because the cache will serve the
// version that it decides. info is nil for a 404 or 403.
func (f *fetch) mustRepeat(info *object.Info, hasRepeated bool) bool {
	switch {
	case f.alwaysRevalidates():
		return false
	case hasRepeated:
		return f.isJustOvertaken(info)
	}
	return f.isDisputed(observationOf(info)) || f.isOvertaken(f.cachedInfo(), info)
}

// isOvertaken reports whether another version than info was cached after a purge that came after the fetch's request.
func (f *fetch) isOvertaken(cached, info *object.Info) bool {
	return cached != nil && f.finder.Validity.IsLater(cached.PurgeIndex, f.purgeIndex) &&
		!observationOf(info).agreesWith(observationOf(cached))
}

// isJustOvertaken is isOvertaken for a version that was cached while the request was in progress. It leaves out a
// version from before a restart whose purges the node has not applied again, because that overtakes every request.
func (f *fetch) isJustOvertaken(info *object.Info) bool {
	rules, cached := f.finder.Validity, f.cachedInfo()
	return f.isOvertaken(cached, info) && !rules.IsLater(cached.PurgeIndex, rules.PurgeIndex())
}

// endCached records S3's response, which is info or err, and ends the cached version if the response differs. It then
// waits for the purge of that version, so that no node serves it after a reader has seen the response.
func (f *fetch) endCached(info *object.Info, err error) {
	v := f.finder
	f.record.updating.Lock()
	old := f.cachedInfo()
	isDisputed := f.observe(observationOf(info)) || f.isOvertaken(old, info)
	switch {
	case old == nil:
	case isReplaced(old, info, err):
		v.replaced.end(f.key, old, isDisputed)
	case isDisputed && !observationOf(info).agreesWith(observationOf(old)):
		v.Entries.MarkSuspect(f.key, old.Version)
	}
	f.record.updating.Unlock()
	v.replaced.await(v.Tasks.Context, f.hash)
}

// keepAfterPurge returns an info for the new version got that can be stored. The purge of the old version covers the
// whole key, and so got too. A HEAD after the purge lets the node keep that version, and the bytes of its GET.
func (f *fetch) keepAfterPurge(got *object.Info) *object.Info {
	v := f.finder
	if !got.Strong() || !v.replaced.isLastToCover(f.key, got) || !f.needsKeeping(got) {
		return got
	}
	v.mu.Lock()
	f.purgeIndex = v.Validity.PurgeIndex() // new readers may now join the fetch again
	v.mu.Unlock()
	ctx, cancel := context.WithTimeout(f.ctx, timing.KeepWait)
	defer cancel()
	info, err := f.bucket.S3.Head(ctx, f.key, nil, object.Attempt{Motive: &f.motive})
	if err == nil {
		info.PurgeIndex = f.purgeIndex
	} else if !validity.IsAbsent(err) {
		return got
	}
	if f.isJustOvertaken(info) { // no reader sees this response, so it need not end the cached version
		return got
	}
	f.endCached(info, err) // another fetch may have cached a version after the purge
	if err != nil || info.Replica || !got.IsConfirmedBy(info) {
		return got
	}
	return info
}

// needsKeeping reports whether keeping a new version is worth a HEAD. It is not if the reader's GET follows anyway, or
// if a small object will probably change again before its next read, and would not be served in an outage. But
// with replicas, only a stored info keeps a failover from bringing back the old version.
func (f *fetch) needsKeeping(got *object.Info) bool {
	life := f.finder.Validity.Lifetime(f.key, got)
	getFollows := f.wantsBytes && !f.request.isGet && got.Size > 0
	isShortLived := f.isChanging && got.Size <= store.HotMax && life.StaleIfError == 0
	replicated, ok := f.bucket.Origin.(interface{ HasReplicas() bool })
	isNeedless := (getFollows || isShortLived) && (!ok || !replicated.HasReplicas())
	return life.Keep && !isNeedless
}

// store stores the fetch's info, unless a purge has covered it. It returns the results of entries.Cache.ReplaceInfo.
func (f *fetch) store() (changes uint64, isStored bool) {
	v, info := f.finder, f.info
	if observe := f.bucket.Observe; observe != nil {
		observe(info)
	}
	keeps := v.Validity.Lifetime(f.key, info).Keep
	v.Entries.Unstorable.Set(f.key, !keeps)
	v.Entries.NoteVersion(f.key, info, f.sentAt, f.motive.Cached != nil)
	if v.Validity.CheckPurges(f.key, info) == purge.Dead {
		return 0, false
	}
	f.record.updating.Lock()
	defer f.record.updating.Unlock()
	old := f.storedInfo()
	if !keeps {
		v.Entries.NoteAbsence(f.key, old != nil)
		return 0, false
	}
	isDisputed := f.isDisputed(observationOf(info))
	isOldAlive := old != nil && !validity.IsSuspect(old) && v.Validity.CheckPurges(f.key, old) != purge.Dead
	switch {
	case isOldAlive && (isDisputed || f.hasStoredLater(old)):
		return 0, old.Version == info.Version
	case isDisputed:
		suspect := *info
		suspect.Validated, info = time.Time{}, &suspect
	case isOldAlive && f.alwaysRevalidates():
		v.Entries.RenewInMemory(f.key, info)
		if f.changesNothing(old) {
			return f.entry.Changes, true
		}
	}
	return v.Entries.ReplaceInfo(f.key, info, &f.entry)
}

// hasStoredLater reports whether the stored info old has the fetch's version, and comes from a later request.
func (f *fetch) hasStoredLater(old *object.Info) bool {
	isSameVersion := observationOf(old).agreesWith(observationOf(f.info))
	return isSameVersion && !old.Validated.Before(f.sentAt) && f.hasLaterResponse()
}

// changesNothing reports whether a key without a TTL can do without storing the fetch's info in place of old. One
// revalidation in each timing.RenewEvery is stored anyway, because the ledger's advice depends on an object's age.
func (f *fetch) changesNothing(old *object.Info) bool {
	v, info := f.finder, f.info
	isSamePeriod := old.Validated.Truncate(timing.RenewEvery).Equal(info.Validated.Truncate(timing.RenewEvery))
	return isSamePeriod && entries.IsSameObject(old, info) &&
		!v.Store.Doubted(old.Validated) && v.Validity.CheckPurges(f.key, old) == purge.Alive
}
