package redis

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"

	"rookery/internal/object"
)

// sealBytes is how much longer than its record a sealed value is: the nonce before it, and the tag after it.
const sealBytes = 12 + 16

// Purposes of the HMACs of a key. They contain the number of the format, so releases with different formats never
// find each other's values.
const (
	forName = "rookery redis 1 name\x00"
	forSeal = "rookery redis 1 seal\x00"
)

// sealer converts keys to names, and records to values. A value is the record under AES-256-GCM, with its name as
// associated data. Without a secret it is the record itself. The secret decides that, never the value, so a node with a
// secret accepts no unsealed record.
type sealer struct {
	prefix string
	secret []byte
}

// name returns a key's name in Redis, which shows neither the bucket nor the object's name.
func (s sealer) name(key object.Key) string {
	return s.prefix + base64.RawURLEncoding.EncodeToString(s.mac(forName, key))
}

func (s sealer) mac(purpose string, key object.Key) []byte {
	h := hmac.New(sha256.New, s.secret)
	h.Write(key.AppendCanonical([]byte(purpose)))
	return h.Sum(nil)
}

// aead returns the cipher of one key. Each has its own, because random nonces are safe for only 2³² values under one
// AES key (NIST SP 800-38D §8.3).
func (s sealer) aead(key object.Key) (cipher.AEAD, error) {
	block, err := aes.NewCipher(s.mac(forSeal, key))
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// seal returns the value for a record, which it does not change.
func (s sealer) seal(key object.Key, record []byte) ([]byte, error) {
	if len(s.secret) == 0 {
		return record, nil
	}
	aead, err := s.aead(key)
	if err != nil {
		return nil, err
	}
	return aead.Seal(nil, nil, record, []byte(s.name(key))), nil
}

// open returns the record in a value, which it overwrites. It fails for a value that was changed, cut off, or written
// for another key.
func (s sealer) open(key object.Key, value []byte) ([]byte, error) {
	if len(s.secret) == 0 {
		return value, nil
	}
	aead, err := s.aead(key)
	if err != nil {
		return nil, err
	}
	return aead.Open(value[:0], nil, value, []byte(s.name(key)))
}
