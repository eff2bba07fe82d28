package expr

import (
	"slices"
	"strings"
)

// fixedFields describe the message, its connection or its variants, so hooks can neither set nor remove them.
var fixedFields = []string{
	"accept-ranges", "age", "connection", "content-digest", "content-encoding", "content-length", "content-md5",
	"content-range", "date", "etag", "keep-alive", "last-modified", "location", "proxy-authenticate",
	"proxy-connection", "repr-digest", "te", "trailer", "transfer-encoding", "upgrade", "vary",
}

// isFieldName reports whether a name is a token (RFC 9110 §5.1) without a star.
func isFieldName(name string) bool {
	const others = "!#$%&'+-.^_`|~"
	return name != "" && !strings.ContainsFunc(name, func(r rune) bool {
		isAlphanumeric := 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9'
		return !isAlphanumeric && !strings.ContainsRune(others, r)
	})
}

// CheckSet returns why hooks cannot set a field of responses; "" if they can.
func CheckSet(name string) (problem string) {
	switch name = strings.ToLower(name); {
	case !isFieldName(name):
		return "is not a header's name"
	case slices.Contains(fixedFields, name), strings.HasPrefix(name, "x-amz-checksum-"):
		return "cannot be changed by hooks: clients and caches rely on it"
	}
	return ""
}

// CheckRemove is CheckSet for a name to remove, which may end in a star.
func CheckRemove(pattern string) (problem string) {
	prefix, isPrefix := strings.CutSuffix(strings.ToLower(pattern), "*")
	begins := func(name string) bool { return strings.HasPrefix(name, prefix) }
	switch {
	case strings.HasPrefix(prefix, "x-") && isFieldName(prefix):
		return ""
	case isPrefix && slices.ContainsFunc(fixedFields, begins),
		isPrefix && (begins("cache-control") || begins("cdn-cache-control")):
		return "covers headers that clients and caches rely on"
	}
	return CheckSet(prefix)
}
