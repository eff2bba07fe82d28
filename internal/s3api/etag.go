package s3api

import (
	"strings"

	"rookery/internal/object"
)

// entityTag is one entity-tag (RFC 9110 §8.8.3) without its quotes.
type entityTag struct {
	opaque string
	weak   bool
}

// nextTag splits the first member off a list of entity-tags (RFC 9110 §5.6.1). Like S3 it accepts
// tags without quotes, which end at the next comma. ok is false at the end of the list.
func nextTag(list string) (tag entityTag, rest string, ok bool) {
	list = strings.TrimLeft(list, ", \t")
	if list == "" {
		return entityTag{}, "", false
	}
	after, weak := strings.CutPrefix(list, "W/")
	if quoted, isQuoted := strings.CutPrefix(after, `"`); isQuoted {
		opaque, rest, closed := strings.Cut(quoted, `"`)
		if !closed {
			return entityTag{opaque: list}, "", true // the quote in it makes it match nothing
		}
		return entityTag{opaque, weak}, rest, true
	}
	bare, rest, _ := strings.Cut(list, ",")
	return entityTag{opaque: strings.TrimRight(bare, " \t")}, rest, true
}

// matchStrong reports whether a member of list matches etag by strong comparison (RFC 9110
// §8.8.3.2).
func matchStrong(list, etag string) bool {
	if !object.StrongETag(etag) {
		return false
	}
	opaque := etag[1 : len(etag)-1]
	for tag, rest, ok := nextTag(list); ok; tag, rest, ok = nextTag(rest) {
		if !tag.weak && tag.opaque == opaque {
			return true
		}
	}
	return false
}

// matchWeak is matchStrong by weak comparison.
func matchWeak(list, etag string) bool {
	if list == etag && object.StrongETag(etag) { // what clients usually send
		return true
	}
	own, _, ok := nextTag(etag)
	if !ok {
		return false
	}
	for tag, rest, ok := nextTag(list); ok; tag, rest, ok = nextTag(rest) {
		if tag.opaque == own.opaque {
			return true
		}
	}
	return false
}
