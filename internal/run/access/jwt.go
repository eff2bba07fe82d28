package access

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"os"

	"rookery/internal/auth"
	"rookery/internal/auth/jwt"
	"rookery/internal/config"
	"rookery/internal/lib/cafile"
	"rookery/internal/lib/savedtext"
)

// maxPEMBytes is the largest accepted file of a key or of certificates.
const maxPEMBytes = 1 << 20

func issuerOf(c *config.Issuer, allowLinkLocal bool) (jwt.Issuer, error) {
	issuer := jwt.Issuer{
		Name: c.Name, Algorithms: c.Algorithms, Audience: c.Audience,
		ExpiryOptional: !c.RequireExpiry, Leeway: c.Leeway,
	}
	for _, k := range c.Keys {
		key := jwt.Key{ID: k.ID, Algorithm: k.Algorithm, Value: []byte(k.Secret), Short: c.ShortSecrets}
		if k.Path != "" {
			text, err := readPEM(k.Path)
			if err == nil {
				key.Value, err = jwt.ParsePublicKey(text)
			}
			if err != nil {
				return jwt.Issuer{}, fmt.Errorf("key file %s: %w", k.Path, err)
			}
			if err := key.Check(); err != nil {
				return jwt.Issuer{}, fmt.Errorf("key file %s: %w", k.Path, err)
			}
		}
		issuer.Keys = append(issuer.Keys, key)
	}
	if c.JWKS == nil {
		return issuer, nil
	}
	issuer.JWKS = &jwt.JWKS{
		URL: c.JWKS.URL, Refresh: c.JWKS.Refresh, Keep: c.JWKS.Keep, TokenFile: c.JWKS.TokenFile,
		AllowLinkLocal: allowLinkLocal,
	}
	if c.JWKS.CA != "" {
		var err error
		if issuer.JWKS.Roots, err = readAuthorities(c.JWKS.CA); err != nil {
			return jwt.Issuer{}, err
		}
	}
	return issuer, nil
}

// readAuthorities reads the CA certificates for a server.
func readAuthorities(path string) (*x509.CertPool, error) {
	text, err := readPEM(path)
	if err != nil {
		return nil, err
	}
	pool, err := cafile.Parse(text)
	if err != nil {
		return nil, fmt.Errorf("%s contains no certificates", path)
	}
	return pool, nil
}

func readPEM(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, maxPEMBytes+1))
	if err == nil && len(text) > maxPEMBytes {
		err = errors.New("it is larger than 1 MiB")
	}
	return savedtext.PEM(text), err
}

func conditionsOf(all []config.Condition) ([]auth.Condition, error) {
	made := make([]auth.Condition, 0, len(all))
	for i := range all {
		c, err := conditionOf(&all[i])
		if err != nil {
			return nil, err
		}
		made = append(made, c)
	}
	return made, nil
}

func conditionOf(c *config.Condition) (auth.Condition, error) {
	switch {
	case len(c.Paths) > 0:
		var patterns auth.Any
		for _, p := range c.Paths {
			pattern := &auth.PathPattern{Below: p.Below}
			for _, s := range p.Segments {
				pattern.Segments = append(pattern.Segments, auth.PathSegment(s))
			}
			patterns = append(patterns, pattern)
		}
		return patterns, nil
	case len(c.And) > 0:
		all, err := conditionsOf(c.And)
		return auth.All(all), err
	case len(c.Or) > 0:
		any, err := conditionsOf(c.Or)
		return auth.Any(any), err
	case c.Not != nil:
		inner, err := conditionOf(c.Not)
		return auth.Not{Condition: inner}, err
	}
	return auth.NewClaim(c.Claim, c.Operator, c.Values...)
}
