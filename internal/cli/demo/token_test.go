package demo

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rookery/internal/cli/s3demo"
	"rookery/internal/testkit"
)

// The signature of the demo's token changes each second.
func TestAForgedTokenIsNeverValid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		secret := func(*jwt.Token) (any, error) { return []byte(tokenSecret), nil }
		for range 10_000 {
			token, err := tokenOf(s3demo.Subject)
			testkit.Must(t, err)
			if _, err := jwt.Parse(forged(token), secret); !errors.Is(err, jwt.ErrTokenSignatureInvalid) {
				t.Fatalf("the forgery of %s: got %v, want an invalid signature", token, err)
			}
			time.Sleep(time.Second)
		}
	})
}
