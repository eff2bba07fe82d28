package serve

import (
	"slices"
	"strings"

	"rookery/internal/object"
)

// onPublic is what becomes of a private response's field that has the directive public.
type onPublic uint8

const (
	dropDirective onPublic = iota // the other directives still instruct browsers
	dropValue
	keepPublic
)

// trustsPublic reports whether an object's own directive public counts. Any uploader can set it, so by default it does
// not.
func (fm *formatter) trustsPublic() bool {
	b := fm.bucket()
	return b != nil && b.TrustsPublic
}

// keepPrivate marks a private response so that shared caches do not store it. The exception is an object that is marked
// public in a bucket that trusts this, unless ForcePrivate was called.
func (fm *formatter) keepPrivate(fields []object.Field) []object.Field {
	r := fm.response
	if !r.Private {
		return fields
	}
	rule := dropDirective
	switch {
	case r.neverPublic:
		rule = dropValue
	case fm.trustsPublic():
		rule = keepPublic
	}
	markPrivate(fields, "Cdn-Cache-Control", rule) // takes precedence over Cache-Control (RFC 9213 §2.2)
	if slices.ContainsFunc(r.overrides, func(f object.Field) bool { return f.Name == "Cache-Control" }) {
		rule = dropValue // anybody can write a URL with response-cache-control
	}
	if !markPrivate(fields, "Cache-Control", rule) {
		fields = append(fields, object.Field{Name: "Cache-Control", Value: "private"})
	}
	return fields
}

// isHiddenFromCDNs reports whether the response gets CDN-Cache-Control: private, in place of any value of its own. Some
// CDNs ignore Vary, and would give a response to Authorization to everybody. ofObject is the object's header, if any.
func (fm *formatter) isHiddenFromCDNs(ofObject []object.Field) bool {
	b := fm.bucket()
	switch {
	case fm.response.Private:
		return false
	case b == nil: // ListBuckets has no bucket
		return hasName(fm.response.vary, "Authorization") && fm.request.First("Authorization") != ""
	case !mayDependOnAuthorization(fm.request, b), b.TrustsCDN:
		return false
	}
	return !b.TrustsPublic || !slices.ContainsFunc(ofObject, func(f object.Field) bool {
		return (f.Name == "Cache-Control" || isForCDNs(f)) && isPublic(f.Value)
	})
}

func isForCDNs(f object.Field) bool { return sameName(f.Name, "Cdn-Cache-Control") }

// markPrivate adds the directive private to the field of that name, and reports whether the field exists.
func markPrivate(fields []object.Field, name string, rule onPublic) (there bool) {
	last, public, understand, unstored := -1, false, false, false
	for i, f := range fields {
		if f.Name != name {
			continue
		}
		last = i
		for directive, value := range object.Directives(f.Value) {
			switch {
			case directive == "private" && value == "":
				return true
			case directive == "public":
				public = true
			case directive == "no-store":
				unstored = true
			case directive == "must-understand": // overrides no-store (RFC 9111 §5.2.2.3)
				understand = true
			}
		}
	}
	switch {
	case last < 0:
		return false
	case !unstored || understand:
		fields[last].Value = rule.apply(fields[last].Value, public)
	}
	return true
}

// apply returns the Cache-Control of a private response. saysPublic says that the object has the directive public.
func (rule onPublic) apply(value string, saysPublic bool) string {
	switch {
	case !saysPublic, rule == dropDirective:
		return withPrivate(value)
	case rule == dropValue:
		return "private"
	}
	return value
}

// withPrivate returns a Cache-Control with the directive private, and without public.
func withPrivate(value string) string {
	members := slices.DeleteFunc(strings.Split(value, ","), isPublic)
	value = strings.TrimLeft(strings.Join(members, ",")+", private", ", ")
	for directive, argument := range object.Directives(value) {
		if directive == "private" && argument == "" {
			return value
		}
	}
	return "private" // an unclosed quote has swallowed the directive
}
