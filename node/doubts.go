package node

import (
	"errors"
	"net/http"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/internal/validity"
)

// This file has the two responses that must not replace a cached version: that of a HEAD which the node has sent in
// place of a client's GET, and that of a replica which lags behind.

// errHeadDisagrees makes an info fetch repeat its request as a GET.
var errHeadDisagrees = errors.New("the HEAD has not confirmed the cached version")

// errLagging stands for the response of a replica that lacks the cached version. It is a failure of S3, so the request
// is retried, and stale-if-error applies.
var errLagging = &object.OriginError{
	Status: http.StatusServiceUnavailable, Code: "ServiceUnavailable",
	Message: "The primary does not answer, and the replica lacks the object's newest version.",
}

// fallbackOf returns the range of the GET that decides if a HEAD does not confirm a reader's cached version. It returns
// nil if the HEAD itself decides, because that is what the client has sent.
func fallbackOf(req *object.ReadRequest) *object.Range {
	switch {
	case !req.HeadOnly:
		return new(coldRange(req))
	case req.Key.Part != 0, !req.AcceptsPartial, req.Purpose == object.ToOpen && req.Range.Kind == object.Whole:
		return nil
	}
	return new(firstByte)
}

// firstByte is the range of a GET that is sent only for its headers.
var firstByte = object.Range{Kind: object.FromTo}

// checkHead returns an error unless a HEAD's info or error may be used. A proxy in front of S3 may refuse HEADs, or
// answer them with the length 0. So a HEAD that stands in for a GET can only confirm the cached version, or show a 404.
// Otherwise the fetch's next attempt is a GET.
func (r *resolver) checkHead(f *infoFetch, key object.Key, info *object.Info, err error) error {
	if err == nil && r.isLagging(f, key, info) {
		return errLagging
	}
	need, _ := f.needs()
	if need.fallback == nil || isNotFound(err) {
		return err
	}
	if err == nil {
		// No reader wants bytes yet. The GET for the first bytes of the new version will check its ETag and its size.
		isCheckedLater := *need.fallback == firstByte && info.Size > 0
		if cached := r.cachedInfo(f, key); cached == nil || cached.Version == info.Version || isCheckedLater {
			return nil
		}
	}
	f.fallBack()
	if isOutage(err) || errors.Is(err, object.ErrAbandoned) {
		return err // the rules for retries decide about the GET
	}
	return errHeadDisagrees
}

// isLagging reports whether a replica has sent an older version than the primary's, which this node has cached.
func (r *resolver) isLagging(f *infoFetch, key object.Key, info *object.Info) bool {
	if !info.Replica {
		return false
	}
	held := r.infoOfPrimary(f, key)
	if held == nil || held.ETag == info.ETag && held.Size == info.Size {
		return false
	}
	// Replication keeps the version id, while encryption with another key changes the ETag.
	if id := versionIDOf(key, held); id != "" && id == info.Get("X-Amz-Version-Id") {
		return false
	}
	return !info.LastModified.After(held.LastModified)
}

// lacksHeldVersion reports whether err is a replica's 404 or 403 for an object that this node has from the primary.
func (r *resolver) lacksHeldVersion(f *infoFetch, key object.Key, err error) bool {
	refused, ok := errors.AsType[*object.OriginError](err)
	return ok && refused.Replica && validity.IsAbsent(err) && r.infoOfPrimary(f, key) != nil
}

// infoOfPrimary returns the cached info if the first replica has sent it and no purge has ended it, and otherwise nil.
func (r *resolver) infoOfPrimary(f *infoFetch, key object.Key) *object.Info {
	held := r.cachedInfo(f, key)
	if held == nil || held.Replica || r.validity.CheckPurges(key, held) == purge.Dead {
		return nil
	}
	return held
}
