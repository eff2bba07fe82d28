package gateway_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"rookery/internal/auth"
	"rookery/internal/auth/limit"
	"rookery/internal/config"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit"
	"rookery/internal/testkit/gatewaytest"
)

// Buckets whose names differ only in case are separate, each with its own limits.
func TestBucketsWhoseNamesDifferInCase(t *testing.T) {
	text := "cache: {ttl: 1h}\n" + `buckets: [{name: Images, max_concurrent_requests: 5, s3: {bucket: a}, auth: {enabled: false}}, ` +
		`{name: images, s3: {bucket: b}, auth: {enabled: false}}]`
	if _, _, err := config.Parse("test", []byte(text), func(string) (string, bool) { return "", false }); err != nil {
		t.Fatalf("the configuration is refused: %v", err)
	}
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
		o.Policy = serve.Policy{MaxRequests: 3, Routes: []serve.Route{{Bucket: "Images", MaxRequests: 5}, {Bucket: "images"}}}
	})
	f.Node.Hold(object.Key{Bucket: "Images", Name: "o"}, "v", 10)
	f.Node.Hold(object.Key{Bucket: "images", Name: "o"}, "v", 10)
	for _, bucket := range []string{"Images", "Images", "Images", "Images", "images"} {
		got, _, _ := strings.Cut(f.Raw("GET /"+bucket+"/o HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n"), "\r\n")
		if got != "HTTP/1.1 200 OK" {
			t.Errorf("%s: %q", bucket, got)
		}
	}
}

// After a truncated answer no other answer follows on the connection.
func TestNoAnswerFollowsATruncatedOne(t *testing.T) {
	t.Parallel()
	f := startWithTimeouts(t, stallOnly)
	const size, requests = 16000, 3000
	o := f.Node.Hold(gatewaytest.Key("o"), "v", size)
	conn, err := net.Dial("tcp", f.Server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(testkit.Patience))
	for err == nil { // the client reads nothing until the server has closed the connection
		_, err = io.WriteString(conn, strings.Repeat("GET /public/o HTTP/1.1\r\nHost: h\r\n\r\n", requests))
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatal("the connection is still open")
	}
	from := bufio.NewReader(conn)
	for n := range requests {
		res, err := http.ReadResponse(from, nil)
		if err != nil {
			t.Logf("answer %d: %v", n, err)
			// A cut within the headers makes them malformed, so only the end of the connection is checked.
			if _, end := from.Peek(1); n > 0 && !errors.Is(end, io.EOF) && !errors.Is(end, syscall.ECONNRESET) {
				t.Errorf("answer %d: %v", n, err)
			}
			return
		}
		body, err := io.ReadAll(res.Body)
		if err != nil {
			t.Logf("answer %d: %d bytes, %v", n, len(body), err)
			return // truncated, and recognisable as such
		}
		if err := o.Pattern.Check(body, 0); err != nil || len(body) != size {
			t.Fatalf("answer %d looks complete but is truncated: %v", n, err)
		}
	}
	t.Error("the client was never aborted")
}

// S3's messages about the node's own credentials are not passed to clients.
func TestNodesIdentityAtS3IsHidden(t *testing.T) {
	f := gatewaytest.Start(t, nil)
	f.Node.Fail = func(*object.ReadRequest) error {
		return &object.OriginError{
			Status: 403, Code: "AccessDenied",
			Message: `User: arn:aws:sts::123456789012:assumed-role/rookery-prod/i-0abc is not authorized to perform: s3:ListBucket ` +
				`on resource: "arn:aws:s3:::acme-of-the-origin" because no identity-based policy allows the s3:ListBucket action`,
		}
	}
	if got := f.Do("GET", "/public/absent"); got.Status != 403 || strings.Contains(string(got.Body), "arn:") {
		t.Errorf("%d %s", got.Status, got.Body)
	}
}

// Holders of signed URLs are limited separately.
func TestSignedURLsAreLimitedSeparately(t *testing.T) {
	key1 := auth.SignedURLKey{ID: "k1", Secret: []byte(strings.Repeat("s", 32))}
	urls, err := auth.NewSignedURLs([]auth.SignedURLKey{key1}, time.Hour, func() time.Time { return gatewaytest.Clock })
	if err != nil {
		t.Fatal(err)
	}
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
		o.Policy.Routes[0].Guard = auth.NewGuard(false, []auth.Scheme{urls}, nil)
		o.Policy.TrustedProxies = auth.NewNetworks([]netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")})
		o.Policy.Rates.PerSubject = limit.Rate{Requests: 2}
	})
	for n := range 4 {
		name := fmt.Sprintf("o%d", n)
		f.Node.Hold(gatewaytest.Key(name), "v", 10)
		query, err := key1.Sign(&auth.URLToSign{Bucket: "public", Name: name, Expires: gatewaytest.Clock.Add(time.Minute)})
		if err != nil {
			t.Fatal(err)
		}
		if got := f.Do("GET", "/public/"+name+"?"+query, "X-Forwarded-For", fmt.Sprintf("198.51.100.%d", n)); got.Status != 200 {
			t.Errorf("visitor %d: %d %s", n, got.Status, got.Body)
		}
	}
}
