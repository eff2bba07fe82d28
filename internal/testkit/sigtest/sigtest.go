// Package sigtest signs requests, URLs and upload forms with SigV4, as clients of S3 do. The AWS SDK
// signs requests and URLs, so that tests check the product against another implementation. The
// package imports no package of the product.
package sigtest

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

const (
	// Algorithm is the name of SigV4 in headers, queries and forms.
	Algorithm = "AWS4-HMAC-SHA256"
	// UnsignedPayload stands in for the hash of a body that the signature does not cover.
	UnsignedPayload = "UNSIGNED-PAYLOAD"
)

// Signer signs for the service s3. It is safe for concurrent use. Its methods need no test and
// return no error, because signing with static keys cannot fail.
type Signer struct {
	AccessKey, Secret string
	// Token is the token of a session; empty for a permanent key.
	Token string
	// Region is the region of the signature's scope. Empty means us-east-1.
	Region string
	// NoRegion leaves the region of the scope empty, as minio-js does for STS.
	NoRegion bool
	// At is the time of signing. Zero means the time of each call.
	At time.Time
	// Payload is the hash of the body: see Hash. Empty means UnsignedPayload.
	Payload string
	// KeepHeaders makes Presign sign X-Amz-* headers as headers. By default it copies them to the query.
	KeepHeaders bool
}

// Hash returns the Payload that covers a body.
func Hash(body string) string {
	sum := sha256.Sum256([]byte(body))
	return hex.EncodeToString(sum[:])
}

// Sign sets the request's X-Amz-Content-Sha256, X-Amz-Date and Authorization. The signature covers
// the headers that the request has so far. The SDK also sorts and escapes the request's query.
func (s Signer) Sign(r *http.Request) {
	r.Header.Set("X-Amz-Content-Sha256", s.payload())
	check(s.sdk().SignHTTP(r.Context(), s.keys(), r, s.payload(), "s3", s.region(), s.now()))
}

// Presign replaces the request's URL with one that is signed and valid for the given time. The
// signature covers the headers that the request has so far, and they stay as they are.
func (s Signer) Presign(r *http.Request, validity time.Duration) {
	expiring := r.Clone(r.Context())
	expiring.URL.RawQuery += "&X-Amz-Expires=" + strconv.Itoa(int(validity/time.Second))
	signed, _, err := s.sdk().PresignHTTP(r.Context(), s.keys(), expiring, s.payload(), "s3", s.region(), s.now())
	check(err)
	r.URL, err = url.Parse(signed)
	check(err)
}

// PresignURL presigns an absolute URL for a request without headers. It panics if the URL is
// malformed.
func (s Signer) PresignURL(method, address string, validity time.Duration) *url.URL {
	u, err := url.Parse(address)
	check(err)
	r := &http.Request{Method: method, URL: u, Host: u.Host, Header: http.Header{}}
	s.Presign(r, validity)
	return r.URL
}

// Date returns X-Amz-Date for a form. Date, Credential and SignText must agree on the day, so set At
// before calling them.
func (s Signer) Date() string { return s.now().UTC().Format("20060102T150405Z") }

// Credential returns X-Amz-Credential for a form: the access key and the scope.
func (s Signer) Credential() string { return s.AccessKey + "/" + strings.Join(s.scope(), "/") }

// SignText returns the signature of a text in hex. The text is a form's policy in base64, or a
// "string to sign" that the test has built by hand.
func (s Signer) SignText(text string) string {
	key := []byte("AWS4" + s.Secret)
	for _, part := range append(s.scope(), text) {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(part))
		key = mac.Sum(nil)
	}
	return hex.EncodeToString(key)
}

func (s Signer) scope() []string { return []string{s.Date()[:8], s.region(), "s3", "aws4_request"} }

func (s Signer) region() string {
	if s.NoRegion {
		return ""
	}
	return cmp.Or(s.Region, "us-east-1")
}

func (s Signer) payload() string { return cmp.Or(s.Payload, UnsignedPayload) }

func (s Signer) now() time.Time {
	if s.At.IsZero() {
		return time.Now()
	}
	return s.At
}

func (s Signer) keys() aws.Credentials {
	return aws.Credentials{AccessKeyID: s.AccessKey, SecretAccessKey: s.Secret, SessionToken: s.Token}
}

// sdk returns a signer with the rule of S3, which does not escape a path a second time.
func (s Signer) sdk() *v4.Signer {
	return v4.NewSigner(func(o *v4.SignerOptions) {
		o.DisableURIPathEscaping, o.DisableHeaderHoisting = true, s.KeepHeaders
	})
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
