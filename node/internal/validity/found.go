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
)

// Found is the result of looking up a key's info. Rules.Result copies most of its fields to an object.Result.
type Found struct {
	Info    *object.Info
	Life    object.Lifetime
	Outcome object.Outcome
	Source  object.Source // where the info came from
	Status  int           // becomes Result.ForwardStatus
	// Changes is the key's change count just before the info was read from the store. It is 0 if the info did not come
	// from the store.
	Changes uint64

	Changed, Requested, Collapsed bool
}

// Result converts a lookup to an object.Result that has no body yet.
func (v *Rules) Result(f *Found) *object.Result {
	res := &object.Result{
		Info: *f.Info, Source: f.Source, Outcome: f.Outcome, Collapsed: f.Collapsed,
		TTL: v.TTL(v.Now(), f.Info, f.Life), Changed: f.Changed, Requested: f.Requested, ForwardStatus: f.Status,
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
	// IsSuspect says that the info must be revalidated before any use. Either a purge that this node has not applied
	// may cover it, or a list has contradicted it.
	IsSuspect bool
}

// CheckInfo computes the age of a stored info, and whether it is suspect. unleased says that the node holds no lease.
func (v *Rules) CheckInfo(key object.Key, f Found, unleased bool) Stored {
	s := Stored{Found: f, Age: v.Now().Sub(f.Info.Validated)}
	if v.Store.Doubted(f.Info.Validated) {
		s.Age = max(s.Age, f.Life.Fresh+f.Life.StaleWhileRevalidate)
	}
	status := v.CheckPurges(key, f.Info)
	if status == purge.Stale {
		s.Age = max(s.Age, f.Life.Fresh)
	}
	s.IsSuspect = unleased || status == purge.Suspect || IsSuspect(f.Info)
	return s
}

// Use returns how a request may use the info without waiting for a revalidation. A reader that needs a complete info
// cannot use a partial one, and must wait for a revalidation to complete the info. The exception is a request that
// forbids asking S3.
func (s *Stored) Use(req *object.ReadRequest) object.Use {
	needsCompletion := !req.Accepts(s.Info) && !req.OnlyStored()
	if s.IsSuspect || req.Suspect == s.Info.Version || needsCompletion {
		return object.UseNot
	}
	use := s.Life.For(s.Age, req.Wish)
	if use == object.UseWhileRevalidating && MayMixVersions(req, s.Info.Size) {
		return object.UseNot // the client's next range might come from a newer version
	}
	return use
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

// WithoutS3 handles a revalidation that failed with err. It returns the info as stale if stale-if-error allows that,
// and an error otherwise. A client that sent no-cache always gets an error.
func (s *Stored) WithoutS3(ctx context.Context, req *object.ReadRequest, err error) (Found, error) {
	sentNoCache := req.Wish != nil && req.Wish.NoCache
	isRefused := req.Suspect == s.Info.Version || sentNoCache
	switch {
	case IsServerError(err) && s.IsSuspect:
		return Found{}, notRevalidated(err)
	case !IsServerError(err) || ctx.Err() != nil || isRefused || s.Age >= s.Life.Fresh+s.Life.StaleIfError:
		return Found{}, err
	}
	f := s.Found
	f.Outcome = object.Stale
	if origin, ok := errors.AsType[*object.OriginError](err); ok && !origin.Unsent {
		f.Status = origin.Status
	}
	return f, nil
}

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

// IsServerError reports whether the client would get a 5xx for an error (RFC 5861 §4): S3 did not
// answer, or answered with a 5xx, or its answer was inconsistent.
func IsServerError(err error) bool {
	return err != nil && (flight.IsTemporary(err) || errors.Is(err, object.ErrBroken))
}

// IsSuspect reports whether an info has no time of validation, which is how entries.Cache.MarkSuspect marks it. Such an
// info must be revalidated before any use.
func IsSuspect(info *object.Info) bool { return info.Validated.IsZero() }

// IsAbsent reports whether S3 has answered that there is no such object, or that it is
// forbidden.
func IsAbsent(err error) bool {
	refused, ok := errors.AsType[*object.OriginError](err)
	return ok && (refused.Status == http.StatusNotFound || refused.Status == http.StatusForbidden)
}
