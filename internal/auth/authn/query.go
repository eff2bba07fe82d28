package authn

import (
	"errors"
	"slices"
	"strings"

	"rookery/internal/s3api"
)

// Parameter is a decoded query parameter.
type Parameter struct{ Name, Value string }

// ErrEncoding is the error for an invalid percent-encoding (RFC 3986 §2.1).
var ErrEncoding = errors.New("the request target has an invalid percent-encoding")

// SplitTarget splits a raw request target as the gateway does. It returns the authority of an
// absolute-form target ("" for origin form), the path, and the query without its "?".
func SplitTarget(target string) (authority, path, query string) {
	path, query, _ = strings.Cut(target, "?")
	if strings.HasPrefix(path, "/") {
		return "", path, query
	}
	if _, after, ok := strings.Cut(path, "://"); ok {
		authority, path, _ = strings.Cut(after, "/")
		path = "/" + path
	}
	return authority, path, query
}

// ParseParameters decodes a query.
func ParseParameters(query string) (all []Parameter, err error) {
	for p := range s3api.Parameters(query) {
		value, ok := p.Value()
		if !ok {
			return nil, ErrEncoding
		}
		all = append(all, Parameter{p.Name, value})
	}
	return all, nil
}

// HasParameter reports whether a query has a parameter with one of the names, in any case and
// encoding. The names are in lower case. So credentials in an unusual spelling are checked, not
// ignored.
func HasParameter(query string, names ...string) bool {
	for p := range s3api.Parameters(query) {
		if slices.Contains(names, strings.ToLower(p.Name)) {
			return true
		}
	}
	return false
}
