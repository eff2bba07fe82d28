package node

import (
	"context"
	"errors"
	"net/http"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/flight"
	"rookery/node/internal/validity"
)

// This file has the resolver's requests to S3.

// requestS3 sends the request of an info fetch to S3, and retries it.
func (r *resolver) requestS3(f *infoFetch, key object.Key) answer {
	r.leaveOutHeld(f, key)
	for failures := 1; ; failures++ {
		send := r.headObject
		if f.isGet {
			send = r.getObject
		} else if f.part.Kind != object.Whole && !f.complete {
			send = r.getRange
		}
		a, err := send(f, key)
		if err == nil {
			return a
		}
		if r.lacksHeldVersion(f, key, err) {
			err = errLagging
		}
		isContradicted := errors.Is(err, errContradicted) || validity.IsAbsent(err) && f.compareWithShown(nil) != nil
		if isContradicted || errors.Is(err, errHeadDisagrees) {
			continue
		}
		if f.bucket.S3.Retry(f.ctx, failures, err) != nil {
			return r.giveUp(f, key, flight.AsOrigin(err))
		}
	}
}

// leaveOutHeld ends the fetch's range before any bytes that other requests have begun to fetch since its reader chose
// it. If that leaves nothing, the fetch sends a HEAD.
func (r *resolver) leaveOutHeld(f *infoFetch, key object.Key) {
	if f.part.Kind != object.FromTo || f.isExact {
		return
	}
	info, ok := r.Store.Info(key)
	from, end, err := f.part.Resolve(info.Size)
	if !ok || !info.Strong() || err != nil {
		return
	}
	pin, mark := info.Pin(), r.validity.PurgeMark(key, &info)
	_, to := r.flights.Plan(flight.Part{Key: key, Pin: pin, PurgeMark: mark, From: from, To: end, Exact: true})
	switch {
	case to <= from, r.flights.HeldEnd(key, pin, mark, from, from+1) > from:
		f.setRange(object.Range{})
	case to < end:
		f.setRange(object.Range{Kind: object.FromTo, First: from, Last: to - 1})
	}
}

// giveUp returns the last error of an info fetch as its answer. It also caches a 404 or 403, and purges the stored
// version if the error shows that the object was deleted. After other errors it stores the version that the fetch's
// asides have returned, so that a lagging replica cannot bring back an older one.
func (r *resolver) giveUp(f *infoFetch, key object.Key, err error) answer {
	if shown := f.shownInfo(); shown != nil && isOutage(err) {
		r.storeInfo(f, key, shown)
	}
	if validity.IsAbsent(err) {
		r.endReplaced(f, key, nil, err)
		if r.fetches.mayStore(f, key) && f.bucket.Origin == r.validity.Bucket(key).Origin {
			r.cacheError(f, key, err)
		}
	}
	return answer{err: err}
}

// headObject sends a HEAD and stores the info.
func (r *resolver) headObject(f *infoFetch, key object.Key) (answer, error) {
	purgeIndex := f.markSent(asking)
	info, err := f.head(key)
	if err = r.checkHead(f, key, info, err); err != nil {
		return answer{}, err
	}
	if err := f.compareWithShown(info); err != nil {
		return answer{}, err
	}
	if !info.Strong() {
		info.Version = object.OnlyVersion()
	}
	info.PurgeIndex = purgeIndex
	r.endReplaced(f, key, info, nil)
	info = r.keepAfterPurge(f, key, info)
	r.storeInfo(f, key, info)
	return answer{info: info, from: fromS3, status: http.StatusOK}, nil
}

// getObject sends a GET for the whole object, and stores the info. The GET is conditional if the
// object is stored. If the store's 304 could hide new headers, a HEAD replaces the conditional GET.
func (r *resolver) getObject(f *infoFetch, key object.Key) (answer, error) {
	stored := r.infoToConfirm(f, key)
	if stored != nil && f.bucket.HasDateless304s.Load() && !f.hasFallenBack {
		return r.headObject(f, key)
	}
	purgeIndex := f.markSent(asking)
	get, err := f.s3().Whole(f.ctx, key, stored, f.attempt)
	if same, ok := errors.AsType[*object.NotModified](err); ok {
		return r.renewInfo(f, key, stored, same, purgeIndex)
	}
	if err != nil {
		return answer{}, err
	}
	get.Info.PurgeIndex = purgeIndex
	return r.useGet(f, key, get)
}

// getRange sends a GET for the info fetch's range, and stores the info. The body becomes a chunk fetch. If S3's
// response does not describe the object, for example because the object is empty, getRange sends a HEAD.
func (r *resolver) getRange(f *infoFetch, key object.Key) (answer, error) {
	purgeIndex := f.markSent(asking)
	get, err := f.s3().Range(f.ctx, key, f.part, f.attempt)
	if flight.LacksInfo(err) {
		f.setRange(object.Range{})
		return r.headObject(f, key)
	}
	if err != nil {
		return answer{}, err
	}
	if get.Info.Strong() && r.validity.Lifetime(key, get.Info).Keep {
		if err := get.SkipToBlock(); err != nil {
			get.Close()
			return answer{}, err
		}
		get.EndAtBlock()
	}
	get.Info.PurgeIndex = purgeIndex
	return r.useGet(f, key, get)
}

