package auth

import (
	"context"

	"rookery/internal/auth/authn"
	"rookery/internal/auth/jwt"
)

// BadClaims is the reason if a client is authenticated, but its claims do not allow the
// request.
const BadClaims = "claims"

// Claims is the Rule for clients with a token or a session: its claims must meet all conditions.
// Identities of the schemes without tokens pass. A scheme that is not listed here is refused, so that a new one
// cannot open a bucket by mistake.
type Claims []Condition

// Allow refuses the request unless every condition is met. An unknown result is not enough.
func (c Claims) Allow(_ context.Context, r *Request, who *Identity) error {
	switch who.SchemeOfRights() {
	case "", authn.SchemeSigV4, authn.SchemeSignedURL, authn.SchemeCertificate, authn.SchemeS3:
		return nil
	case authn.SchemeJWT:
		if All(c).allows(r, who) {
			return nil
		}
	}
	return &Denied{Reason: BadClaims}
}

// Meets reports whether a client has claims that meet all conditions. Without conditions, no client does.
func Meets(conditions []Condition, r Request, who *Identity) bool {
	hasClaims := who.SchemeOfRights() == authn.SchemeJWT || who.Scheme == authn.SchemeCertificate
	return hasClaims && len(conditions) > 0 && All(conditions).allows(&r, who)
}

// FindClaim returns the claim at a path, and nil if there is none.
func FindClaim(claims map[string]any, path []string) any { return authn.FindClaim(claims, path) }

// Operators accepts tokens for the admin API, in addition to the admin token: those whose
// claims meet the conditions for operators. Safe for concurrent use.
type Operators struct {
	tokens *jwt.Verifier
	claims Claims
}

// NewOperators returns nil, which refuses every token, if there are no conditions: by default
// no token belongs to an operator.
func NewOperators(tokens *jwt.Verifier, claims []Condition) *Operators {
	if tokens == nil || len(claims) == 0 {
		return nil
	}
	return &Operators{tokens, claims}
}

// Admit returns the identity of a valid operator's token, and otherwise a *Denied whose reason
// is only for the log. Conditions on paths are not met here, since there is no path. A nil
// Operators refuses every token.
func (o *Operators) Admit(ctx context.Context, token string) (*Identity, error) {
	if o == nil {
		return nil, &Denied{Reason: NoCredentials}
	}
	who, err := o.tokens.Verify(ctx, token)
	if err != nil {
		return nil, authn.AsDenied(err)
	}
	if err := o.claims.Allow(ctx, &Request{Action: Read}, who); err != nil {
		return nil, err
	}
	return who, nil
}
