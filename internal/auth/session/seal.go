package session

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base32"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
)

// MaxTokenBytes is the length of the longest session token. It leaves room for the rest of a presigned URL in the
// 8 KiB that nodes and most proxies accept.
const MaxTokenBytes = 7 << 10

// The purposes of the derived keys begin with the format of their tokens, so nodes refuse a format that they lack.
const (
	formatOfClaims = "rookery session 1"
	formatOfRoles  = "rookery role 1"
)

var encoding = base64.RawURLEncoding.Strict()

// Key seals sessions. All nodes of a cluster need the same keys.
type Key struct {
	ID     string
	Secret []byte
}

// sealers are those of one Key.
type sealers struct{ ofClaims, ofRoles *sealer }

func newSealers(k Key) (*sealers, error) {
	ofClaims, errOfClaims := newSealer(k, formatOfClaims)
	ofRoles, errOfRoles := newSealer(k, formatOfRoles)
	return &sealers{ofClaims, ofRoles}, errors.Join(errOfClaims, errOfRoles)
}

// sealer has the keys that are derived from one Key for one format. Safe for concurrent use.
type sealer struct {
	id      string
	format  string
	aead    cipher.AEAD
	secrets []byte // the key of the HMAC
}

func newSealer(k Key, format string) (*sealer, error) {
	seals, sealErr := hkdf.Key(sha256.New, k.Secret, nil, format+" seal", 32)
	secrets, secretErr := hkdf.Key(sha256.New, k.Secret, nil, format+" secret", 32)
	if err := errors.Join(sealErr, secretErr); err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(seals)
	if err != nil {
		return nil, err
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	return &sealer{id: k.ID, format: format, aead: aead, secrets: secrets}, err
}

// seal returns a token with the content. Each call returns another one.
func (s *sealer) seal(content []byte) string {
	return s.id + "." + encoding.EncodeToString(s.aead.Seal(nil, nil, content, []byte(s.id)))
}

// secretOf returns the secret key of a token's session. It has 40 characters, like those of AWS.
func (s *sealer) secretOf(token string) string {
	mac := hmac.New(sha256.New, s.secrets)
	mac.Write([]byte(token))
	return encoding.EncodeToString(mac.Sum(nil)[:30])
}

// bindingOf returns the keyed hash of an access key's secret. No token begins with a line feed, so it is never a part
// of a session's secret.
func (s *sealer) bindingOf(secret string) []byte {
	mac := hmac.New(sha256.New, s.secrets)
	mac.Write([]byte("\n" + secret))
	return mac.Sum(nil)[:bindingBytes]
}

// accessKeyOf returns the access key of a token's session. It has the form of AWS's temporary ones.
func accessKeyOf(token string) string {
	sum := sha256.Sum256([]byte(token))
	return "ASIA" + base32.StdEncoding.EncodeToString(sum[:10])
}

// unseal returns a token's content, and the key that has sealed it. Errors have nothing of the token.
func unseal(keys map[string]*sealers, token string) (*sealer, []byte, error) {
	if len(token) > MaxTokenBytes {
		return nil, nil, fmt.Errorf("the session token has more than %d bytes", MaxTokenBytes)
	}
	id, text, ok := strings.CutLast(token, ".") // an id may have dots
	key := keys[id]
	if !ok || key == nil {
		return nil, nil, errors.New("the session token names none of sessions.keys")
	}
	sealed, err := encoding.DecodeString(text)
	if err != nil || encoding.EncodedLen(len(sealed)) != len(text) { // the decoder skips line breaks
		return nil, nil, errors.New("the session token is not base64url")
	}
	for _, s := range [...]*sealer{key.ofClaims, key.ofRoles} {
		if content, err := s.aead.Open(nil, nil, sealed, []byte(s.id)); err == nil {
			return s, content, nil
		}
	}
	return nil, nil, errors.New("the session token was changed, or sealed with another secret")
}
