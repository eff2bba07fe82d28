package jwt

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	gojwt "github.com/golang-jwt/jwt/v5"

	"rookery/internal/auth/authn"
)

// Issuer is an issuer of tokens, with the requirements for its tokens.
type Issuer struct {
	// Name is the "iss" of its tokens. "" accepts tokens with any issuer or none, and must then
	// be the only Issuer.
	Name string
	// Algorithms lists the algorithms that the issuer signs with: HS256, HS384, HS512, RS256…,
	// PS256…, ES256, ES384, ES512 and EdDSA. HMAC and public-key algorithms cannot be mixed.
	Algorithms []string
	Audience   []string // a token must be for at least one of them; empty accepts every audience
	// ExpiryOptional accepts tokens without an expiry.
	ExpiryOptional bool
	Leeway         time.Duration // the accepted difference between clocks
	Keys           []Key
	JWKS           *JWKS // the URL of its public keys; may be nil
}

// issuer is an Issuer prepared for verification, with its own keys, algorithms and checks.
type issuer struct {
	Issuer
	keys      []*key
	fetched   *fetched // nil without JWKS
	validator *gojwt.Validator
	now       func() time.Time
}

func (i Issuer) prepare(o *Options) (*issuer, error) {
	made := &issuer{Issuer: i, now: o.Now}
	if err := checkAlgorithms(i.Algorithms); err != nil {
		return nil, err
	}
	for n, k := range i.Keys {
		ready, err := newKey(k, i.Algorithms)
		if err != nil {
			return nil, fmt.Errorf("key %d: %w", n, err)
		}
		if k.ID != "" && slices.ContainsFunc(made.keys, func(other *key) bool { return other.id == k.ID }) {
			return nil, fmt.Errorf("two keys have the id %q", k.ID)
		}
		made.keys = append(made.keys, ready)
	}
	if len(made.keys) == 0 && i.JWKS == nil {
		return nil, errors.New("the issuer has no keys")
	}
	options := []gojwt.ParserOption{gojwt.WithTimeFunc(o.Now), gojwt.WithLeeway(i.Leeway), gojwt.WithIssuedAt()}
	if !i.ExpiryOptional {
		options = append(options, gojwt.WithExpirationRequired())
	}
	if i.Name != "" {
		options = append(options, gojwt.WithIssuer(i.Name))
	}
	if len(i.Audience) > 0 {
		options = append(options, gojwt.WithAudience(i.Audience...))
	}
	made.validator = gojwt.NewValidator(options...)
	if i.JWKS != nil {
		return made, made.prepareJWKS(o)
	}
	return made, nil
}

// prepareJWKS sets up the fetches of the issuer's published keys.
func (i *issuer) prepareJWKS(o *Options) error {
	client, err := i.JWKS.newClient()
	if err != nil {
		return fmt.Errorf("the URL of the issuer's keys: %w", err)
	}
	if i.JWKS.TokenFile != "" {
		if _, err := readTokenFile(i.JWKS.TokenFile); err != nil {
			return err
		}
	}
	i.fetched = &fetched{
		JWKS: *i.JWKS, issuer: i.Name, algorithms: i.Algorithms, client: client, now: o.Now,
		log: o.Log, meter: newJWKSMeter(o.Metrics, i.Name, o.Bucket), wake: make(chan struct{}, 1),
	}
	if o.Before != nil {
		i.fetched.copyKeys(o.Before.issuers[i.Name])
	}
	return nil
}

// checkAlgorithms refuses unknown algorithms. It also refuses HMAC beside public-key
// algorithms: a public key must never be used as a secret.
func checkAlgorithms(names []string) error {
	secrets := 0
	for _, name := range names {
		if algorithms[name] == nil {
			return fmt.Errorf("unknown algorithm %q", name)
		}
		if name[0] == 'H' {
			secrets++
		}
	}
	if len(names) == 0 {
		return errors.New("the issuer has no algorithms")
	}
	if secrets != 0 && secrets != len(names) {
		return errors.New("the issuer mixes algorithms that use secrets with algorithms that use public keys")
	}
	return nil
}

// verified is the result of verifying a token, and how long it is valid.
type verified struct {
	identity authn.Identity
	key      *key
	until    time.Time // zero for a token without an expiry
}

