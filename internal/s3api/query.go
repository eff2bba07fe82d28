package s3api

import (
	"iter"
	"net/url"
	"slices"
	"strings"

	"rookery/internal/object"
)

// Parameter is one parameter of a query.
type Parameter struct {
	Name      string // decoded; as it was sent if that fails
	raw       string // the value as it was sent
	malformed bool   // the name has an invalid escape
}

// Parameters yields the parameters of a raw query in their order. Only "&" separates them; ";" is an ordinary
// character.
func Parameters(query string) iter.Seq[Parameter] {
	return func(yield func(Parameter) bool) {
		for rest := query; rest != ""; {
			var pair string
			if pair, rest, _ = strings.Cut(rest, "&"); pair != "" && !yield(parameterOf(pair)) {
				return
			}
		}
	}
}

func parameterOf(pair string) Parameter {
	rawName, raw, _ := strings.Cut(pair, "=")
	name, ok := unescapeForm(rawName)
	if !ok {
		name = rawName
	}
	return Parameter{Name: name, raw: raw, malformed: !ok}
}

// Value returns the decoded value, and false if the name or the value has an invalid escape. A plus means a space, as
// in S3 and in forms. versionId is the exception, because S3's version ids may contain a plus.
func (p Parameter) Value() (string, bool) {
	switch {
	case p.malformed:
		return "", false
	case p.Name == "versionId":
		return unescape(p.raw)
	}
	return unescapeForm(p.raw)
}

// isFlag reports whether the parameter has no value, as S3's sub-resources.
func (p Parameter) isFlag() bool { return p.raw == "" }

// EncodeQuery returns the canonical query of SigV4: sorted by name, with every reserved byte escaped. Signers and S3
// servers all read this form in the same way. It sorts the parameters in place.
func EncodeQuery(parameters []object.Field) string {
	slices.SortStableFunc(parameters, func(a, b object.Field) int { return strings.Compare(a.Name, b.Name) })
	pairs := make([]string, len(parameters))
	for i, p := range parameters {
		pairs[i] = Escape(p.Name) + "=" + Escape(p.Value)
	}
	return strings.Join(pairs, "&")
}

// Escape escapes every byte except the unreserved ones of RFC 3986 §2.3.
func Escape(s string) string { return strings.ReplaceAll(url.QueryEscape(s), "+", "%20") }

// IsUnreserved reports whether a byte is one of the unreserved characters of RFC 3986 §2.3.
func IsUnreserved(c byte) bool {
	return 'a' <= c|0x20 && c|0x20 <= 'z' || '0' <= c && c <= '9' || c == '-' || c == '.' || c == '_' || c == '~'
}

// AppendPath appends a path with AWS's UriEncode. It encodes the path once and does not clean it, like S3.
func AppendPath(b []byte, decoded string) []byte {
	const hexDigits = "0123456789ABCDEF"
	for i := range len(decoded) {
		if c := decoded[i]; IsUnreserved(c) || c == '/' {
			b = append(b, c)
		} else {
			b = append(b, '%', hexDigits[c>>4], hexDigits[c&15])
		}
	}
	return b
}

// unescapeForm is unescape for text in which a plus is a space.
func unescapeForm(s string) (string, bool) { return unescape(strings.ReplaceAll(s, "+", " ")) }

// unescape undoes percent-encoding (RFC 3986 §2.1). "+" stays "+". It returns false for an invalid
// escape. Without escapes it does not allocate.
func unescape(s string) (string, bool) {
	next := strings.IndexByte(s, '%')
	if next < 0 {
		return s, true
	}
	out := make([]byte, 0, len(s))
	for next >= 0 {
		if len(s) < next+3 {
			return "", false
		}
		high, low := unhex(s[next+1]), unhex(s[next+2])
		if high < 0 || low < 0 {
			return "", false
		}
		out = append(append(out, s[:next]...), byte(high<<4|low))
		s = s[next+3:]
		next = strings.IndexByte(s, '%')
	}
	return string(append(out, s...)), true
}

func unhex(c byte) int {
	switch {
	case '0' <= c && c <= '9':
		return int(c - '0')
	case 'a' <= c && c <= 'f':
		return int(c-'a') + 10
	case 'A' <= c && c <= 'F':
		return int(c-'A') + 10
	}
	return -1
}
