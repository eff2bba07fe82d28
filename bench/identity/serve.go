package identity

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"errors"
	"strconv"
	"time"

	gojwt "github.com/golang-jwt/jwt/v5"

	"rookery/gateway"
	"rookery/internal/auth"
	"rookery/internal/auth/jwt"
	"rookery/internal/object"
	"rookery/node"
)

// The two buckets have the same objects.
const (
	open    = "open"
	guarded = "guarded"
)

// guard returns a guard that requires an RS256 token with a role, whose subject is the first segment of the
// object's name. It also returns a token for each subject.
func guard(ctx context.Context, o options) (*auth.Guard, []string, error) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return nil, nil, err
	}
	verifier, err := jwt.New(ctx, jwt.Options{Issuers: []jwt.Issuer{{
		Name: "https://issuer.test", Algorithms: []string{"RS256"}, Audience: []string{"shop"},
		Keys: []jwt.Key{{ID: "k", Value: &key.PublicKey}},
	}}})
	if err != nil {
		return nil, nil, err
	}
	role, err := auth.NewClaim([]string{"realm_access", "roles"}, "contains", "reader")
	if err != nil {
		return nil, nil, err
	}
	rule := auth.Claims{role, &auth.PathPattern{Segments: []auth.PathSegment{{Claim: []string{"sub"}}}, Below: true}}
	tokens := make([]string, o.subjects)
	for i := range tokens {
		token := gojwt.NewWithClaims(gojwt.SigningMethodRS256, gojwt.MapClaims{
			"iss": "https://issuer.test", "aud": "shop", "sub": strconv.Itoa(i),
			"exp":          time.Now().Add(24 * time.Hour).Unix(),
			"realm_access": map[string]any{"roles": []string{"reader", "writer"}}, "email": "someone@example.test",
		})
		token.Header["kid"] = "k"
		if tokens[i], err = token.SignedString(key); err != nil {
			return nil, nil, err
		}
	}
	return auth.NewGuard(false, []auth.Scheme{verifier}, []auth.Rule{rule}), tokens, nil
}

// serve runs a single node with a lease until the context ends. It prints the tokens.
func serve(ctx context.Context, o options) (err error) {
	of := node.Bucket{
		Origin:    &origin{Bytes: o.bytes},
		Freshness: object.Freshness{Default: 24 * time.Hour, NotFound: 24 * time.Hour},
	}
	n, err := openNode(o.serve, map[string]node.Bucket{open: of, guarded: of})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.Close()) }()
	g, tokens, err := guard(ctx, o)
	if err != nil {
		return err
	}
	routes := []gateway.Route{{Bucket: open}, {Bucket: guarded, Guard: g}}
	core, err := gateway.New(gateway.Options{Reader: n.Node, Policy: gateway.Policy{Routes: routes}})
	if err != nil {
		return err
	}
	return serveGateway(ctx, core, tokens...)
}
