// Package readers has the kinds of credentials with which clients read. A name has one freshness for all of them.
package readers

import (
	"fmt"
	"net/http"
	"sync"

	"github.com/golang-jwt/jwt/v5"

	"rookery/internal/testkit/sigtest"
)

// Kind says which credentials a client sends.
type Kind int

// The values of Kind.
const (
	Anonymous Kind = iota
	Signing
	WithJWT
	kinds
)

// Nth returns the kinds in turn.
func Nth(n int) Kind { return Kind(n % int(kinds)) }

func (k Kind) String() string {
	return [...]string{"without credentials", "with a signature", "with a JWT"}[k]
}

const secret = "the-secret-of-the-tokens-of-all-readers"

// JWTKeys is the section auth.jwt of a bucket that accepts the token of WithJWT.
const JWTKeys = "{algorithm: HS256, secret: " + secret + ", require_expiry: false}"

// Auth returns the section auth of a bucket that all kinds may read.
func Auth(signer sigtest.Signer) string {
	return fmt.Sprintf("{enabled: true, public: true, jwt: %s, sigv4: {keys: [{access_key: %s, secret_key: %q}]}}",
		JWTKeys, signer.AccessKey, signer.Secret)
}

var token = sync.OnceValue(func() string {
	text, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{"sub": "reader"}).SignedString([]byte(secret))
	if err != nil {
		panic(err) // HMAC accepts any bytes as its key
	}
	return text
})

// Authorize adds the kind's credentials to a request that is otherwise complete.
func (k Kind) Authorize(r *http.Request, signer sigtest.Signer) {
	switch k {
	case Signing:
		signer.Sign(r)
	case WithJWT:
		r.Header.Set("Authorization", "Bearer "+token())
	}
}
