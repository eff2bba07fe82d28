package auth

import (
	"context"
	"io"
	"slices"

	"rookery/internal/auth/authn"
	"rookery/internal/auth/sigv4"
)

// Payload returns the body of a request that Authorize has allowed. length is the announced length of the
// encoded body, -1 if unknown. The error is a *Denied if a signature does not match, and an *s3api.Error or ErrBody if
// the body is not what its header announces, also while Body is read.
func (g *Guard) Payload(_ context.Context, r *Request, body io.Reader, length int64) (*Payload, error) {
	return sigv4.OpenPayload(g.sigV4(), r, body, length)
}

// isSigV4 reports whether the guard's scheme for signed requests has authenticated the client.
func isSigV4(who *Identity) bool {
	return who.Scheme == authn.SchemeSigV4 || who.Scheme == authn.SchemeSession
}

// sigV4 returns the guard's scheme for signed requests; nil if it has none.
func (g *Guard) sigV4() *sigv4.Verifier {
	i := slices.IndexFunc(g.schemes, func(s Scheme) bool { _, ok := s.(*sigv4.Verifier); return ok })
	if i < 0 {
		return nil
	}
	return g.schemes[i].(*sigv4.Verifier)
}
