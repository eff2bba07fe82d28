package session

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"rookery/internal/auth"
	"rookery/internal/auth/authn"
	"rookery/internal/auth/jwt"
	"rookery/internal/auth/sigv4"
)

// LargeClaims is the reason for refusing a JWT whose compressed claims do not fit into MaxTokenBytes.
const LargeClaims = "claims_too_large"

// expiryBytes is the length of the session's end, which precedes the claims in a token.
const expiryBytes = 8

// Options configure an Issuer.
type Options struct {
	Keys     []Key // the first seals new sessions; all open them
	Lifetime time.Duration
	Tokens   *jwt.Verifier
	Now      func() time.Time // nil is time.Now
}

// Issuer issues and opens sessions. It is immutable and safe for concurrent use.
type Issuer struct {
	first    *sealer
	keys     map[string]*sealer // by id
	lifetime time.Duration
	tokens   *jwt.Verifier
	now      func() time.Time
}

// New returns an error if there is no key or no verifier of tokens.
func New(o Options) (*Issuer, error) {
	if len(o.Keys) == 0 || o.Tokens == nil {
		return nil, errors.New("sessions need a key and an issuer of tokens")
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	keys := make(map[string]*sealer, len(o.Keys))
	for _, k := range o.Keys {
		var err error
		if keys[k.ID], err = newSealer(k); err != nil {
			return nil, fmt.Errorf("key %s: %w", k.ID, err)
		}
	}
	return &Issuer{first: keys[o.Keys[0].ID], keys: keys, lifetime: o.Lifetime, tokens: o.Tokens, now: o.Now}, nil
}

// Exchange verifies a JWT, and returns a new session and the JWT's identity. atMost shortens the session's lifetime
// unless it is 0. The error is an *authn.Denied.
func (i *Issuer) Exchange(
	ctx context.Context, token string, atMost time.Duration,
) (*sigv4.Session, *authn.Identity, error) {
	who, err := i.tokens.Verify(ctx, token)
	if err != nil {
		return nil, nil, authn.AsDenied(err)
	}
	if auth.IsBound(who) { // the session would work without the certificate
		return nil, nil, &authn.Denied{Reason: auth.OtherCertificate, Who: who}
	}
	lifetime := i.lifetime
	if atMost > 0 {
		lifetime = min(lifetime, atMost)
	}
	expires := i.now().Add(lifetime).Unix()
	content, err := appendClaims(binary.BigEndian.AppendUint64(nil, uint64(expires)), who.Claims)
	if err != nil { // claims that were decoded from JSON can only be too large
		return nil, nil, &authn.Denied{Reason: LargeClaims, Err: err, Who: who}
	}
	sealed := i.first.seal(content)
	if len(sealed) > MaxTokenBytes {
		return nil, nil, &authn.Denied{Reason: LargeClaims, Err: errLargeClaims, Who: who}
	}
	return sessionOf(i.first, sealed, who.Claims, expires), who, nil
}

// Open implements sigv4.SessionOpener.
func (i *Issuer) Open(token string) (*sigv4.Session, error) {
	key, content, err := unseal(i.keys, token)
	if err != nil {
		return nil, err
	}
	if len(content) < expiryBytes {
		return nil, errors.New("the session token has no expiry")
	}
	claims, err := parseClaims(content[expiryBytes:])
	if err != nil {
		return nil, fmt.Errorf("the session's claims: %w", err)
	}
	if !i.tokens.AcceptsIssuerOf(claims) {
		return nil, errors.New("the session's issuer or audience is no longer accepted")
	}
	return sessionOf(key, token, claims, int64(binary.BigEndian.Uint64(content))), nil
}

// sessionOf returns the credentials that belong to a token. expires is in seconds since 1970.
func sessionOf(key *sealer, token string, claims map[string]any, expires int64) *sigv4.Session {
	return &sigv4.Session{
		AccessKey: accessKeyOf(token), Secret: key.secretOf(token), Token: token,
		Claims: claims, Expires: time.Unix(expires, 0),
	}
}
