package serve

import (
	"slices"

	"rookery/internal/object"
)

// keepPrivate marks a private response so that shared caches do not store it, unless the object itself
// is marked public and ForcePrivate was not called.
func (fm *formatter) keepPrivate(fields []object.Field) []object.Field {
	r := fm.response
	if !r.Private {
		return fields
	}
	replaced := slices.ContainsFunc(r.overrides, func(f object.Field) bool { return f.Name == "Cache-Control" })
	markPrivate(fields, "Cdn-Cache-Control", r.neverPublic) // takes precedence over Cache-Control (RFC 9213 §2.2)
	if !markPrivate(fields, "Cache-Control", replaced || r.neverPublic) {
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
	return !slices.ContainsFunc(ofObject, func(f object.Field) bool {
		return (f.Name == "Cache-Control" || isForCDNs(f)) && isPublic(f.Value)
	})
}

func isForCDNs(f object.Field) bool { return sameName(f.Name, "Cdn-Cache-Control") }

// markPrivate adds the directive private to the field of that name, and reports whether the field
// exists. A value from a response-* parameter (replaced) cannot make a response public, because
// anybody can write such a URL.
func markPrivate(fields []object.Field, name string, replaced bool) (there bool) {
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
	case unstored && !understand:
	case public && replaced:
		fields[last].Value = "private"
	case !public:
		fields[last].Value += ", private"
	}
	return true
}
