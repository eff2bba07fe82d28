package object

import (
	"iter"
	"strings"
	"time"
)

// Directives yields the members of a Cache-Control field of a request or a response: names in lower case,
// values without quotes, "" for no value (RFC 9111 §5.2). Commas within quotes do not separate members.
func Directives(field string) iter.Seq2[string, string] {
	return func(yield func(name, value string) bool) {
		for field != "" {
			var member string
			member, field = cutMember(field)
			name, value, _ := strings.Cut(strings.TrimSpace(member), "=")
			if name == "" {
				continue
			}
			if !yield(strings.ToLower(strings.TrimSpace(name)), strings.Trim(strings.TrimSpace(value), `"`)) {
				return
			}
		}
	}
}

// cutMember cuts at the first comma outside of quotes.
func cutMember(s string) (member, rest string) {
	quoted := false
	for i := 0; i < len(s); i++ {
		switch s[i] {
		case '\\':
			if quoted {
				i++
			}
		case '"':
			quoted = !quoted
		case ',':
			if !quoted {
				return s[:i], s[i+1:]
			}
		}
	}
	return s, ""
}

// maxDelta replaces lifetimes that are too large (RFC 9111 §1.2.2).
const maxDelta = 1<<31 - 1

// DeltaSeconds parses delta-seconds (RFC 9111 §1.2.2); false if s is invalid.
func DeltaSeconds(s string) (time.Duration, bool) {
	n, ok := parsePosition(s)
	return time.Duration(min(n, maxDelta)) * time.Second, ok
}

// directives are the directives of all caching fields of a response together. Times that were not given are
// below zero.
type directives struct {
	noStore, understand, private bool
	noCache, strict, immutable   bool
	timed                        bool // a lifetime was given, even if it is invalid

	maxAge, sharedMaxAge, expires      time.Duration
	staleWhileRevalidate, staleIfError time.Duration
}

const notGiven = time.Duration(-1)

var noDirectives = directives{
	maxAge: notGiven, sharedMaxAge: notGiven, expires: notGiven, staleWhileRevalidate: notGiven, staleIfError: notGiven,
}

// first returns old if it was given, and now otherwise.
func first(old, now time.Duration) time.Duration {
	if old != notGiven {
		return old
	}
	return now
}

// read adds a directive. An invalid lifetime counts as expired (RFC 9111 §4.2.1), and an invalid stale
// window as zero. no-cache and private apply to the whole response even if they name fields (§5.2.2.4,
// §5.2.2.7).
func (d *directives) read(name, value string) {
	seconds := func() time.Duration {
		t, _ := DeltaSeconds(value)
		return t
	}
	switch name {
	case "no-store":
		d.noStore = true
	case "must-understand":
		d.understand = true
	case "private":
		d.private = true
	case "no-cache":
		d.noCache = true
	case "must-revalidate", "proxy-revalidate":
		d.strict = true
	case "immutable":
		d.immutable = true
	case "s-maxage":
		d.sharedMaxAge = first(d.sharedMaxAge, seconds())
	case "max-age":
		d.maxAge = first(d.maxAge, seconds())
	case "stale-while-revalidate":
		d.staleWhileRevalidate = first(d.staleWhileRevalidate, seconds())
	case "stale-if-error":
		d.staleIfError = first(d.staleIfError, seconds())
	}
}

// lifetime is the lifetime that the origin gave, or notGiven. no-cache counts as zero.
func (d *directives) lifetime() time.Duration {
	if d.noCache {
		return 0
	}
	return first(d.sharedMaxAge, first(d.maxAge, d.expires))
}

// storable reports whether a shared cache may store the response. must-understand overrides no-store, since a 200
// is understood (RFC 9111 §5.2.2.3).
func (d *directives) storable() bool { return !d.private && (!d.noStore || d.understand) }

// apply replaces the policy's defaults by the directives. If the origin gave a lifetime, the default
// stale-while-revalidate does not apply, because the origin has decided when to revalidate. s-maxage
// implies proxy-revalidate (RFC 9111 §5.2.2.10).
func (d *directives) apply(l *Lifetime) {
	l.Keep = d.storable()
	l.Immutable = d.immutable
	l.Strict = d.strict || d.noCache || d.sharedMaxAge != notGiven
	if fresh := d.lifetime(); fresh != notGiven {
		l.Fresh, d.timed = fresh, true
	}
	if d.timed {
		l.StaleWhileRevalidate = 0
	}
	if d.staleWhileRevalidate != notGiven {
		l.StaleWhileRevalidate = d.staleWhileRevalidate
	}
	if d.staleIfError != notGiven {
		l.StaleIfError = d.staleIfError
	}
	if l.Strict {
		l.StaleWhileRevalidate, l.StaleIfError = 0, 0
	}
}
