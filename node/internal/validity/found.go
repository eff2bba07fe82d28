package validity

import (
	"context"
	"errors"
	"net/http"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/flight"
	"rookery/node/internal/timing"
	"rookery/store"
)

// Found is the result of looking up a key's info. Rules.Result copies most of its fields to an object.Result.
type Found struct {
	Info    *object.Info
	Life    object.Lifetime
	Outcome object.Outcome
	Source  object.Source // where the info came from
	Status  int           // the status of S3's response, for Result.ForwardStatus
	// Changes is the key's change count (see entries.Cache.Changes) just before the info was read from the store. It is
	// 0 if the info did not come from the store.
	Changes uint64

	// Hot is the object in the hot set, if S3 has revalidated it and the cache has not changed. Otherwise it is nil.
	Hot *store.HotObject

	Changed, Requested, Collapsed bool
}

// Result converts a lookup to a result that has no body yet. It fills in res, and returns it.
func (v *Rules) Result(f *Found, res *object.Result) *object.Result {
	*res = object.Result{
		Info: *f.Info, Source: f.Source, Outcome: f.Outcome, Collapsed: f.Collapsed,
		TTL: v.TTL(v.Now(), f.Info, f.Life), Changed: f.Changed, Requested: f.Requested, ForwardStatus: f.Status,
	}
	if f.Hot != nil {
		res.Prepared = &f.Hot.Prepared
	}
	if f.Outcome == object.Stale { // a soft purge can make an info stale while its TTL is still positive
		res.TTL = min(res.TTL, timing.Expired)
	}
	return res
}

// Stored is a cached info with the facts that decide whether it may be used.
type Stored struct {
	Found
	// Age is the time since S3 confirmed the info. After a soft purge or a failure of the store's index, Age is raised
	// so that the info counts as stale.
	Age time.Duration
	// IsSuspect says that the info must be revalidated with S3 before any use. The info is suspect if this node may
	// have missed a purge that covers it, or if a list has contradicted it.
	IsSuspect bool
	// isSettled says that only settled merged marks make the info suspect. These do not end stale-if-error.
	isSettled bool

	rules *object.Freshness
}

// CheckInfo computes the age of a stored info, and whether it is suspect. unleased says that the node holds no lease.
func (v *Rules) CheckInfo(key object.Key, f Found, unleased bool) Stored {
	s := Stored{Found: f, Age: v.Now().Sub(f.Info.Validated), rules: v.Freshness(key)}
	if v.Store.Doubted(f.Info.Validated) {
		s.Age = max(s.Age, f.Life.Fresh+f.Life.StaleWhileRevalidate)
	}
	status := v.CheckPurges(key, f.Info)
	s.IsSuspect = unleased || IsSuspect(f.Info)
	if status == purge.Suspect && !s.IsSuspect {
		status = v.CheckPurgesInOutage(key, f.Info)
		s.IsSuspect, s.isSettled = true, status < purge.Suspect
	}
	if status == purge.Stale {
		s.Age = max(s.Age, f.Life.Fresh)
	}
	return s
}

// Use returns whether and how a request may use the info without waiting for a revalidation. A partial info, which
// lacks the object's checksums, is unusable for a request that needs a complete info. That request must wait for a
// revalidation to complete the info. Only a request that forbids asking S3 gets the partial info anyway.
func (s *Stored) Use(req *object.ReadRequest) object.Use {
	needsCompletion := !req.Accepts(s.Info) && !req.OnlyStored()
	if s.IsSuspect || req.Suspect == s.Info.Version || needsCompletion {
		return object.UseNot
	}
	use := s.Life.For(s.Age, req.CacheControl)
	if use == object.UseWhileRevalidating && MayMixVersions(req, s.Info.Size) {
		return object.UseNot // do not serve a stale range: the client's next range might be from a newer version
	}
	return use
}

// IsFreshButRefused reports whether only a client's cache directives make the node revalidate the info.
func (s *Stored) IsFreshButRefused(req *object.ReadRequest) bool {
	return s.Age < s.Life.Fresh && req.CacheControl.Strict() && !req.CacheControl.IsStrong
}

// UsedAs returns the lookup's result for an info that is served without a revalidation. The outcome is object.Stale
// unless use is object.UseFresh.
func (s *Stored) UsedAs(use object.Use) Found {
	f := s.Found
	if use != object.UseFresh {
		f.Outcome = object.Stale
	}
	return f
}

// WithoutS3 decides what to serve after a revalidation has failed with err. If stale-if-error allows it, WithoutS3
// returns the cached info, marked as stale. Otherwise it returns an error.
func (s *Stored) WithoutS3(ctx context.Context, req *object.ReadRequest, err error) (Found, error) {
	switch {
	case IsServerError(err) && s.IsSuspect && !s.isSettled:
		return Found{}, notRevalidated(err)
	case !IsServerError(err) || ctx.Err() != nil || !s.isUsableInOutage(req, err):
		return Found{}, err
	}
	f := s.Found
	f.Outcome = object.Stale
	if origin, ok := errors.AsType[*object.OriginError](err); ok && !origin.Unsent {
		f.Status = origin.Status
	}
	return f, nil
}

// isUsableInOutage reports whether a request may get the info although S3 has failed to revalidate it.
func (s *Stored) isUsableInOutage(req *object.ReadRequest, err error) bool {
	switch {
	case req.Suspect == s.Info.Version:
		return false
	case errors.Is(err, ErrOlderReplica): // the replica's response would have been served, and the info is newer
		return true
	case s.Age >= s.Life.Fresh+s.Life.StaleIfError:
		return false
	case req.CacheControl.IsStrongRead():
		return s.Age < s.rules.StatedStaleIfError()
	}
	return req.CacheControl == nil || !req.CacheControl.NoCache
}

// ErrOlderReplica is wrapped in the error of a revalidation at a replica whose version is older than the cached one.
var ErrOlderReplica = errors.New("the replica has an older version")

// notRevalidated returns the error for an object that may have been purged and that S3 could not revalidate. It turns
// an *object.OriginError into a 503, and returns other errors unchanged.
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

// IsServerError reports whether the client would get a 5xx for an error (RFC 5861 §4). That is the case if S3 did not
// respond, responded with a 5xx, or sent an inconsistent response.
func IsServerError(err error) bool {
	return err != nil && (flight.IsTemporary(err) || errors.Is(err, object.ErrBroken))
}

// IsSuspect reports whether entries.Cache.MarkSuspect has marked an info, which it does by erasing the time of
// validation. A suspect info must be revalidated before any use.
func IsSuspect(info *object.Info) bool { return info.Validated.IsZero() }

// IsAbsent reports whether err is a 404 (no such object) or a 403 (access forbidden) from S3.
func IsAbsent(err error) bool {
	refused, ok := errors.AsType[*object.OriginError](err)
	return ok && (refused.Status == http.StatusNotFound || refused.Status == http.StatusForbidden)
}
