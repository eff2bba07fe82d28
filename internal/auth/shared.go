package auth

import (
	"strings"

	"rookery/internal/auth/authn"
	"rookery/internal/auth/jwt"
	"rookery/internal/auth/sigv4"
)

// IsLink reports whether the credential that was verified for a request is a signed or a presigned URL. Its holder has
// no key, and may have only what the URL names. Header fields prove nothing here, because the holder can add any.
func IsLink(target string, who *Identity) bool {
	return who.Bearer() || who.SignsQuery() && sigv4.IsPresigned(target)
}

// OnAuthorizationAlone reports whether the guard allowed a request by its Authorization header
// alone, or without credentials. Shared caches in front of Rookery recognize no other
// credentials (RFC 9111 §3.5). An answer that depends on a signed URL, a cookie, a certificate or
// an address is therefore private to the client.
func (g *Guard) OnAuthorizationAlone(r *Request, who *Identity) bool {
	if g == nil {
		return true
	}
	if len(g.first) > 0 {
		return false
	}
	for _, rule := range g.rules {
		if _, ok := rule.(Claims); !ok {
			return false // it may depend on the address or on other properties
		}
	}
	return who == nil || who.Anonymous() || !g.certificates.wereUsedFor(who) && g.byAuthorization(r, who)
}

// byAuthorization reports whether the client's credentials were in the Authorization header.
func (g *Guard) byAuthorization(r *Request, who *Identity) bool {
	switch who.Scheme {
	case authn.SchemeSignedURL:
		return false
	case authn.SchemeSigV4, authn.SchemeSession:
		values := r.Header.Values("Authorization")
		return len(values) == 1 && strings.HasPrefix(values[0], "AWS") // no presigned URL is accepted with it
	}
	for _, s := range g.schemes {
		if tokens, ok := s.(*jwt.Verifier); ok {
			return who.Scheme == authn.SchemeJWT && tokens.HasOnlyBearer() || tokens.InAuthorization(r)
		}
	}
	return len(r.Header.Values("Authorization")) > 0
}
