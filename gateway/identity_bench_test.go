package gateway_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	gojwt "github.com/golang-jwt/jwt/v5"

	"rookery/internal/auth"
	"rookery/internal/auth/jwt"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

// BenchmarkHitIdentity is a hit of 4 KiB through the core, from a public bucket and from one that
// requires a token, a role and the subject's own directory. It excludes net/http's time for the
// longer header.
func BenchmarkHitIdentity(b *testing.B) {
	secret := []byte(strings.Repeat("s", 32))
	token, err := gojwt.NewWithClaims(gojwt.SigningMethodHS256, gojwt.MapClaims{
		"sub": "a", "exp": time.Now().Add(time.Hour).Unix(), "roles": []string{"reader", "writer"}, "email": strings.Repeat("e", 200),
	}).SignedString(secret)
	if err != nil {
		b.Fatal(err)
	}
	verifier, err := jwt.New(b.Context(),
		jwt.Options{Issuers: []jwt.Issuer{{Algorithms: []string{"HS256"}, Keys: []jwt.Key{{Value: secret}}}}})
	if err != nil {
		b.Fatal(err)
	}
	role, err := auth.NewClaim([]string{"roles"}, "contains", "reader")
	if err != nil {
		b.Fatal(err)
	}
	own := &auth.PathPattern{Segments: []auth.PathSegment{{Claim: []string{"sub"}}}, Below: true}
	node := &hotNode{body: make([]byte, 4<<10), info: object.Info{
		Size: 4 << 10, ETag: `"d41d8cd98f00b204e9800998ecf8427e"`, LastModified: gatewaytest.Modified, Validated: time.Now(),
		Header: []object.Field{{Name: "Content-Type", Value: "image/png"}},
	}}
	for name, guard := range map[string]*auth.Guard{
		"anonymous": nil,
		"token":     auth.NewGuard(false, []auth.Scheme{verifier}, []auth.Rule{auth.Claims{role, own}}),
	} {
		core, err := gatewaytest.NewCore(gatewaytest.Options{
			Reader: node, Policy: serve.Policy{Routes: []serve.Route{{Bucket: "public", Guard: guard}}},
		})
		if err != nil {
			b.Fatal(err)
		}
		r := serve.Request{Method: "GET", Target: "/public/a/b/c.png", Host: "localhost", Remote: "127.0.0.1:1234", Header: http.Header{}}
		if guard != nil {
			r.Header = http.Header{"Authorization": {"Bearer " + token}}
		}
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				a := core.Serve(b.Context(), &r)
				if a.Status != http.StatusOK {
					b.Fatal(a.Status)
				}
				if err := a.Send(b.Context(), io.Discard); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
