package jwt

import (
	"slices"

	gojwt "github.com/golang-jwt/jwt/v5"
)

// AcceptsIssuerOf reports whether the verifier accepts the issuer and the audience in the claims of a token that was
// verified earlier, possibly under another configuration. It checks neither a signature nor a time.
func (j *Verifier) AcceptsIssuerOf(claims map[string]any) bool {
	issuer := j.issuerOf(claims)
	if issuer == nil {
		return false
	}
	audience, _ := gojwt.MapClaims(claims).GetAudience() // a malformed one is empty
	isWanted := func(name string) bool { return slices.Contains(issuer.Audience, name) }
	return len(issuer.Audience) == 0 || slices.ContainsFunc(audience, isWanted)
}

// issuerOf returns the issuer that must have signed a token with these claims; nil if there is none.
func (j *Verifier) issuerOf(claims map[string]any) *issuer {
	if name, ok := claims["iss"].(string); ok && j.any == nil {
		return j.issuers[name]
	}
	return j.any
}