// useGet builds the info fetch's answer from a GET's response. A chunk fetch takes over reading the body. That chunk
// fetch stops at the end of the extent in which it begins, because another node may own the next extent.
func (r *resolver) useGet(f *infoFetch, key object.Key, get *flight.Get) (a answer, err error) {
	if r.isLagging(f, key, get.Info) {
		get.Close()
		return answer{}, errLagging
	}
	if err := f.compareWithShown(get.Info); err != nil {
		get.Close()
		return answer{}, err
	}
	r.endReplaced(f, key, get.Info, nil)
	get.Info = r.keepAfterPurge(f, key, get.Info)
	info := get.Info
	a = answer{info: info, from: fromS3, status: http.StatusOK}
	switch {
	case !r.validity.Lifetime(key, info).Keep:
		r.storeInfo(f, key, info)
		a.bypass = get
		return a, nil
	case !r.isWorthStoring(key, get):
		get.Close()
		r.storeInfo(f, key, info)
		return a, nil
	}
	f.adopt()
	whole := flight.Whole{
		Context: f.ctx, Span: f.span, Motive: f.attempt.Motive, S3: f.bucket.S3, Key: key, Info: info, Get: get,
		Holds:    f.holds && get.Offset > 0,
		Complete: func() { r.storeInfo(f, key, info) },
	}
	var isStored bool
	if info.Strong() { // without a strong ETag, whole.Complete stores the info once all chunks are stored
		whole.Changes, isStored = r.storeInfo(f, key, info)
	}
	a.isUnstored = !isStored
	a.chunks, a.readsInline, err = r.flights.Adopt(whole)
	return a, err
}

// isWorthStoring reports whether the body of a GET should be stored. If the object has no strong ETag, the body is
// stored only if it is the whole object. If the object has a strong ETag, the body is stored unless the store already
// has the body's bytes up to the end of the first chunk.
func (r *resolver) isWorthStoring(key object.Key, get *flight.Get) bool {
	info, from := get.Info, get.Offset
	if !info.Strong() {
		return get.Length == info.Size && info.Size > 0
	}
	to := object.ChunkEnd(from, from+get.Length)
	return !r.entries.HasBytes(key, info, from, to)
}

// infoToConfirm returns the stored info whose ETag a conditional GET should send, or nil if the GET must not be
// conditional. A 304 has no body, so it is only useful if some of the bytes are stored already: on this node, in the
// record that the fetch has read from the external cache, or on a former owner.
func (r *resolver) infoToConfirm(f *infoFetch, key object.Key) *object.Info {
	if !f.isNewer() && f.record == nil {
		return nil
	}
	info, ok := r.knownInfo(f, key)
	if !ok || !info.Strong() {
		return nil
	}
	isIncomplete := info.Partial && f.complete
	if isIncomplete || r.validity.CheckPurges(key, &info) == purge.Dead {
		return nil
	}
	isRecorded := f.record != nil && f.record.Info.Version == info.Version
	if !isRecorded && !r.mayHaveBytes(f.ctx, key, &info) {
		return nil
	}
	return &info
}

// knownInfo returns the key's stored info. If the stored info is missing or purged, and the fetch holds the object's
// record from the external cache, knownInfo returns the info from that record instead.
func (r *resolver) knownInfo(f *infoFetch, key object.Key) (object.Info, bool) {
	info, ok := r.Store.Info(key)
	if f.record != nil && (!ok || r.validity.CheckPurges(key, &info) == purge.Dead) {
		return f.record.Info, true
	}
	return info, ok
}

// mayHaveBytes reports whether this node or a former owner may have some bytes of a version.
func (r *resolver) mayHaveBytes(ctx context.Context, key object.Key, info *object.Info) bool {
	return info.Size == 0 || r.entries.HasSomeChunk(key, info) || r.flights.HasBegun(key, info.Version) ||
		r.remote.IsElsewhere(ctx, key, info, 0)
}

// renewInfo handles a 304 response. If the response's ETag and Last-Modified match the stored info, renewInfo makes
// that info fresh again. Otherwise it sends a HEAD, because the headers may have changed: copying an object onto itself
// changes the object's headers and date, but not its ETag.
func (r *resolver) renewInfo(
	f *infoFetch, key object.Key, stored *object.Info, same *object.NotModified, purgeIndex object.PurgeIndex,
) (answer, error) {
	if same.LastModified.IsZero() && !stored.LastModified.IsZero() {
		f.bucket.HasDateless304s.Store(true)
	}
	info, ok := same.Renew(stored)
	if !ok {
		return r.headObject(f, key)
	}
	info.PurgeIndex = purgeIndex
	r.replaced.await(r.Tasks.Context, key.Hash())
	r.storeInfo(f, key, &info)
	return answer{info: &info, from: fromS3, status: http.StatusNotModified}, nil
}
