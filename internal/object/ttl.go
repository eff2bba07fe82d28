package object

import (
	"net/http"
	"time"
)

// Basis says what Freshness.Default means.
type Basis uint8

// The values of Basis.
const (
	// Fallback is the key freshness.default: the TTL of an object whose headers give none.
	Fallback Basis = iota
	// UpperBound is the key ttl: an object's headers can only shorten it.
	UpperBound
	// Unstated means that the file has neither key, or a default of zero.
	Unstated
)

// NamedVersionTTL is how long a read that names its version may rely on the last revalidation, if the file states no
// freshness for the object.
const NamedVersionTTL = time.Second

func isZero(d *time.Duration) bool { return d != nil && *d == 0 }

// hasZeroTTL reports whether the file sets the TTL to zero, with any of its keys. A profile's own zero does not count.
func (f *Freshness) hasZeroTTL() bool {
	hasZeroDefault := f.Basis == Unstated && f.Default == 0 && f.Override.Fresh == nil
	hasZeroBound := f.Basis == UpperBound && f.Default == 0
	return hasZeroDefault || hasZeroBound || isZero(f.Override.Fresh) || isZero(f.Max.Fresh)
}

// HasTTL reports whether the settings let the node serve an object without revalidating it. An object's own headers
// count only under a default above zero.
func (f *Freshness) HasTTL() bool {
	switch {
	case f.hasZeroTTL():
		return false
	case f.Override.Fresh != nil:
		return true
	case f.Basis == Unstated:
		return f.Immutable
	}
	followsHeaders := !f.IgnoreOrigin && !f.IgnoreLifetimes
	return f.Default > 0 || followsHeaders
}

// IsStated reports whether the operator has decided about freshness, either for a TTL or against one.
func (f *Freshness) IsStated() bool {
	hasKey := f.Basis != Unstated || f.Override.Fresh != nil || isZero(f.Max.Fresh)
	return hasKey || f.IsPreset || f.Immutable || f.Unstored
}

// IsStronglyConsistent reports whether each read is revalidated, even one of a missing object. That holds without a
// TTL, unless only a profile has set it to zero, and the file overrides that with a negative TTL or with
// stale_while_revalidate.
func (f *Freshness) IsStronglyConsistent() bool {
	if f.HasTTL() {
		return f.IsSuspended && !f.Immutable
	}
	if !f.IsPreset || f.hasZeroTTL() {
		return true
	}
	return f.NotFound == 0 && f.Forbidden == 0 && f.statedWindows().StaleWhileRevalidate == 0
}

// NeverServesWithoutS3 reports whether no reader gets a cached object, 404 or 403 unless S3 has responded for that
// reader. Nobody then depends on a purge.
func (f *Freshness) NeverServesWithoutS3() bool {
	if f.Unstored {
		return f.NegativeTTL(http.StatusNotFound) == 0 && f.NegativeTTL(http.StatusForbidden) == 0
	}
	return f.IsStronglyConsistent() && f.IsStated() && f.StatedStaleIfError() == 0
}

// AlwaysRevalidates reports whether an object's age never matters, apart from NamedVersionTTL: each read is
// revalidated, none is served stale, and no TTL is merely suspended.
func (f *Freshness) AlwaysRevalidates() bool {
	return !f.IsSuspended && f.IsStronglyConsistent() && f.StatedStaleIfError() == 0
}

// FailsOver reports whether a replica, which may lag behind, may say which version is current while the primary fails.
// Max does not count, so that a bucket can fail over without serving stale objects from the cache.
func (f *Freshness) FailsOver() bool {
	if f.HasTTL() && !f.Unstored {
		return true
	}
	if f.Override.StaleIfError != nil {
		return *f.Override.StaleIfError > 0
	}
	return f.HasStaleIfError && f.StaleIfError > 0
}

// ChecksRanges reports whether a range that names no version revalidates a partly cached object before its TTL ends.
func (f *Freshness) ChecksRanges() bool {
	return !f.IsPreset && !f.Immutable && f.OnHead != ConfirmNever
}

// NegativeTTL returns how long S3's 404 or 403 is cached.
func (f *Freshness) NegativeTTL(status int) time.Duration {
	ttl := f.NotFound
	if status == http.StatusForbidden {
		ttl = f.Forbidden
	}
	switch {
	case f.IsSuspended, f.IsStronglyConsistent():
		return 0
	case f.Basis == UpperBound:
		return min(ttl, f.Default)
	}
	return ttl
}

// StatedStaleIfError returns the stale-if-error window that the configuration file states, or 0.
func (f *Freshness) StatedStaleIfError() time.Duration { return f.statedWindows().StaleIfError }

// statedWindows returns the stale windows without their built-in defaults.
func (f *Freshness) statedWindows() (l Lifetime) {
	if f.HasStaleWhileRevalidate {
		l.StaleWhileRevalidate = f.StaleWhileRevalidate
	}
	if f.HasStaleIfError {
		l.StaleIfError = f.StaleIfError
	}
	f.applyWindows(&l)
	return l
}

// applyBound limits a lifetime to a TTL that is an UpperBound, and to the stated windows. Without a TTL the bound is
// zero. What the bound takes from the lifetime may serve an outage, because the object's headers allow that age.
func (f *Freshness) applyBound(l *Lifetime) {
	if hasTTL := f.HasTTL(); f.Basis == UpperBound || !hasTTL {
		stated, fresh := f.statedWindows(), min(l.Fresh, f.Default)
		if !hasTTL {
			fresh = 0
		}
		l.StaleWhileRevalidate = min(l.StaleWhileRevalidate, stated.StaleWhileRevalidate)
		l.Fresh, l.StaleIfError = fresh, min(l.Fresh-fresh+l.StaleIfError, stated.StaleIfError)
	}
	if f.Basis == UpperBound { // an object's own directive must not turn off the check of ranges
		l.Immutable = f.Immutable
	}
	if f.IsStronglyConsistent() {
		l.Fresh, l.StaleWhileRevalidate = 0, 0
	}
}

// Advised returns the policy as it would be with ttl: 1h, which is the advice for a file that states no freshness. It
// returns any other policy unchanged.
func (f Freshness) Advised() Freshness {
	if !f.IsStated() {
		f.Basis, f.Default = UpperBound, time.Hour
	}
	return f
}

// Unfollowed returns the policy that replaces f while a bucket with the profile followed gets no events. Each read is
// then revalidated, unless the objects are immutable.
func (f Freshness) Unfollowed() Freshness {
	f.IsSuspended = true
	return f
}
