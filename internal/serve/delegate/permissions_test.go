package delegate_test

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"

	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

// TestRefusalsOfS3AreNoPermission has a store that looks at ranges and conditions before it looks at rights.
func TestRefusalsOfS3AreNoPermission(t *testing.T) {
	for _, c := range []struct {
		header http.Header // is signed
		status int
	}{
		{http.Header{"Range": {"bytes=5-2"}}, 416},
		{http.Header{"If-Match": {`"1"`}}, 412},
		{http.Header{"If-Unmodified-Since": {"soon"}}, 412},
		{nil, 416}, // for the node's own range
	} {
		for _, asError := range []bool{false, true} {
			f, _ := gatewaytest.StartDelegated(t, nil, func(b *serve.Route) {
				b.S3Access.Permit = func(context.Context, *object.Write) (*object.Permission, error) {
					if asError {
						return nil, &object.OriginError{Status: c.status}
					}
					return &object.Permission{Status: c.status}, nil
				}
			})
			f.HoldInAcme("k")
			for range 2 { // the second might be remembered
				if got := sendToS3(f, "/acme/k", c.header); got.Status != c.status {
					t.Errorf("%v: %d with %d bytes, want %d", c.header, got.Status, len(got.Body), c.status)
				}
			}
		}
	}
}

// An empty object has no first byte to ask for.
func TestEmptyObjectsArePermitted(t *testing.T) {
	var ranges []string
	f, _ := gatewaytest.StartDelegated(t, nil, func(b *serve.Route) {
		b.S3Access.Permit = func(_ context.Context, w *object.Write) (*object.Permission, error) {
			if ranges = append(ranges, gatewaytest.HeaderOf(w).Get("Range")); gatewaytest.HeaderOf(w).Get("Range") != "" {
				return nil, &object.OriginError{Status: http.StatusRequestedRangeNotSatisfiable}
			}
			return &object.Permission{Status: http.StatusOK, ETag: `"1"`}, nil
		}
	})
	f.Node.Hold(object.Key{Bucket: "acme", Name: "k"}, "1", 0)
	f.Node.Fail = func(req *object.ReadRequest) error {
		if req.OnlyStored() {
			return object.ErrNotHeld
		}
		return nil
	}
	if got := sendToS3(f, "/acme/k", nil); got.Status != 200 || !slices.Equal(ranges, []string{""}) {
		t.Errorf("%d %s; S3 was asked for %q", got.Status, got.Body, ranges)
	}
}

// TestS3GetsWhatTheClientSigned sends fields of the connection with a made-up signature, and characters that stores
// read in different ways.
func TestS3GetsWhatTheClientSigned(t *testing.T) {
	const fields = "Connection: close\r\nContent-Length: 0\r\nExpect: 100-continue\r\nVia: 1.1 own\r\n"
	for signed, want := range map[string]string{
		"connection;content-length;expect;host;via": "close|0|100-continue|1.1 own",
		"host": "|||1.1 own, 1.1 rookery-",
	} {
		for _, method := range []string{"GET", "DELETE"} {
			f, j := gatewaytest.StartDelegated(t, nil, nil)
			f.Raw(method + " /acme/a+b?versionId=c;d HTTP/1.1\r\nHost: s3.test\r\n" +
				"X-Amz-Date: 20260101T000000Z\r\nX-Amz-Content-Sha256: UNSIGNED-PAYLOAD\r\n" + fields +
				"Authorization: AWS4-HMAC-SHA256 Credential=k/20260101/eu-1/s3/aws4_request, SignedHeaders=" +
				signed + ";x-amz-content-sha256;x-amz-date, Signature=0\r\n\r\n")
			asked := j.TakeRequests()
			if len(asked) != 1 {
				t.Fatalf("%s, %s: S3 got %d requests", method, signed, len(asked))
			}
			var got []string
			for _, name := range []string{"Connection", "Content-Length", "Expect", "Via"} {
				got = append(got, strings.Join(gatewaytest.HeaderOf(asked[0])[name], "&"))
			}
			if text := strings.Join(got, "|"); text != want && !(signed == "host" && strings.HasPrefix(text, want)) {
				t.Errorf("%s, %s: S3 got %q", method, signed, text)
			}
			if target := asked[0].Signed.Path + "?" + asked[0].Query; target != "/acme/a%2Bb?versionId=c%3Bd" {
				t.Errorf("%s: S3 got %s", method, target)
			}
		}
	}
}
