package node

import (
	"context"
	"errors"
	"net/http"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/flight"
)

// found is the result of a lookup.
type found struct {
	info      *object.Info
	life      object.Lifetime
	outcome   object.Outcome
	source    object.Source // of the info
	status    int           // Result.ForwardStatus
	changed   bool          // Result.Changed
	requested bool          // Result.Requested
	collapsed bool          // Result.Collapsed
	// changes is the key's change count from before the info was read from the store; 0 if it came from elsewhere.
	changes uint64
	fetch   *infoFetch // got the info, and the reader releases it; nil if there was none
}

// isFromRecord reports whether the info is that of a record, which S3 may have confirmed, and S3 sends no bytes.
func (f *found) isFromRecord() bool {
	return f.fetch != nil && f.fetch.record != nil && f.fetch.chunks == nil && !f.changed && f.life.Keep &&
		f.fetch.record.Info.IsConfirmedBy(f.info)
}

// storedInfo is an info that S3 has confirmed earlier, and how far it can be trusted.
type storedInfo struct {
	found
	// age is the time since S3 confirmed the info. It is higher if a soft purge or a failure of
	// the index has made the info stale.
	age time.Duration
	// isSuspect: a purge that this node has not applied may cover the info, or a list has contradicted
	// it. It must be revalidated before it is used.
	isSuspect bool
}

// checkInfo returns how far a stored info can be trusted.
func (v *validity) checkInfo(key object.Key, f found, unleased bool) storedInfo {
	s := storedInfo{found: f, age: v.now().Sub(f.info.Validated)}
	if v.store.Doubted(f.info.Validated) {
		s.age = max(s.age, f.life.Fresh+f.life.StaleWhileRevalidate)
	}
	status := v.checkPurges(key, f.info)
	if status == purge.Stale {
		s.age = max(s.age, f.life.Fresh)
	}
	s.isSuspect = unleased || status == purge.Suspect || isSuspect(f.info)
	return s
}

// use returns how the info may be used before it is revalidated. The revalidation of a partial info
// completes it.
func (s *storedInfo) use(req *object.ReadRequest) object.Use {
	if s.isSuspect || req.Suspect == s.info.Version || !req.Accepts(s.info) && !req.OnlyStored() {
		return object.UseNot
	}
	use := s.life.For(s.age, req.Wish)
	if use == object.UseWhileRevalidating && mayMixVersions(req, s.info.Size) {
		return object.UseNot // the next range would be of the new version
	}
	return use
}

// usedAs returns the result if the info is used without a revalidation.
func (s *storedInfo) usedAs(use object.Use) found {
	f := s.found
	if use != object.UseFresh {
		f.outcome = object.Stale
	}
	return f
}

// withoutS3 returns the stale info if S3 could not revalidate it and stale-if-error allows that.
// Otherwise it returns an error.
func (s *storedInfo) withoutS3(ctx context.Context, req *object.ReadRequest, err error) (found, error) {
	switch {
	case !isServerError(err):
		return found{}, err
	case s.isSuspect:
		return found{}, notRevalidated(err)
	case ctx.Err() == nil && s.allowsStaleIfError(req):
		f := s.found
		f.outcome, f.status = object.Stale, forwardStatus(err)
		return f, nil
	}
	return found{}, err
}

// allowsStaleIfError reports whether the info may be used although S3 failed. A client that sent
// no-cache does not get it.
func (s *storedInfo) allowsStaleIfError(req *object.ReadRequest) bool {
	refused := req.Suspect == s.info.Version || req.Wish != nil && req.Wish.NoCache
	return !refused && s.age < s.life.Fresh+s.life.StaleIfError
}

// revalidated returns the result after S3 has answered, with the same version or another.
func (s *storedInfo) revalidated(shared share, life object.Lifetime) found {
	f := s.found
	f.info, f.life, f.fetch, f.collapsed, f.status = shared.info, life, shared.infoFetch, shared.joined, shared.status
	if s.info.IsConfirmedBy(shared.info) {
		f.outcome = object.Revalidated
		return f
	}
	f.outcome, f.source, f.changed = object.Miss, object.SourceOrigin, true
	return f
}

// notRevalidated returns the error for an object that may have been purged and that S3 could not
// revalidate. It is always a 503.
func notRevalidated(err error) error {
	var origin *object.OriginError
	if !errors.As(err, &origin) || origin.Status == http.StatusServiceUnavailable {
		return err
	}
	refused := *origin
	refused.Status, refused.Code = http.StatusServiceUnavailable, "ServiceUnavailable"
	refused.Message = "The cached object may have been purged, and S3 does not answer: " + origin.Message
	return &refused
}

// isServerError reports whether the client would get a 5xx for an error (RFC 5861 §4): S3 did not
// answer, or answered with a 5xx, or its answer was inconsistent.
func isServerError(err error) bool {
	return err != nil && (flight.IsTemporary(err) || errors.Is(err, object.ErrBroken))
}

// forwardStatus returns the status of S3's error; 0 if no request was sent.
func forwardStatus(err error) int {
	if origin, ok := errors.AsType[*object.OriginError](err); ok && !origin.Unsent {
		return origin.Status
	}
	return 0
}
