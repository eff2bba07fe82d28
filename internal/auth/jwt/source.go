package jwt

import (
	"errors"
	"net/http"
	"strings"

	"rookery/internal/auth/authn"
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

// Source is a part of the request where tokens are looked up.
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
func (s *Source) collect(r *authn.Request, to *found) error {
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

// Sources returns the parts of a request in which the verifier looks for tokens. The caller must not change them.
func (j *Verifier) Sources() []Source { return j.sources }

// HasOnlyBearer reports whether tokens are accepted only as "Authorization: Bearer".
func (j *Verifier) HasOnlyBearer() bool { return len(j.sources) == 1 && j.sources[0].Type == Bearer }

// InAuthorization reports whether the Authorization header has a token.
func (j *Verifier) InAuthorization(r *authn.Request) bool {
	var all found
	for i := range j.sources {
		s := &j.sources[i]
		if s.Type == Bearer || s.Type == InHeader && strings.EqualFold(s.Name, "Authorization") {
			_ = s.collect(r, &all) // only a query can be malformed
		}
	}
	return all.count > 0
}

// checkPurpose refuses a change whose only token is in a cookie: browsers also send cookies with the forms of other
// web sites.
func (j *Verifier) checkPurpose(r *authn.Request, who *authn.Identity) error {
	if !r.Action.Changes() {
		return nil
	}
	var sent found
	for _, s := range j.sources {
		if s.Type != InCookie {
			_ = s.collect(r, &sent) // Identify has reported the error
		}
	}
	if sent.count == 0 {
		return &authn.Denied{Reason: authn.NoRight, Who: who, Err: errors.New("a token in a cookie allows no changes")}
	}
	return nil
}
