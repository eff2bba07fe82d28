package auth

import (
	"errors"
	"net/http"
	"strings"

	"rookery/internal/s3api"
)

// SourceType is a part of a request that may contain a token.
type SourceType uint8

// The types of sources.
const (
	Bearer SourceType = iota // Authorization: Bearer <token> (RFC 6750 §2.1)
	InHeader
	InQuery
	InCookie
)

// Source is a place in the request where tokens are looked up.
type Source struct {
	Type SourceType
	Name string // of the header, query parameter or cookie
	// Prefix comes before the token in a header. Values without it are ignored.
	Prefix string
}

// found counts the different tokens of a request, and stores the last.
type found struct {
	token string
	count int
}

// add adds a token, unless it is empty or the one that was found before.
func (f *found) add(token string) {
	if token != "" && token != f.token {
		f.token, f.count = token, f.count+1
	}
}

// collect adds every token in the source.
func (s *Source) collect(r *Request, to *found) error {
	switch s.Type {
	case InHeader:
		s.prefixed(r.Header.Values(http.CanonicalHeaderKey(s.Name)), to)
	case InQuery:
		return s.query(r.Target, to)
	case InCookie:
		s.cookies(r.Header.Values("Cookie"), to)
	default:
		bearer(r.Header.Values("Authorization"), to)
	}
	return nil
}

// bearer ignores the case of the scheme (RFC 9110 §11.1).
func bearer(values []string, to *found) {
	const scheme = "Bearer "
	for _, value := range values {
		if len(value) >= len(scheme) && strings.EqualFold(value[:len(scheme)], scheme) {
			to.add(strings.Trim(value[len(scheme):], " "))
		}
	}
}

func (s *Source) prefixed(values []string, to *found) {
	for _, value := range values {
		if token, ok := strings.CutPrefix(value, s.Prefix); ok {
			to.add(strings.Trim(token, " "))
		}
	}
}

func (s *Source) query(target string, to *found) error {
	_, query, _ := strings.Cut(target, "?")
	for p := range s3api.Parameters(query) {
		if p.Name != s.Name {
			continue
		}
		token, ok := p.Value()
		if !ok {
			return errors.New("the token in the query has an invalid percent-encoding")
		}
		to.add(token)
	}
	return nil
}

// cookies ignores malformed cookies beside the token: browsers send back whatever was set (RFC
// 6265 §5.4).
func (s *Source) cookies(values []string, to *found) {
	for _, value := range values {
		for pair := range strings.SplitSeq(value, ";") {
			if name, token, _ := strings.Cut(strings.Trim(pair, " \t"), "="); name == s.Name {
				to.add(strings.Trim(token, `"`))
			}
		}
	}
}

// TokenPlaces are the names of the parameters and header fields in which a guard looks for tokens. S3 must not get them.
type TokenPlaces struct{ Parameters, Headers []string }

// TokenPlaces returns the guard's places, with canonical names of header fields. The caller must not change them.
func (g *Guard) TokenPlaces() TokenPlaces {
	if g == nil {
		return TokenPlaces{}
	}
	return g.places
}

func tokenPlacesOf(schemes []Scheme) (places TokenPlaces) {
	for _, scheme := range schemes {
		tokens, ok := scheme.(*JWT)
		if !ok {
			continue
		}
		for _, s := range tokens.sources {
			switch s.Type {
			case InQuery:
				places.Parameters = append(places.Parameters, s.Name)
			case InHeader:
				places.Headers = append(places.Headers, http.CanonicalHeaderKey(s.Name))
			}
		}
	}
	return places
}
