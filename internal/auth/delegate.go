package auth

import (
	"errors"
	"slices"

	"rookery/internal/auth/authn"
	"rookery/internal/auth/sigv4"
	"rookery/internal/s3api"
)

// Delegate puts credentials in front of a raw query, which is not empty. It is not safe for concurrent use.
type Delegate func(query string) (string, error)

// Delegate passes the credentials in a request's query on to other queries for the same object. A token is copied. A
// signature is made again with the same key, expiry and restrictions. The guard must have authorised r as who.
//
// The result is nil if the query has no credentials, because clients send header fields and cookies again themselves.
func (g *Guard) Delegate(r *Request, who *Identity) (Delegate, error) {
	if g == nil {
		return nil, nil
	}
	_, _, query := authn.SplitTarget(r.Target)
	if who.Scheme == authn.SchemeJWT {
		return g.sources.delegate(query), nil
	}
	for _, scheme := range g.schemes {
		if urls, ok := scheme.(*SignedURLs); ok && who.Scheme == authn.SchemeSignedURL {
			return urls.delegate(r, query)
		}
		if keys, ok := scheme.(*sigv4.Verifier); ok && isSigV4(who) {
			presign, err := keys.Presigner(r)
			return inFront(presign), err
		}
	}
	return nil, nil
}

// delegate returns nil if the query has no token.
func (s TokenSources) delegate(query string) Delegate {
	for p := range s3api.Parameters(query) {
		if token, _ := p.Value(); token != "" && slices.Contains(s.Parameters, p.Name) {
			pair := s3api.Escape(p.Name) + "=" + s3api.Escape(token) + "&"
			return func(query string) (string, error) { return pair + query, nil }
		}
	}
	return nil
}

// delegate is for a request that Identify has accepted.
func (s *SignedURLs) delegate(r *Request, query string) (Delegate, error) {
	signed, err := readSignedURL(query)
	if err != nil {
		return nil, err
	}
	if s.keys[signed.key] == nil {
		return nil, errors.New("the URL's key is unknown")
	}
	key := SignedURLKey{ID: signed.key, Secret: s.keys[signed.key].secret}
	other := URLToSign{Bucket: r.Bucket, Name: r.Name, Expires: signed.expires}
	if signed.from.IsValid() {
		other.From = signed.from.String()
	}
	return func(query string) (string, error) { return key.signInFront(other, query) }, nil
}
