package demo

import (
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// tokenSecret need not be secret: the demo listens only on loopback, and prints its token.
const tokenSecret = "the demo's own secret, for HS256 tokens"

// tokenLife is longer than any demo runs.
const tokenLife = 30 * 24 * time.Hour

// tokenOf returns a token for a subject.
func tokenOf(subject string) (string, error) {
	claims := jwt.MapClaims{"sub": subject, "exp": time.Now().Add(tokenLife).Unix()}
	return jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(tokenSecret))
}

// forged returns a token with the same claims and a wrong signature.
func forged(token string) string {
	signed, signature, _ := strings.CutLast(token, ".")
	return signed + "." + strings.Repeat("A", len(signature))
}
