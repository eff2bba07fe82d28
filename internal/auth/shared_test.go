package auth_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	gojwt "github.com/golang-jwt/jwt/v5"

	"rookery/internal/auth"
	"rookery/internal/auth/jwt"
)

// TestTokensOutsideAuthorization checks that a token counts as sent in the Authorization header only if it
// was there. Another header of that name does not make an answer public.
func TestTokensOutsideAuthorization(t *testing.T) {
	secret := []byte(strings.Repeat("s", 32))
	token, err := gojwt.NewWithClaims(gojwt.SigningMethodHS256,
		gojwt.MapClaims{"sub": "ann", "exp": time.Now().Add(time.Hour).Unix()}).SignedString(secret)
	if err != nil {
		t.Fatal(err)
	}
	tokens, err := jwt.New(t.Context(), jwt.Options{
		Issuers: []jwt.Issuer{{Algorithms: []string{"HS256"}, Keys: []jwt.Key{{Value: secret}}}},
		Sources: []jwt.Source{
			{Type: jwt.Bearer}, {Type: jwt.InHeader, Name: "authorization", Prefix: "Token "}, {Type: jwt.InCookie, Name: "t"},
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	guard := auth.NewGuard(false, []auth.Scheme{tokens}, nil)
	for _, c := range []struct {
		authorization, cookie string
		want                  bool
	}{
		{"Bearer " + token, "", true},
		{"Token " + token, "", true},
		{"", "t=" + token, false},
		{"Basic YTpi", "t=" + token, false},
	} {
		r := &auth.Request{
			Method: "GET", Target: "/b/o", Bucket: "b", Name: "o",
			Header: http.Header{"Authorization": {c.authorization}, "Cookie": {c.cookie}},
		}
		who, err := guard.Authorize(t.Context(), r)
		if err != nil {
			t.Fatal(err)
		}
		if got := guard.OnAuthorizationAlone(r, who); got != c.want {
			t.Errorf("Authorization %.6q, Cookie %.2q: %t, want %t", c.authorization, c.cookie, got, c.want)
		}
	}
}
