package serve

import (
	"slices"
	"strings"

	"rookery/internal/object"
)

// varyOf returns the Vary of a response: the object's names, and then those that handlers have added. ofObject is the
// object's header; nil for other responses.
//
// A response that may depend on Authorization varies on it, unless the object is marked public and the bucket trusts
// this. RFC 9111 §3.5 forbids shared caches to reuse such a response, but nginx does reuse it.
func (fm *formatter) varyOf(ofObject []object.Field) string {
	list, added, byAuthorization := "", fm.response.vary, mayDependOnAuthorization(fm.request, fm.bucket())
	for _, f := range ofObject {
		switch {
		case f.Name == "Vary":
			list = joinVary(list, f.Value)
		case byAuthorization && f.Name == "Cache-Control" && fm.trustsPublic():
			byAuthorization = !isPublic(f.Value)
		}
	}
	if added != "" {
		list = joinVary(list, added)
	}
	switch {
	case !byAuthorization:
		return list
	case list == "": // as for most signed requests
		return "Authorization"
	}
	return joinVary(list, "Authorization")
}

func isPublic(cacheControl string) bool {
	for directive := range object.Directives(cacheControl) {
		if directive == "public" {
			return true
		}
	}
	return false
}

// mayDependOnAuthorization reports whether a request has an Authorization header that its bucket may check. b is nil
// for a request without a bucket.
func mayDependOnAuthorization(r *Request, b *Bucket) bool {
	return b != nil && (b.Guard != nil || b.S3Access != nil) && r.First("Authorization") != ""
}

// joinVary adds the names in more that list lacks. A star replaces all names, since caches may recognise it only alone.
func joinVary(list, more string) string {
	switch {
	case hasName(list, "*") || hasName(more, "*"):
		return "*"
	case list == "":
		return more
	}
	for name := range strings.SplitSeq(more, ",") {
		if name = strings.TrimSpace(name); name != "" && !hasName(list, name) {
			list += ", " + name
		}
	}
	return list
}

func hasName(list, name string) bool {
	for listed := range strings.SplitSeq(list, ",") {
		if sameName(strings.TrimSpace(listed), name) {
			return true
		}
	}
	return false
}

// listFields are the list-valued fields that caches act on. A response has at most one line of each, because some
// caches read only one: nginx before 1.23 reads the last Vary.
var listFields = [...]string{"Vary", "Cache-Control", "Cdn-Cache-Control", "Content-Encoding"}

func isList(f object.Field) bool {
	return slices.ContainsFunc(listFields[:], func(name string) bool { return sameName(name, f.Name) })
}

func sameName(a, b string) bool { return len(a) == len(b) && strings.EqualFold(a, b) }

// joinLists joins the lines of each of listFields into the first of them (RFC 9110 §5.3). It works in place.
func joinLists(fields []object.Field) []object.Field {
	kept := fields[:0]
	for _, f := range fields {
		first := -1
		if isList(f) {
			first = slices.IndexFunc(kept, func(other object.Field) bool { return sameName(other.Name, f.Name) })
		}
		switch {
		case first < 0:
			kept = append(kept, f)
		case sameName(f.Name, "Vary"):
			kept[first].Value = joinVary(kept[first].Value, f.Value)
		case kept[first].Value == "":
			kept[first].Value = f.Value
		case f.Value != "":
			kept[first].Value += ", " + f.Value
		}
	}
	return kept
}
