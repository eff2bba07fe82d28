package sigv4

import (
	"crypto/sha256"
	"math/rand/v2"
	"testing"
)

func TestHasherAgreesWithTheLibrary(t *testing.T) {
	random, h := rand.NewChaCha8([32]byte{1}), hashers.Get().(*hasher)
	for length := range 300 {
		var key [sha256.Size]byte
		text := make([]byte, length)
		_, _ = random.Read(text)
		_, _ = random.Read(key[:])
		prepared := newMACKey(key)
		if got, want := [sha256.Size]byte(h.mac(&prepared, text)), hmacSHA256(key[:], string(text)); got != want {
			t.Fatalf("the HMAC of %d bytes is %x, want %x", length, got, want)
		}
		if got, want := [sha256.Size]byte(h.sum(text)), sha256.Sum256(text); got != want {
			t.Fatalf("the hash of %d bytes is %x, want %x", length, got, want)
		}
	}
}