// verify checks the signature, then the registered claims.
func (i *issuer) verify(ctx context.Context, t *jws, claims map[string]any) (*verified, error) {
	k, err := i.signer(ctx, t)
	if err != nil {
		return nil, err
	}
	if err := checkTypes(claims); err != nil {
		return nil, &authn.Denied{Reason: Malformed, Err: err}
	}
	if err := i.validator.Validate(gojwt.MapClaims(claims)); err != nil {
		denied := &authn.Denied{Reason: reasonOf(err), Err: err}
		if denied.Reason == authn.Expired {
			denied.Told = authn.ExpiredToken // the signature is valid
		}
		return nil, denied
	}
	v := &verified{key: k}
	v.identity.Scheme, v.identity.Claims = authn.SchemeJWT, claims
	v.identity.Subject, _ = claims["sub"].(string)
	v.identity.Issuer, _ = claims["iss"].(string)
	if expiry, err := gojwt.MapClaims(claims).GetExpirationTime(); err == nil && expiry != nil {
		v.until = expiry.Add(i.Leeway)
		v.identity.Expires = v.until
	}
	return v, nil
}

// signer returns the key that signed the token.
func (i *issuer) signer(ctx context.Context, t *jws) (*key, error) {
	if !slices.Contains(i.Algorithms, t.algorithm) {
		return nil, &authn.Denied{
			Reason: WrongAlgorithm, Err: errors.New("the issuer does not use the token's algorithm"),
		}
	}
	own := candidates(i.keys, t)
	if k := verifiedBy(own, t); k != nil {
		return k, nil
	}
	switch {
	case i.fetched == nil && len(own) == 0:
		return nil, &authn.Denied{Reason: authn.UnknownKey, Err: errors.New("the issuer has no key for the token")}
	case i.fetched == nil:
		return nil, &authn.Denied{Reason: authn.BadSignature}
	}
	published, err := i.fetched.candidates(ctx, t)
	if err != nil {
		return nil, err
	}
	if k := verifiedBy(published, t); k != nil {
		return k, nil
	}
	if i.fetched.await(ctx) { // the issuer may have replaced the key without changing its id
		if k := verifiedBy(i.fetched.usableKeys(t), t); k != nil {
			return k, nil
		}
	}
	return nil, &authn.Denied{Reason: authn.BadSignature}
}

// verifiedBy returns the key that verifies the token's signature, and nil if none does.
func verifiedBy(keys []*key, t *jws) *key {
	for _, k := range keys {
		if k.algorithm(t.algorithm).method.Verify(t.signed, t.signature, k.value) == nil {
			return k
		}
	}
	return nil
}

// holds reports whether a cached result is still valid.
func (i *issuer) holds(v *verified) bool {
	now := i.now()
	return !v.key.gone.Load() && (v.until.IsZero() || now.Before(v.until)) && (i.fetched == nil || i.fetched.fresh(now))
}

// latest is the last second of the year 9999. Later times, and numbers too large for a float64,
// are refused.
const latest = 253402300799

// checkTypes refuses registered claims of a wrong type (RFC 7519 §4.1). The library ignores
// such claims unless it is told to check them.
func checkTypes(claims map[string]any) error {
	for _, name := range []string{"iss", "sub", "jti"} {
		if value, there := claims[name]; there {
			if _, ok := value.(string); !ok {
				return fmt.Errorf("its %s is not a string", name)
			}
		}
	}
	for _, name := range []string{"exp", "nbf", "iat"} {
		value, there := claims[name]
		if !there {
			continue
		}
		number, ok := value.(json.Number)
		seconds, err := number.Float64()
		if !ok || err != nil || seconds < 0 || seconds > latest {
			return fmt.Errorf("its %s is not a valid time", name)
		}
	}
	return nil
}

func reasonOf(err error) string {
	for _, known := range []struct {
		is     error
		reason string
	}{
		{gojwt.ErrTokenExpired, authn.Expired},
		{gojwt.ErrTokenNotValidYet, NotYet},
		{gojwt.ErrTokenUsedBeforeIssued, NotYet},
		{gojwt.ErrTokenInvalidIssuer, UnknownIssuer},
		{gojwt.ErrTokenInvalidAudience, WrongAudience},
	} {
		if errors.Is(err, known.is) {
			return known.reason
		}
	}
	return Malformed // a required claim is missing or malformed
}
