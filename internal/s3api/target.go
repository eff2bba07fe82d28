package s3api

import (
	"strings"
	"unicode/utf8"
)

// Target is a parsed request target (RFC 9112 §3.2).
type Target struct {
	Host    string // from an absolute-form target, or else the Host header
	RawPath string // as it was sent
	Path    string // decoded once; always begins with "/"
	Query   string // raw, without its "?"
}

// ParseTarget parses a request target in origin form or absolute form. The path is decoded exactly once
// and never cleaned, because "//", "." and ".." are valid in S3 names. So are control characters, NUL
// included ("characters to avoid", but not forbidden). Names must be UTF-8. The error is ErrInvalidURI.
func ParseTarget(raw, host string) (Target, error) {
	t := Target{Host: host}
	rest := raw
	if !strings.HasPrefix(rest, "/") {
		authority, path, ok := AbsoluteForm(raw)
		if !ok {
			return Target{}, ErrInvalidURI
		}
		t.Host, rest = authority, path
	}
	rest, t.Query, _ = strings.Cut(rest, "?")
	path, ok := unescape(rest)
	if !ok || !utf8.ValidString(path) {
		return Target{}, ErrInvalidURI
	}
	t.RawPath, t.Path = rest, path
	return t, nil
}

// WithSpaces returns name, which is the end of the path, as AWS reads it: a plus that was sent unescaped is a space.
func (t *Target) WithSpaces(name string) string {
	if !strings.Contains(t.RawPath, "+") {
		return name
	}
	path, _ := unescapeForm(t.RawPath) // ParseTarget has checked the escapes
	return path[len(path)-len(name):]
}

// Unambiguous returns the path and the query for a request that keeps its client's signature. They are as they were
// sent, apart from characters that S3 servers read in different ways. These are escaped, so that every server reads
// what the node has read. Signatures cover the decoded text, and stay valid.
func (t *Target) Unambiguous(plusIsSpace bool) (path, query string) {
	plus := "%2B"
	if plusIsSpace {
		plus = "%20"
	}
	path, query = strings.ReplaceAll(t.RawPath, "+", plus), t.Query
	if !strings.ContainsAny(query, "+;#") {
		return path, query
	}
	var pairs []string
	for p := range Parameters(query) {
		value, _ := p.Value() // a signed query has no invalid escapes
		pairs = append(pairs, Escape(p.Name)+"="+Escape(value))
	}
	return path, strings.Join(pairs, "&")
}

// AbsoluteForm splits "http://host/path?query" into the host and the rest, which gets a "/" if it has
// none (RFC 9112 §3.2.2). It refuses an authority that is empty or contains user information (RFC 9110
// §4.2.4).
func AbsoluteForm(raw string) (authority, rest string, ok bool) {
	scheme, after, found := strings.Cut(raw, "://")
	if !found || !strings.EqualFold(scheme, "http") && !strings.EqualFold(scheme, "https") {
		return "", "", false
	}
	authority = after
	if end := strings.IndexAny(after, "/?"); end >= 0 {
		authority, rest = after[:end], after[end:]
	}
	if !strings.HasPrefix(rest, "/") {
		rest = "/" + rest
	}
	return authority, rest, authority != "" && !strings.Contains(authority, "@")
}
