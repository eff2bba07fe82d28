package sigv4

import (
	"math/rand/v2"
	"testing"
)

func TestSharedMACIsHMAC(t *testing.T) {
	random, mac := rand.NewChaCha8([32]byte{1}), new(sharedMAC)
	for length := range 300 {
		text := make([]byte, length)
		_, _ = random.Read(text)
		_, _ = random.Read(mac.key[:])
		mac.Reset()
		_, _ = mac.Write(text[:length/2])
		_, _ = mac.Write(text[length/2:])
		if got, want := [32]byte(mac.Sum(nil)), hmacSHA256(mac.key[:], string(text)); got != want {
			t.Fatalf("%d bytes: %x, want %x", length, got, want)
		}
	}
}
