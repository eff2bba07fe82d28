package s3client

import (
	"bytes"
	"net/url"
	"strconv"
	"strings"
	"unicode"

	"rookery/internal/object"
)

// isUnder reports whether a name in a list begins with the list's prefix. The usual name has no XML references, and is
// compared directly without being converted to a string. isUnder calls the slower beginsWith only if this fast
// comparison does not succeed.
func isUnder(text []byte, l *object.List) bool {
	begins := len(text) >= len(l.Prefix) && string(text[:len(l.Prefix)]) == l.Prefix
	beginsLiterally := begins && bytes.IndexByte(text, '&') < 0
	return beginsLiterally || beginsWith(string(text), l)
}

// beginsWith reports whether a name in the XML of a list begins with the list's prefix.
//
// With encoding-type=url it accepts three forms of the name: encoded with "+" for a space, encoded with %20 for a
// space, and not encoded at all, because versitygw ignores encoding-type.
//
// Without URL encoding, a prefix that has control characters matches every name. XML cannot represent control
// characters, and servers write them in different ways.
func beginsWith(text string, l *object.List) bool {
	name, ok := unescape(text)
	switch {
	case l.Prefix == "":
		return true
	case !ok:
		return false
	case strings.HasPrefix(name, l.Prefix):
		return true
	case !l.URLEncoded:
		return strings.ContainsFunc(l.Prefix, unicode.IsControl)
	}
	if query, err := url.QueryUnescape(name); err == nil && strings.HasPrefix(query, l.Prefix) {
		return true
	}
	path, err := url.PathUnescape(name)
	return err == nil && strings.HasPrefix(path, l.Prefix)
}

// unescape resolves XML references (XML 1.0 §4.1), including those to control characters.
func unescape(text string) (string, bool) {
	next := strings.IndexByte(text, '&')
	if next < 0 {
		return text, true
	}
	var b strings.Builder
	for next >= 0 {
		b.WriteString(text[:next])
		name, rest, ok := strings.Cut(text[next+1:], ";")
		r, known := reference(name)
		if !ok || !known {
			return "", false
		}
		b.WriteRune(r)
		text = rest
		next = strings.IndexByte(text, '&')
	}
	b.WriteString(text)
	return b.String(), true
}

var entities = map[string]rune{"amp": '&', "lt": '<', "gt": '>', "quot": '"', "apos": '\''}

func reference(name string) (rune, bool) {
	digits, numeric := strings.CutPrefix(name, "#")
	if !numeric {
		r, ok := entities[name]
		return r, ok
	}
	base := 10
	if hex, ok := strings.CutPrefix(digits, "x"); ok {
		digits, base = hex, 16
	}
	n, err := strconv.ParseUint(digits, base, 31)
	return rune(n), err == nil
}
