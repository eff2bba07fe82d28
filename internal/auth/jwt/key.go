package jwt

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
)

// Key is a configured key of an issuer.
type Key struct {
	ID        string // the "kid" of its tokens; "" for tokens whose kid no other key has
	Algorithm string // its algorithm; "" for every algorithm of the issuer that it fits
	// Value is a secret as []byte, or a public key as ParsePublicKey returns it.
	Value any
	// Short accepts a secret that is shorter than its algorithm wants, and can be guessed from a token.
	Short bool
}

// Check returns an error if the key does not fit its algorithm.
func (k *Key) Check() error {
	_, err := newKey(*k, []string{k.Algorithm})
	return err
}

// ParsePublicKey reads a PEM file with one block: a public key (SubjectPublicKeyInfo, or PKCS
// #1 for RSA) or a certificate, whose dates are ignored. It refuses private keys, which a node
// does not need.
func ParsePublicKey(text []byte) (any, error) {
	block, rest := pem.Decode(text)
	if block == nil {
		return nil, errors.New("it is not a PEM file")
	}
	if len(bytes.TrimSpace(rest)) > 0 {
		return nil, errors.New("it has more than one PEM block")
	}
	switch block.Type {
	case "PUBLIC KEY":
		return x509.ParsePKIXPublicKey(block.Bytes)
	case "RSA PUBLIC KEY":
		return x509.ParsePKCS1PublicKey(block.Bytes)
	case "CERTIFICATE":
		certificate, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		return certificate.PublicKey, nil
	}
	return nil, fmt.Errorf("it contains a %s, not a PUBLIC KEY", block.Type)
}

// key is a Key prepared for verification. Its algorithms are fixed here, so a token cannot
// choose how a key is used.
type key struct {
	id         string
	value      any
	algorithms []*algorithm
	// gone is set when the issuer no longer publishes the key. Tokens that it signed are then
	// invalid, even cached ones.
	gone atomic.Bool
}

// isShortSecret reports whether the key is a secret that is accepted although it is short.
func (k *Key) isShortSecret(algorithm string) bool {
	secret, isSecret := k.Value.([]byte)
	return k.Short && isSecret && len(secret) > 0 && strings.HasPrefix(algorithm, "HS")
}

// newKey prepares a key for an issuer that uses the named algorithms.
func newKey(k Key, names []string) (*key, error) {
	made := &key{id: k.ID, value: k.Value}
	reason := errors.New("the issuer does not use its algorithm " + k.Algorithm)
	for _, name := range names {
		if k.Algorithm != "" && k.Algorithm != name {
			continue
		}
		if err := algorithms[name].fits(k.Value); err != nil && !k.isShortSecret(name) {
			reason = fmt.Errorf("not a key for %s: %w", name, err)
			continue
		}
		made.algorithms = append(made.algorithms, algorithms[name])
	}
	if len(made.algorithms) == 0 {
		return nil, reason
	}
	return made, nil
}

func (k *key) algorithm(name string) *algorithm {
	for _, a := range k.algorithms {
		if a.name == name {
			return a
		}
	}
	return nil
}

// ambiguous reports whether a token's kid and algorithm could match both keys.
func (k *key) ambiguous(other *key) bool {
	return k.id != "" && k.id == other.id &&
		slices.ContainsFunc(k.algorithms, func(a *algorithm) bool { return slices.Contains(other.algorithms, a) })
}

// same reports whether two keys are equal.
func (k *key) same(other *key) bool {
	if k.id != other.id || !slices.Equal(k.algorithms, other.algorithms) {
		return false
	}
	if secret, ok := k.value.([]byte); ok {
		others, ok := other.value.([]byte)
		return ok && bytes.Equal(secret, others)
	}
	public, ok := k.value.(interface{ Equal(crypto.PublicKey) bool })
	return ok && public.Equal(other.value)
}

// candidates returns the keys that may have signed a token: the keys with its kid or, if there
// are none, those without an id. For a token without a kid it returns all keys of the token's
// algorithm.
func candidates(keys []*key, t *jws) []*key {
	var named, unnamed []*key
	for _, k := range keys {
		switch {
		case k.gone.Load() || k.algorithm(t.algorithm) == nil:
		case t.kid == "" || k.id == t.kid:
			named = append(named, k)
		case k.id == "":
			unnamed = append(unnamed, k)
		}
	}
	if len(named) > 0 {
		return named
	}
	return unnamed
}
