package authtest

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
)

// Noise returns text of about that length that hardly compresses. The same length gives the same text.
func Noise(length int) string {
	bytes := make([]byte, length*3/4)
	_, _ = rand.NewChaCha8([32]byte{byte(length), byte(length >> 8)}).Read(bytes) // never fails
	return base64.RawURLEncoding.EncodeToString(bytes)
}

// Groups returns the first n of a fixed sequence of random UUIDs, as Entra ID names groups.
func Groups(n int) []string {
	random, all := rand.NewChaCha8([32]byte{}), make([]string, n)
	for i := range all {
		var b [16]byte
		_, _ = random.Read(b[:]) // never fails
		all[i] = fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
	}
	return all
}
