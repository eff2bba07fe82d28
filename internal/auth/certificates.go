package auth

import (
	"context"
	"encoding/base64"
	"encoding/hex"
	"net/http"
	"time"

	"rookery/internal/auth/authn"
)

// The reasons for refusals that concern certificates. A CertificateVerifier has more.
const (
	NoCertificate    = "no_certificate"
	OtherCertificate = "token_binding" // the token is bound to a certificate that the client has not presented
	WrongOrigin      = "origin"        // a web page has used a credential that browsers send by themselves
)

// CertificateVerifier finds and verifies the certificates of clients. It must be safe for concurrent use.
type CertificateVerifier interface {
	// Verify returns the identity of the request's certificate, and until when it is accepted if no CA or revocation
	// list changes. The identity is nil without an error if the request has no certificate. Errors are *Denied.
	Verify(r *Request) (who *Identity, until time.Time, err error)
}

// Certificates says how a bucket uses the certificates of clients. With only a Verifier, it just checks the tokens that
// are bound to one.
type Certificates struct {
	Verifier CertificateVerifier
	// Field is the header field in which proxies forward a certificate; "" if they do not.
	Field string
	// Identifies makes the certificate the identity of a request that has no other credential.
	Identifies bool
	// Required refuses every request without a certificate.
	Required bool
	// Claims must be met by a certificate that is the identity or is required.
	Claims []Condition
	// Rights let a certificate that is the identity change the bucket. A required one must meet those that there are.
	Rights Rights
}

// WithCertificates returns a guard that also uses certificates. c must not change afterwards.
func (g *Guard) WithCertificates(c *Certificates) *Guard {
	other := *g
	other.certificates = c
	if c.Required {
		return other.Behind(c)
	}
	return &other
}

// Allow implements Rule for a required certificate. It does not use the identity.
func (c *Certificates) Allow(_ context.Context, r *Request, _ *Identity) error {
	holder, err := c.holder(r)
	switch {
	case err != nil:
		return err
	case holder == nil:
		return &Denied{Reason: NoCertificate}
	case r.Action.Changes() && !All(c.Rights.conditions(r.Action)).allows(r, holder):
		return &Denied{Reason: NoRight, Who: holder}
	}
	return nil
}

// holder returns the identity of a certificate that meets Claims; nil without an error if the request has none.
func (c *Certificates) holder(r *Request) (*Identity, error) {
	who, _, err := c.Verifier.Verify(r)
	if who != nil && !All(c.Claims).allows(r, who) {
		return nil, &Denied{Reason: BadClaims, Who: who}
	}
	return who, err
}

// identify returns the identity of a request for which the other schemes have found who. c may be nil.
func (c *Certificates) identify(r *Request, who *Identity) (*Identity, error) {
	switch {
	case isBound(who):
		return who, c.checkBinding(r, who)
	case c == nil || !c.Identifies || !who.Anonymous():
		return who, nil
	}
	holder, err := c.holder(r)
	if holder == nil {
		return who, err
	}
	isWrite := r.Action.Changes() || r.Method == http.MethodPut // a copy only reads its source
	if isWrite && len(r.Header.Values("Origin")) > 0 {
		return nil, &Denied{Reason: WrongOrigin, Who: holder}
	}
	return holder, nil
}

// bindingClaim has the hash of the certificate that a token is bound to (RFC 8705 §3.1).
var bindingClaim = []string{"cnf", "x5t#S256"}

// IsBound reports whether the client's token is valid only together with a certificate.
func IsBound(who *Identity) bool { return isBound(who) }

func isBound(who *Identity) bool { return authn.FindClaim(who.Claims, bindingClaim) != nil }

// Unbound returns a condition that only tokens meet which are bound to no certificate.
func Unbound() Condition {
	return &claim{bindingClaim, func(value any) truth { return truthOf(value == nil) }}
}

// checkBinding refuses a bound token unless the request has that certificate, and the certificate is valid. c may
// be nil: a guard that sees no certificates refuses every bound token.
func (c *Certificates) checkBinding(r *Request, token *Identity) error {
	denied := &Denied{Reason: OtherCertificate, Told: InvalidToken, Who: token}
	if c == nil {
		return denied
	}
	holder, _, err := c.Verifier.Verify(r)
	if err != nil {
		return err
	}
	text, _ := authn.FindClaim(token.Claims, bindingClaim).(string)
	hash, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || holder == nil || holder.Claims[authn.CertificateHash] != hex.EncodeToString(hash) {
		return denied
	}
	return nil
}

// wereUsedFor reports whether an allowed request of this client depends on its certificate. c may be nil.
func (c *Certificates) wereUsedFor(who *Identity) bool {
	return c != nil && (c.Required || who.Scheme == authn.SchemeCertificate || isBound(who))
}

// MayUseCertificate reports whether the request has a valid certificate that the guard accepts or requires.
func (g *Guard) MayUseCertificate(r *Request) bool {
	if g == nil || g.certificates == nil || !g.certificates.Identifies && !g.certificates.Required {
		return false
	}
	holder, _, _ := g.certificates.Verifier.Verify(r) // an invalid certificate allows nothing
	return holder != nil
}
