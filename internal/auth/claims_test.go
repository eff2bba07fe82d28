package auth_test

import (
	"testing"

	"rookery/internal/auth"
	"rookery/internal/auth/authn"
	"rookery/internal/testkit"
)

func TestClaimsRefuseUnknownSchemes(t *testing.T) {
	isStaff, err := auth.NewClaim([]string{"role"}, "equals", "staff")
	testkit.Must(t, err)
	allows := func(rule auth.Claims, scheme, role string) bool {
		who := &auth.Identity{Scheme: scheme, Claims: map[string]any{"role": role}}
		return rule.Allow(t.Context(), &auth.Request{Action: auth.Read}, who) == nil
	}
	for _, scheme := range []string{"", authn.SchemeSigV4, authn.SchemeSignedURL, authn.SchemeCertificate, authn.SchemeS3} {
		if !allows(auth.Claims{isStaff}, scheme, "guest") {
			t.Errorf("the conditions for tokens refuse the scheme %q", scheme)
		}
	}
	if !allows(auth.Claims{isStaff}, authn.SchemeJWT, "staff") || allows(auth.Claims{isStaff}, authn.SchemeJWT, "guest") {
		t.Error("the conditions do not decide about a token")
	}
	if allows(auth.Claims{isStaff}, "new", "staff") || allows(nil, "new", "staff") {
		t.Error("an unknown scheme is allowed")
	}
}
