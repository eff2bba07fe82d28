package sigv4

import (
	"crypto/sha256"
	"sync"

	"rookery/internal/auth/authn"
)

// sharedSigners serve all sessions. Thousands of sessions may be in use, so a signer of a session's own would rarely
// be in the processor's cache. Loading it costs more than the two blocks of SHA-256 that it saves.
var sharedSigners = sync.Pool{New: func() any { return &signer{mac: new(sharedMAC)} }}

// verifyShared is verify with one of sharedSigners.
func (k *signingKey) verifyShared(r *authn.Request, q *signedRequest) (matches bool, err error) {
	s := sharedSigners.Get().(*signer)
	defer sharedSigners.Put(s)
	s.mac.(*sharedMAC).key = k.key
	return s.verifyAnyForm(r, q)
}

// sharedMAC is HMAC-SHA256 (RFC 2104) whose key may change before each Reset. crypto/hmac allocates for each key.
type sharedMAC struct {
	key   [sha256.Size]byte
	inner []byte // the padded key and the message
}

func (m *sharedMAC) Reset() { m.inner = m.appendKey(m.inner[:0], 0x36) }

func (m *sharedMAC) Write(p []byte) (int, error) {
	m.inner = append(m.inner, p...)
	return len(p), nil
}

func (m *sharedMAC) Sum(b []byte) []byte {
	var outer [sha256.BlockSize + sha256.Size]byte
	sum := sha256.Sum256(m.inner)
	sum = sha256.Sum256(append(m.appendKey(outer[:0], 0x5c), sum[:]...))
	return append(b, sum[:]...)
}

func (*sharedMAC) Size() int      { return sha256.Size }
func (*sharedMAC) BlockSize() int { return sha256.BlockSize }

// appendKey appends one block: the key and zeros, each byte combined with pad.
func (m *sharedMAC) appendKey(b []byte, pad byte) []byte {
	var block [sha256.BlockSize]byte
	for i, c := range &m.key {
		block[i], block[sha256.Size+i] = c^pad, pad
	}
	return append(b, block[:]...)
}
