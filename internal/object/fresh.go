package object

import (
	"slices"
	"strings"
	"time"
)

// Freshness is a bucket's caching policy. The origin's directives override the defaults, Override overrides
// both, and Max and a TTL that is an UpperBound cap the result.
type Freshness struct {
	Default              time.Duration // the TTL, or freshness lifetime (RFC 9111 §4.2)
	Basis                Basis         // what Default means
	StaleWhileRevalidate time.Duration // RFC 5861 §3
	StaleIfError         time.Duration // RFC 5861 §4
	// NotFound and Forbidden are the TTLs of a 404 and a 403 from S3, before NegativeTTL limits them.
	NotFound, Forbidden time.Duration
	// IgnoreOrigin ignores all of the origin's caching directives, no-store and private included, except
	// "Vary: *".
	IgnoreOrigin bool
	// IgnoreLifetimes ignores them too, but follows no-store and private.
	IgnoreLifetimes bool
	// Unstored keeps nothing in the cache, whatever the origin says. MaxSize does so for objects that are larger;
	// 0 is no limit.
	Unstored bool
	MaxSize  int64
	// MayResolvePaths says that the store may take keys for paths. It counts only in the policy for objects without a
	// rule.
	MayResolvePaths bool
	// TrustsClients allows infos with FromClientField, in a bucket where S3 decides about each read.
	TrustsClients bool
	// OnHead says when a client's HEAD is confirmed at S3.
	OnHead OnHead
	// Immutable says that the objects never change, as the directive of RFC 8246 does.
	Immutable bool
	// ExpiresOnly says that a replaced version is not purged from other nodes, whose copies end with their lifetime.
	// Such a purge also covers the new version, which is lost if the origin fails before it is confirmed.
	ExpiresOnly bool
	// Unsettled also limits the lifetime and the HEADs of objects whose headers S3 will change by itself, such as those
	// with a restore in progress. It may be nil.
	Unsettled *Freshness
	// IsPreset says that a profile or a mirror has set the TTLs.
	IsPreset bool
	// HasStaleWhileRevalidate and HasStaleIfError say that the configuration file states these windows.
	HasStaleWhileRevalidate, HasStaleIfError bool
	// IsSuspended says that the TTL does not hold at present; see Unfollowed.
	IsSuspended bool
	// TTLFrom is the earliest revalidation that starts a TTL. Earlier ones may be older than a list has shown.
	TTLFrom time.Time

	Override, Max Windows
}

// OnHead says when a client's HEAD revalidates a fresh object. Tools open a file with a HEAD, and then read ranges that
// must all be of that version.
type OnHead uint8

// The values of OnHead. No HEAD is confirmed if S3 has confirmed the object within the last second, or if it is
// immutable.
const (
	ConfirmNever   OnHead = iota
	ConfirmPartial        // if some of the object's bytes are not cached, or if it expires soon
	ConfirmAlways
)

// Windows say for how long a response is fresh, and for how long it may then be served stale. A nil field changes
// nothing. As an override, Fresh also applies to a response with no-cache, but not to one with no-store or private.
type Windows struct {
	Fresh, StaleWhileRevalidate, StaleIfError *time.Duration
}

// ReplicaLifetime limits how long a response from a replica other than the first is used, including
// stale-while-revalidate, because that replica may lag behind. Only when no replica answers may it be used
// for longer (StaleIfError).
const ReplicaLifetime = 30 * time.Second

// Lifetime says how an info may be used. Its times count from Info.Validated.
type Lifetime struct {
	// Keep is false for no-store, private and "Vary: *", which a shared cache must not store (RFC 9111
	// §5.2.2.5, §5.2.2.7, §4.1).
	Keep                 bool
	Fresh                time.Duration
	StaleWhileRevalidate time.Duration
	StaleIfError         time.Duration
	// Strict forbids any stale use, even if the client allows it (no-cache, must-revalidate,
	// proxy-revalidate, s-maxage).
	Strict bool
	// Immutable lets a fresh response ignore a client's max-age (RFC 8246 §2).
	Immutable bool
}

// Lifetime computes how the origin and the policy allow an info to be used. A valid CDN-Cache-Control takes
// precedence (RFC 9213 §2.2) over Cache-Control and Expires (RFC 9111 §5.2.2, §5.3), s-maxage over max-age,
// and max-age over Expires. The policy supplies what they leave open.
func (f Freshness) Lifetime(i *Info) Lifetime {
	l := Lifetime{
		Keep: true, Fresh: f.Default, StaleWhileRevalidate: f.StaleWhileRevalidate, StaleIfError: f.StaleIfError,
	}
	d := noDirectives
	if !f.IgnoreOrigin {
		d = directivesOf(i)
	}
	if f.IgnoreLifetimes {
		l.Keep = d.storable()
	} else {
		d.apply(&l)
	}
	l.Immutable = l.Immutable || f.Immutable
	mayExpire := false
	for _, h := range i.Header {
		l.Keep = l.Keep && !f.isForbiddenBy(h)
		mayExpire = mayExpire || h.Name == "X-Amz-Expiration"
	}
	if f.Unstored || f.MaxSize > 0 && i.Size > f.MaxSize {
		l.Keep = false
	}
	f.applyWindows(&l)
	f.applyBound(&l)
	if !i.Validated.IsZero() && i.Validated.Before(f.TTLFrom) {
		l.Fresh, l.StaleWhileRevalidate = 0, 0
	}
	if i.Replica || mayExpire || f.Unsettled != nil {
		f.shorten(&l, i)
	}
	return l
}

