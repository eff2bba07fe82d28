package sigv4_test

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"strings"
	"time"

	"rookery/internal/auth"
	"rookery/internal/testkit/sigtest"
)

// signByHand is a second implementation of the signature, for requests that the SDK's signer
// cannot make. It signs with exampleSecret, for the region eu and the day of the examples.
func signByHand(r *auth.Request, signedHeaders, path, query, payload string) string {
	var header strings.Builder
	for name := range strings.SplitSeq(signedHeaders, ";") {
		value := r.Host
		if name != "host" {
			value = strings.Join(r.Header.Values(http.CanonicalHeaderKey(name)), ",")
		}
		header.WriteString(name + ":" + value + "\n")
	}
	request := sha256.Sum256([]byte(strings.Join([]string{r.Method, path, query, header.String(), signedHeaders, payload}, "\n")))
	s := sigtest.Signer{Secret: exampleSecret, Region: "eu", At: time.Date(2013, 5, 24, 0, 0, 0, 0, time.UTC)}
	return s.SignText("AWS4-HMAC-SHA256\n20130524T000000Z\n20130524/eu/s3/aws4_request\n" + hex.EncodeToString(request[:]))
}
