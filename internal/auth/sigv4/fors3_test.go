package sigv4

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"rookery/internal/auth/authn"
)

// TestReadForS3 reads signatures of temporary credentials, which a node's own keys never have.
func TestReadForS3(t *testing.T) {
	signedAt := time.Date(2026, 3, 1, 10, 0, 0, 0, time.UTC)
	keys := aws.Credentials{AccessKeyID: "ASIATEMPORARY", SecretAccessKey: "secret", SessionToken: "a session"}
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://b.s3.test/k?X-Amz-Expires=60", nil)
	if err != nil {
		t.Fatal(err)
	}
	signer := v4.NewSigner()
	url, _, err := signer.PresignHTTP(t.Context(), keys, r, "UNSIGNED-PAYLOAD", "s3", "eu-1", signedAt)
	if err != nil {
		t.Fatal(err)
	}
	r.URL.RawQuery = ""
	r.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	r.Header.Set("Range", "bytes=0-9")
	if err := signer.SignHTTP(t.Context(), keys, r, "UNSIGNED-PAYLOAD", "s3", "eu-1", signedAt); err != nil {
		t.Fatal(err)
	}
	inHeader := &authn.Request{Method: "GET", Target: "/k", Host: "b.s3.test", Header: r.Header}
	inQuery := &authn.Request{Method: "GET", Target: strings.TrimPrefix(url, "http://b.s3.test"), Host: "b.s3.test", Header: http.Header{}}
	for name, c := range map[string]struct {
		request   *authn.Request
		presigned bool
		ends      time.Duration
		signs     string
	}{"in the header": {inHeader, false, 15 * time.Minute, "range"}, "in the URL": {inQuery, true, time.Minute, "host"}} {
		got, err := ReadForS3(c.request)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if got.AccessKey != keys.AccessKeyID || got.Presigned != c.presigned ||
			!got.Ends.Equal(signedAt.Add(c.ends)) || !slices.Contains(got.Headers, c.signs) {
			t.Errorf("%s: %+v", name, got)
		}
		if _, err := readSigned(c.request); err == nil {
			t.Errorf("%s: a node's own key has a session", name)
		}
	}
	unsigned := r.Header.Clone()
	unsigned.Set("X-Amz-Meta-Added", "later")
	for reason, refused := range map[string]*authn.Request{
		authn.NoCredentials:       {Method: "GET", Target: "/k", Host: "b.s3.test", Header: http.Header{}},
		authn.TwoCredentials:      {Method: "GET", Target: inQuery.Target, Host: "b.s3.test", Header: r.Header},
		authn.BadRequestSignature: {Method: "GET", Target: "/k", Host: "b.s3.test", Header: unsigned},
	} {
		_, err := ReadForS3(refused)
		if denied, ok := errors.AsType[*authn.Denied](err); !ok || denied.Reason != reason {
			t.Errorf("%v, want %s", err, reason)
		}
	}
}
