package sigv4

import (
	"crypto/sha256"
	"encoding"
	"hash"
	"sync"
)

// hasher computes SHA-256 and HMAC-SHA256 without allocations. A result is valid until the next call.
type hasher struct {
	digest resumableHash
	result [sha256.Size]byte
	text   []byte // room for the caller's input
}

// resumableHash is a hash whose state can be saved. Those of crypto/sha256 are.
type resumableHash interface {
	hash.Hash
	encoding.BinaryAppender
	encoding.BinaryUnmarshaler
}

// hashers serve all keys, so that they stay in the processor's cache when thousands of sessions are in use. crypto/hmac
// would need an object for each key.
var hashers = sync.Pool{New: func() any { return &hasher{digest: sha256.New().(resumableHash)} }}

// macKey is a key of HMAC (RFC 2104 §4): the states of SHA-256 after the two padded forms of the key.
type macKey struct{ inner, outer []byte }

func newMACKey(key [sha256.Size]byte) macKey {
	stateAfter := func(pad byte) []byte {
		var block [sha256.BlockSize]byte
		for i, c := range key {
			block[i], block[sha256.Size+i] = c^pad, pad
		}
		digest := sha256.New().(resumableHash)
		digest.Write(block[:])
		state, _ := digest.AppendBinary(nil) // SHA-256 never fails, and mac would refuse a missing state
		return state
	}
	return macKey{inner: stateAfter(0x36), outer: stateAfter(0x5c)}
}

func (h *hasher) sum(text []byte) []byte {
	h.digest.Reset()
	h.digest.Write(text)
	return h.digest.Sum(h.result[:0])
}

func (h *hasher) mac(key *macKey, text []byte) []byte {
	for _, state := range [...][]byte{key.inner, key.outer} {
		if err := h.digest.UnmarshalBinary(state); err != nil {
			panic(err) // the state is from newMACKey, and a signature must never be computed without it
		}
		h.digest.Write(text)
		text = h.digest.Sum(h.result[:0])
	}
	return text
}
