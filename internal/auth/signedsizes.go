package auth

import (
	"context"
	"crypto/subtle"
	"errors"
	"slices"
	"strings"

	"rookery/internal/auth/authn"
	"rookery/internal/s3api"
)

// paramSize has a key's id, a dot, and the signature of the parameters of an image.
const paramSize = "rk-size"

// Sizes describes the parameters of a bucket's images to its Guard.
//
// A signature in paramSize is no credential. It never expires, and only allows its parameters to a client that may
// read the object anyway.
type Sizes struct {
	IsParameter func(name string) bool
	Keys        []SignedURLKey // that verify such signatures; none refuses all
}

// WithSizes returns a guard that knows the parameters of images. g must not be nil.
func (g *Guard) WithSizes(s Sizes) *Guard {
	with := *g
	with.sizes = &s
	return &with
}

// parameters returns the parameters of an image in a query, and the values of paramSize.
func (s *Sizes) parameters(query string) (own []authn.Parameter, signatures []string, err error) {
	all, err := authn.ParseParameters(query)
	for _, p := range all {
		if p.Name == paramSize {
			signatures = append(signatures, p.Value)
		} else if s.IsParameter(p.Name) {
			own = append(own, p)
		}
	}
	return own, signatures, err
}

func macOfSize(secret []byte, bucket, name string, parameters []authn.Parameter) string {
	return macOf("rookery-signed-size-1", secret, bucket, name, parameters)
}

// Sign returns a query with the signature of its parameters, made with the first key.
func (s *Sizes) Sign(bucket, name, query string) (string, error) {
	own, signatures, err := s.parameters(query)
	switch {
	case err != nil:
		return "", err
	case len(signatures) > 0:
		return "", errors.New("the URL is already signed")
	case len(own) == 0:
		return "", errors.New("the URL has no parameters of an image, such as w=800")
	}
	key := &s.Keys[0]
	return query + "&" + paramSize + "=" + s3api.Escape(key.ID) + "." + macOfSize(key.Secret, bucket, name, own), nil
}

// HasSignedSize reports whether a request has a valid signature for its parameters of an image. g may be nil.
func (g *Guard) HasSignedSize(r *Request) bool {
	if g == nil || g.sizes == nil || len(g.sizes.Keys) == 0 {
		return false
	}
	_, _, query := authn.SplitTarget(r.Target)
	own, signatures, err := g.sizes.parameters(query)
	if err != nil || len(signatures) != 1 {
		return false
	}
	return slices.ContainsFunc(g.sizes.Keys, func(key SignedURLKey) bool {
		mac, isOfKey := strings.CutPrefix(signatures[0], key.ID+".")
		return isOfKey &&
			subtle.ConstantTimeCompare([]byte(mac), []byte(macOfSize(key.Secret, r.Bucket, r.Name, own))) == 1
	})
}

// SignsOnlyASize reports whether the client's signed or presigned URL does no more than allow the parameters of an
// image: the guard would let any client read the object, from any address. g may be nil.
func (g *Guard) SignsOnlyASize(r *Request, who *Identity) bool {
	if g == nil || g.sizes == nil || !g.open || who == nil || !who.ApprovesQuery() || r.Action != Read ||
		!IsLink(r.Target, who) || !g.OnAuthorizationAlone(r, anonymous) {
		return false
	}
	_, _, query := authn.SplitTarget(r.Target)
	own, _, err := g.sizes.parameters(query)
	// The rules are all Claims, which never wait.
	refuses := func(rule Rule) bool { return rule.Allow(context.Background(), r, anonymous) != nil }
	return err == nil && len(own) > 0 && !authn.HasParameter(query, paramIP) && !slices.ContainsFunc(g.rules, refuses)
}