// isForbiddenBy reports whether a field keeps an object out of the cache, whatever its directives say.
func (f *Freshness) isForbiddenBy(h Field) bool {
	if h.Name == "Vary" {
		return strings.Contains(h.Value, "*") // matches no later request
	}
	return h.Name == FromClientField && !f.TrustsClients
}

// shorten applies the limits that no setting overrides.
func (f *Freshness) shorten(l *Lifetime, i *Info) {
	if f.Unsettled != nil && i.isUnsettled() {
		l.Fresh = min(l.Fresh, f.Unsettled.Lifetime(i).Fresh)
	}
	if i.Replica {
		l.Fresh = min(l.Fresh, ReplicaLifetime)
		l.StaleWhileRevalidate = min(l.StaleWhileRevalidate, ReplicaLifetime-l.Fresh)
	}
	if date, ok := i.Expiration(); ok {
		l.endAt(max(0, date.Sub(i.Validated)))
	}
}

// applyWindows applies Override and Max.
func (f *Freshness) applyWindows(l *Lifetime) {
	f.Override.apply(l, func(_, own time.Duration) time.Duration { return own })
	f.Max.apply(l, func(said, most time.Duration) time.Duration { return min(said, most) })
}

// FollowsHeaders reports whether an object's own headers decide how long it is fresh.
func (f *Freshness) FollowsHeaders(i *Info) bool {
	d := directivesOf(i)
	return !f.IgnoreOrigin && !f.IgnoreLifetimes && f.Override.Fresh == nil && d.lifetime() != notGiven
}

// OnHeadOf returns when a client's HEAD of an object is confirmed.
func (f *Freshness) OnHeadOf(i *Info) OnHead {
	if f.Unsettled != nil && i.isUnsettled() {
		return max(f.OnHead, f.Unsettled.OnHead)
	}
	return f.OnHead
}

func (w *Windows) apply(l *Lifetime, decide func(said, own time.Duration) time.Duration) {
	set := func(said, own *time.Duration) {
		if own != nil {
			*said = decide(*said, *own)
		}
	}
	set(&l.Fresh, w.Fresh)
	set(&l.StaleWhileRevalidate, w.StaleWhileRevalidate)
	set(&l.StaleIfError, w.StaleIfError)
}

// directivesOf reads the caching fields of an info's header. If a lifetime is given twice, the first counts
// (RFC 9111 §4.2.1).
func directivesOf(i *Info) directives {
	d := noDirectives
	var targeted []string
	isDefault := false
	for _, h := range i.Header {
		switch h.Name {
		case "Cache-Control":
			isDefault = h.Value == googlesDefault && i.HasGooglesDefault()
			for name, value := range Directives(h.Value) {
				d.read(name, value)
			}
		case "Expires":
			d.expire(h.Value, i.Made())
		case "Cdn-Cache-Control":
			targeted = append(targeted, h.Value)
		}
	}
	if targeted != nil {
		if own, ok := targetedDirectives(strings.Join(targeted, ", ")); ok {
			return own
		}
	}
	if isDefault {
		return noDirectives
	}
	return d
}

// googlesDefault is the Cache-Control that Google Cloud Storage sends for a private object that has none.
const googlesDefault = "private, max-age=0"

// HasGooglesDefault reports whether Cache-Control and Expires were added by Google, and not by the object's owner.
func (i *Info) HasGooglesDefault() bool {
	isOther := func(f Field) bool { return f.Name == "Cache-Control" && f.Value != googlesDefault }
	isFromGoogle := i.Get("X-Goog-Generation") != "" || i.Get("X-Guploader-Uploadid") != ""
	return isFromGoogle && i.Get("Cache-Control") != "" && !slices.ContainsFunc(i.Header, isOther)
}

// expire reads an Expires field relative to the response's Date (RFC 9111 §4.2.1). An invalid date counts as
// expired (§5.3).
func (d *directives) expire(value string, made time.Time) {
	var left time.Duration
	if t, ok := ParseDate(value); ok {
		left = max(0, t.Sub(made))
	}
	d.expires = first(d.expires, left)
}
