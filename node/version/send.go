package version

import (
	"errors"
	"net/http"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/retry"
	"rookery/node/flight"
	"rookery/node/internal/validity"
)

// This file has the methods with which a fetch sends its request, and checks whether the response can be used.

// response is what S3 has returned for one request.
type response struct {
	info   *object.Info // nil after an error
	get    *flight.Get  // nil unless a body follows
	status int
	err    error
}

// askS3 sends the request until a response decides the version or no retry is left, and sets the result.
func (f *fetch) askS3() {
	hasRepeated := false
	for failures := 1; ; failures++ {
		res := f.send()
		if errors.Is(res.err, errCached) {
			f.err = errCached
			return
		}
		err := f.check(&res, failures)
		isDecisive := err == nil || validity.IsAbsent(err)
		if isDecisive && f.mustRepeat(res.info, hasRepeated) {
			hasRepeated, err = true, errRepeat
		}
		if err == nil {
			f.err = f.useResponse(&res)
			return
		}
		if res.get != nil {
			res.get.Close()
		}
		if errors.Is(err, errRepeat) {
			failures--
		} else if f.bucket.S3.Retry(f.ctx, failures, err) != nil {
			f.finishWithError(flight.AsOrigin(err))
			return
		}
	}
}

// send sends the request once.
func (f *fetch) send() (res response) {
	f.markSent()
	if res.err = f.avoidGet(); res.err != nil {
		return res
	}
	f.avoidHead()
	var watch *retry.Watch
	attempt := object.Attempt{Motive: &f.motive}
	if f.isAlone {
		attempt.Priority, attempt.OnQueued = f.priority, f.onQueued
	} else {
		watch = &f.watch
	}
	res.status = http.StatusOK
	if !f.request.isGet {
		res.info, res.err = f.bucket.S3.Head(f.ctx, f.key, watch, attempt)
	} else if res.get, res.err = f.bucket.S3.Current(f.ctx, f.get(), watch, attempt); res.err == nil {
		res.info = res.get.Info
	} else if same, ok := errors.AsType[*object.NotModified](res.err); ok {
		res = f.useNotModified(same)
	}
	if res.info != nil {
		res.info.PurgeIndex = f.purgeIndex
	}
	return res
}

// markSent records that a request is about to be sent. Readers that join from now on no longer change the request.
func (f *fetch) markSent() {
	v := f.finder
	now := v.Now()
	v.mu.Lock()
	defer v.mu.Unlock()
	f.isSent, f.start, f.sentAt, f.purgeIndex = true, v.tick(), now, v.Validity.PurgeIndex()
}

// setRequest changes what the next attempts send.
func (f *fetch) setRequest(q request) {
	f.finder.mu.Lock()
	defer f.finder.mu.Unlock()
	f.request = q
}

// avoidGet replaces a GET with a HEAD if this node has got its first bytes since the reader chose the request. It
// returns errCached if the info of a miss has arrived too, because the reader may then need no request at all.
func (f *fetch) avoidGet() error {
	v, q := f.finder, &f.request
	if !q.isGet || q.isForced || q.isUnshared {
		return nil
	}
	cached, wasMissing := f.motive.Cached, f.mayLoad && f.entry.Info == nil
	isHeld := f.tierRecord != nil && cached != nil && cached.Version == f.tierRecord.Info.Version
	if info := f.storedInfo(); !isHeld && info != nil && info.Strong() {
		from, _, err := q.bytes.Resolve(info.Size)
		isHeld = err == nil && v.holdsByte(f.key, info, from)
	}
	if isHeld && wasMissing {
		return errCached
	}
	if isHeld {
		f.setRequest(request{})
	}
	return nil
}

// holdsByte reports whether this node has stored the byte at an offset of a version, or is fetching it.
func (v *Finder) holdsByte(key object.Key, info *object.Info, offset int64) bool {
	return v.Flights.HeldEnd(key, info.Pin(), v.Validity.PurgeMark(key, info), offset, offset+1) > offset
}

// avoidHead replaces the HEAD for a whole object with a conditional GET, if the bucket's origin needs that.
func (f *fetch) avoidHead() {
	prefersGet := f.bucket.RevalidatesByGet || !f.bucket.Heads.AreTrusted(f.sentAt)
	if !prefersGet || f.request.isGet || !f.fallback.isGet || f.fallback.isRange() {
		return
	}
	cached := f.motive.Cached
	if cached != nil && cached.Strong() && cached.Size <= object.ExtentBytes && (!cached.Partial || !f.isComplete) {
		f.fallBack(cached)
	}
}

// fallBack makes the next attempts send the fallback instead of a HEAD. ifNoneMatch is as in a request.
func (f *fetch) fallBack(ifNoneMatch *object.Info) {
	q := request{isGet: true, bytes: f.fallback.bytes, isForced: true, ifNoneMatch: ifNoneMatch}
	if f.isComplete {
		q.bytes = object.Range{}
	}
	f.fallback = request{}
	f.setRequest(q)
}

