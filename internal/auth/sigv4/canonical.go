package sigv4

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/textproto"
	"slices"
	"strings"

	"rookery/internal/auth/authn"
	"rookery/internal/s3api"
)

func allUnreserved(s string) bool {
	for i := range len(s) {
		if !s3api.IsUnreserved(s[i]) {
			return false
		}
	}
	return true
}

// isCanonical reports whether a query is empty or one parameter without escapes, as in the reads of most SDKs.
func isCanonical(query string) bool {
	name, value, ok := strings.Cut(query, "=")
	return query == "" || ok && name != paramSignature && allUnreserved(name) && allUnreserved(value)
}

// canonicalQuery returns the encoded parameters, sorted by name and value, without the
// signature itself.
func canonicalQuery(all []authn.Parameter) string { return sortedQuery(all, true) }

// queryOfMinIO returns the canonical query of MinIO's clients, which sign the values of a repeated parameter in the
// order in which they send them. That fixes the same parameters, and their order too.
func queryOfMinIO(target string) string {
	_, _, query := authn.SplitTarget(target)
	all, _ := authn.ParseParameters(query) // the signature's parser has accepted it
	return sortedQuery(all, false)
}

func sortedQuery(all []authn.Parameter, byValue bool) string {
	encoded := make([]authn.Parameter, 0, len(all))
	for _, p := range all {
		if p.Name != paramSignature {
			encoded = append(encoded, authn.Parameter{Name: s3api.Escape(p.Name), Value: s3api.Escape(p.Value)})
		}
	}
	slices.SortStableFunc(encoded, func(a, b authn.Parameter) int {
		if by := strings.Compare(a.Name, b.Name); by != 0 || !byValue {
			return by
		}
		return strings.Compare(a.Value, b.Value)
	})
	var b strings.Builder
	for i, p := range encoded {
		if i > 0 {
			b.WriteByte('&')
		}
		b.WriteString(p.Name + "=" + p.Value)
	}
	return b.String()
}

// appendRequest appends the canonical request after its path. It returns an error if a signed header is missing.
func (q *signedRequest) appendRequest(b []byte, h authn.Header) ([]byte, error) {
	b = appendLines(append(b, '\n'), q.query)
	for name := range strings.SplitSeq(q.signedHeaders, ";") {
		b = append(append(b, name...), ':')
		if name == "host" {
			b = append(appendCollapsed(b, q.host), '\n')
			continue
		}
		values := valuesOf(h, name)
		if len(values) == 0 && name == "expect" { // net/http removes it from HTTP/2 requests
			values = []string{"100-continue"}
		}
		if len(values) == 0 {
			return b, fmt.Errorf("the header %q is signed but missing", name)
		}
		for _, value := range values {
			if q.tabsAsSpaces && mayBeMetadata(name) {
				value = strings.ReplaceAll(value, "\t", " ")
			}
			b = append(appendCollapsed(b, value), ',')
		}
		b[len(b)-1] = '\n'
	}
	return append(appendLines(b, "", q.signedHeaders), q.payload...), nil
}

// mayBeMetadata is false for S3's own fields, such as the source of a copy, in which a tab and a space name different
// things. The name is in lower case.
func mayBeMetadata(name string) bool {
	return !s3api.IsAmz(name) || strings.HasPrefix(name, "x-amz-meta-")
}

// signsTab reports whether a signed field has a tab.
func (q *signedRequest) signsTab(h authn.Header) bool {
	for name := range strings.SplitSeq(q.signedHeaders, ";") {
		if slices.ContainsFunc(valuesOf(h, name), func(value string) bool { return strings.Contains(value, "\t") }) {
			return true
		}
	}
	return false
}

func appendLines(b []byte, lines ...string) []byte {
	for _, line := range lines {
		b = append(append(b, line...), '\n')
	}
	return b
}

// rawHeader is a Header that keeps names as they were sent. Its Values takes names in any case.
type rawHeader interface{ RawNames() []string }

// valuesOf returns the values of a field whose name is in lower case.
func valuesOf(h authn.Header, name string) []string {
	if _, anyCase := h.(rawHeader); !anyCase {
		name = http.CanonicalHeaderKey(name)
	}
	return h.Values(name)
}

// addedByCDN is a request id that CloudFront adds on the way. It does not change the request's
// meaning.
const addedByCDN = "x-amz-cf-id"

// checkSigned requires that the names are sorted, in lower case, and include host and every
// x-amz-* header of the request.
func (q *signedRequest) checkSigned(h authn.Header) (err error) {
	signed := make([]string, 0, 16)
	last, isLower := "", q.signedHeaders == strings.ToLower(q.signedHeaders)
	for name := range strings.SplitSeq(q.signedHeaders, ";") {
		if name <= last || !isLower {
			return errors.New("the signed headers are not sorted names in lower case")
		}
		signed, last = append(signed, name), name
	}
	if !slices.Contains(signed, "host") {
		return errors.New("host is not signed")
	}
	var present []string
	if raw, ok := h.(rawHeader); ok {
		present = raw.RawNames()
	} else if present, err = FieldNames(h); err != nil {
		return err
	}
	var unsigned UnsignedHeaders
	for _, name := range present {
		if s3api.IsAmz(name) && !hasName(signed, name) && !strings.EqualFold(name, addedByCDN) {
			unsigned = append(unsigned, strings.ToLower(name))
		}
	}
	if unsigned == nil {
		return nil
	}
	slices.Sort(unsigned)
	return &authn.Denied{Reason: authn.BadRequestSignature, Err: unsigned, Told: authn.HeadersNotSigned}
}

// hasName reports whether a field is among the names. Its name has only ASCII, in any case.
func hasName(names []string, field string) bool {
	for _, name := range names {
		if len(name) == len(field) && strings.EqualFold(name, field) {
			return true
		}
	}
	return false
}

// UnsignedHeaders are the names of headers that must be signed and are not.
type UnsignedHeaders []string

func (u UnsignedHeaders) Error() string { return "not signed: " + strings.Join(u, ", ") }

// FieldNames returns the names of all headers. It returns an error for a Header that cannot list them.
func FieldNames(h authn.Header) ([]string, error) {
	switch h := h.(type) {
	case http.Header:
		return slices.Collect(maps.Keys(h)), nil
	case interface{ Names() []string }:
		return h.Names(), nil
	}
	return nil, errors.New("the headers of this request cannot be listed")
}

// appendCollapsed appends a value without the blanks around it, and with one space in place of several.
func appendCollapsed(b []byte, value string) []byte {
	value = textproto.TrimString(value)
	if !strings.Contains(value, "  ") {
		return append(b, value...)
	}
	for i := range len(value) {
		if value[i] != ' ' || value[i-1] != ' ' {
			b = append(b, value[i])
		}
	}
	return b
}