// get returns the fetch's GET.
func (f *fetch) get() object.Fetch {
	get := object.Fetch{Key: f.key, Range: f.request.bytes}
	if f.request.ifNoneMatch != nil {
		get.IfNoneMatch = f.request.ifNoneMatch.ETag
	}
	return get
}

// useNotModified converts a 304 to the cached info. If the 304 shows other headers, the GET is repeated without its
// condition.
func (f *fetch) useNotModified(same *object.NotModified) response {
	if info, ok := same.Renew(f.request.ifNoneMatch); ok {
		return response{info: &info, status: http.StatusNotModified}
	}
	f.setRequest(request{isGet: true, isForced: true})
	return response{err: errRepeat}
}

// check returns nil if the response has a usable info, errRepeat if the fetch has chosen another request, and otherwise
// the error of the attempt. failures counts the failed attempts with this one.
func (f *fetch) check(res *response, failures int) error {
	if err := f.checkReplica(res); err != nil {
		return err
	}
	switch q := f.request; {
	case q.isRange() && flight.LacksInfo(res.err): // the object may be empty, or shorter than the range
		f.setRequest(request{})
		return errRepeat
	case !q.isGet && f.fallback.isGet:
		return f.checkHead(res, failures)
	case res.err == nil && q.isRange() && res.info.Strong() && !q.isUnshared:
		return f.roundToBlocks(res.get)
	}
	return res.err
}

// checkHead is check for a HEAD that a GET can replace.
func (f *fetch) checkHead(res *response, failures int) error {
	switch {
	case !f.isUsableHead(res):
		// The rules for retries decide whether anything follows a temporary failure. A GET replaces the third HEAD.
		if isTemporaryFailure(res.err) && failures == 1 {
			return res.err
		}
		f.hasHeadFailed = true
		if f.fallBack(nil); !isTemporaryFailure(res.err) {
			return errRepeat
		}
	case res.err == nil && f.keepsOldVersion(res.info):
		f.fallBack(nil)
		return errRepeat
	}
	return res.err
}

// isUsableHead reports whether the response to a HEAD may stand in for that to a GET. A proxy in front of S3 may refuse
// HEADs, respond with 404, leave out headers, or give the length 0.
func (f *fetch) isUsableHead(res *response) bool {
	if res.err != nil {
		return isNotFound(res.err) && (!f.wantsBytes || f.bucket.Heads.AreProven())
	}
	cached, info := f.cachedInfo(), res.info
	if cached == nil {
		return true
	}
	if cached.ETag == info.ETag && cached.Size == info.Size {
		return info.Get("Content-Type") != "" || cached.Get("Content-Type") == ""
	}
	changesOnlySize := cached.Strong() && info.ETag == cached.ETag
	return info.Size > 0 && !changesOnlySize && f.bucket.Heads.AreTrusted(f.sentAt)
}

// keepsOldVersion reports whether a HEAD has shown a new version, but the cached one must stay until a GET has brought
// the new bytes. If that GET fails, the reader is served the old version under stale-if-error.
func (f *fetch) keepsOldVersion(now *object.Info) bool {
	old := f.motive.Cached
	isNew := old != nil && old.Version != now.Version
	return isNew && f.wantsBytes && f.finder.Validity.Lifetime(f.key, old).StaleIfError > 0
}

// roundToBlocks shortens the GET of a cacheable range to whole blocks.
func (f *fetch) roundToBlocks(get *flight.Get) error {
	if !f.finder.Validity.Lifetime(f.key, get.Info).Keep {
		return nil
	}
	err := get.SkipToBlock()
	get.EndAtBlock()
	return err
}

// checkReplica returns an error if a replica lacks the version that this node has from the primary.
func (f *fetch) checkReplica(res *response) error {
	refused, _ := errors.AsType[*object.OriginError](res.err)
	isAbsent := refused != nil && refused.Replica && validity.IsAbsent(refused)
	if !isAbsent && (res.info == nil || !res.info.Replica) {
		return nil
	}
	switch cached := f.cachedInfo(); {
	case cached == nil, cached.Replica, f.finder.Validity.CheckPurges(f.key, cached) == purge.Dead:
	case isAbsent:
		return errLagging
	case isOlder(f.key, res.info, cached):
		return errOlder
	}
	return nil
}

// isOlder reports whether a replica's info describes an older version than the primary's.
func isOlder(key object.Key, replica, primary *object.Info) bool {
	// Replication keeps the version id, while encryption with another key changes the ETag.
	id := primary.UsableVersionID(key)
	isSame := replica.ETag == primary.ETag && replica.Size == primary.Size
	hasSameID := id != "" && id == replica.Get(object.VersionIDField)
	return !isSame && !hasSameID && !replica.LastModified.After(primary.LastModified)
}
