package s3client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rookery/internal/object"
)

// everywhere is an S3 for every host name, over HTTP and HTTPS. It records the requests.
type everywhere struct {
	mu    sync.Mutex
	heard []string
	plain *httptest.Server
	tls   *httptest.Server
	home  string // the region of all buckets; "" accepts every region
	// session answers requests for a session; nil creates one.
	session func(http.ResponseWriter)
}

func newEverywhere(t *testing.T) *everywhere {
	e := &everywhere{}
	e.plain, e.tls = httptest.NewServer(e), httptest.NewTLSServer(e)
	t.Cleanup(e.plain.Close)
	t.Cleanup(e.tls.Close)
	return e
}

// ServeHTTP answers every request for an object, and creates sessions.
func (e *everywhere) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	if q.URL.Query().Has("session") && e.session != nil {
		e.session(w)
		return
	}
	if q.URL.Query().Has("session") {
		fmt.Fprint(w, `<CreateSessionResult><Credentials><AccessKeyId>AKID</AccessKeyId><SecretAccessKey>SECRET</SecretAccessKey>`+
			`<SessionToken>SESSION</SessionToken><Expiration>2099-01-01T00:00:00Z</Expiration></Credentials></CreateSessionResult>`)
		return
	}
	w.Header().Set("Content-Length", "0")
	e.mu.Lock()
	defer e.mu.Unlock()
	e.heard = append(e.heard, q.Method+" "+q.Host+q.RequestURI+" "+constant(q.Header))
	if !strings.Contains(q.Host, e.home) {
		w.Header().Set("X-Amz-Bucket-Region", e.home)
		w.WriteHeader(http.StatusMovedPermanently)
	}
}

// constant returns the parts of a request that are the same in every request, and the scope of its
// signature.
func constant(h http.Header) string {
	h = maps.Clone(h)
	signature, _, _ := strings.Cut(h.Get("Authorization"), ", SignedHeaders")
	h.Set("Authorization", signature)
	for _, name := range []string{"Accept-Encoding", "Amz-Sdk-Invocation-Id", "X-Amz-Date", "User-Agent", "X-Amz-Region-Set"} {
		h.Del(name)
	}
	return fmt.Sprint(h)
}

func (e *everywhere) take() []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	heard := e.heard
	e.heard = nil
	return heard
}

func (e *everywhere) connect(t *testing.T, change func(*Options)) *Client {
	c := connect(t, "", func(o *Options) {
		o.Bucket, o.PathStyle = "bucket", false
		change(o)
		o.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			to := e.tls
			if strings.HasSuffix(address, ":80") {
				to = e.plain
			}
			return (&net.Dialer{}).DialContext(ctx, network, to.Listener.Addr().String())
		}
	})
	c.http.TLSClientConfig = &tls.Config{InsecureSkipVerify: true}
	return c
}

// TestDirectRequestsMatchTheSDK compares both ways of sending requests, for each setting that
// affects the target or the form.
func TestDirectRequestsMatchTheSDK(t *testing.T) {
	cases := []struct {
		name   string
		env    map[string]string // for the default chain, which reads it
		change func(*Options)
	}{
		{name: "AWS", change: func(*Options) {}},
		{name: "us-east-1", change: func(o *Options) { o.Region = "us-east-1" }},
		{name: "China", change: func(o *Options) { o.Region = "cn-north-1" }},
		{name: "path style", change: func(o *Options) { o.PathStyle = true }},
		{name: "a name with dots", change: func(o *Options) { o.Bucket = "my.bucket" }},
		{name: "an access point's alias", change: func(o *Options) { o.Bucket = "point-1234-s3alias" }},
		{name: "an endpoint with a default port", change: func(o *Options) { o.Endpoint = "http://s3.test:80" }},
		{name: "an endpoint with an address", change: func(o *Options) { o.Endpoint = "https://192.0.2.1" }},
		{name: "anonymous", change: func(o *Options) { o.AccessKey, o.SecretKey, o.Anonymous = "", "", true }},
		{name: "a session", change: func(o *Options) { o.SessionToken = "TOKEN" }},
		{name: "dual stack", env: map[string]string{"AWS_USE_DUALSTACK_ENDPOINT": "true"}},
		{name: "FIPS", env: map[string]string{"AWS_USE_FIPS_ENDPOINT": "true", "AWS_REGION": "us-east-2"}},
		{name: "an endpoint of the environment", env: map[string]string{"AWS_ENDPOINT_URL_S3": "http://minio.test"}},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			if c.env != nil {
				chain(t, c.env)
				c.change = func(o *Options) { o.AccessKey, o.SecretKey, o.Region = "", "", "" }
			}
			s3 := newEverywhere(t)
			client := s3.connect(t, c.change)
			if _, ok := client.objects.(*direct); !ok {
				t.Fatalf("the SDK sends: %T", client.objects)
			}
			readAllWays(t, client)
			got := s3.take()
			client.objects = bySDK{client.sdk, client.view.Bucket}
			readAllWays(t, client)
			if want := s3.take(); !slices.Equal(got, want) {
				t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
			}
		})
	}
}

// chain sets the environment for the default credential chain.
func chain(t *testing.T, env map[string]string) {
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID": "AKID", "AWS_SECRET_ACCESS_KEY": "SECRET", "AWS_REGION": "eu-west-1", "AWS_PROFILE": "",
		"AWS_CONFIG_FILE": "/dev/null", "AWS_SHARED_CREDENTIALS_FILE": "/dev/null",
	} {
		t.Setenv(name, value)
	}
	for name, value := range env {
		t.Setenv(name, value)
	}
}

// readAllWays sends each kind of request for an object.
func readAllWays(t *testing.T, c *Client) {
	t.Helper()
	key := object.Key{Name: "a b/ü+"}
	version := object.Key{Name: "k", Version: "a+b/c=="}
	for _, k := range []object.Key{key, version, {Name: "k", Part: 1}, {Name: "k", Version: "v", Part: 1}} {
		if _, err := c.Head(within(t), k, Call{}); err != nil {
			t.Fatal(err)
		}
	}
	for _, f := range []object.Fetch{{Key: key}, {Key: version, IfNoneMatch: `"other"`}, {Key: key, From: 1, To: 9, IfMatch: `"e"`}} {
		got, err := c.Get(within(t), f, Call{})
		if err == nil {
			got.Body.Close()
		} else if f.To == 0 {
			t.Fatal(err) // the range fails because there are no bytes
		}
	}
}

// TestSpecialBucketsUseTheSDK covers sessions, ARNs and SigV4A.
func TestSpecialBucketsUseTheSDK(t *testing.T) {
	cases := []struct{ bucket, host, has string }{
		{"dir--euc1-az1--x-s3", "dir--euc1-az1--x-s3.s3express-euc1-az1.eu-central-1.amazonaws.com", "X-Amz-S3session-Token:[SESSION]"},
		{
			"arn:aws:s3:eu-central-1:123456789012:accesspoint/point",
			"point-123456789012.s3-accesspoint.eu-central-1.amazonaws.com", "/eu-central-1/s3/aws4_request",
		},
		{"arn:aws:s3::123456789012:accesspoint/multi.mrap", "multi.mrap.accesspoint.s3-global.amazonaws.com", "AWS4-ECDSA-P256-SHA256"},
	}
	for _, c := range cases {
		t.Run(c.host, func(t *testing.T) {
			s3 := newEverywhere(t)
			client := s3.connect(t, func(o *Options) { o.Bucket = c.bucket })
			readAllWays(t, client)
			for _, got := range s3.take() {
				if _, target, _ := strings.Cut(got, " "); !strings.HasPrefix(target, c.host+"/") || !strings.Contains(got, c.has) {
					t.Errorf("asked %s", got)
				}
			}
		})
	}
}

// TestUnusableBucketReportsTheReason expects the SDK's own error for each request.
func TestUnusableBucketReportsTheReason(t *testing.T) {
	s3 := newEverywhere(t)
	client := s3.connect(t, func(o *Options) { o.Region = "no region" })
	_, err := client.Head(within(t), object.Key{Name: "k"}, Call{})
	refused := asOriginError(err)
	if refused == nil || refused.Status != http.StatusBadGateway || !strings.Contains(err.Error(), "region") {
		t.Error(err)
	}
	if got := s3.take(); got != nil {
		t.Errorf("asked %q", got)
	}
}

// TestSignaturesFollowTheClockOfS3 uses an S3 whose clock is an hour ahead.
func TestSignaturesFollowTheClockOfS3(t *testing.T) {
	const ahead = time.Hour
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		w.Header().Set("Date", now.Add(ahead).Format(http.TimeFormat))
		at, err := time.Parse("20060102T150405Z", q.Header.Get("X-Amz-Date"))
		if off := now.Add(ahead).Sub(at); err != nil || off.Abs() > 15*time.Minute {
			w.WriteHeader(http.StatusForbidden)
			fmt.Fprint(w, "<Error><Code>RequestTimeTooSkewed</Code></Error>")
		}
	}))
	defer s3.Close()
	c := connect(t, s3.URL, func(o *Options) { o.Now = func() time.Time { return now } })
	_, first := c.Get(within(t), object.Fetch{Key: object.Key{Name: "k"}}, Call{})
	if refused := asOriginError(first); refused == nil || refused.Code != "RequestTimeTooSkewed" {
		t.Fatal(first)
	}
	got, err := c.Get(within(t), object.Fetch{Key: object.Key{Name: "k"}}, Call{})
	if err != nil {
		t.Fatal(err)
	}
	got.Body.Close()
}

// TestSignaturesLeaveAcceptEncodingOut checks it because Google's S3 changes that header before it
// verifies the signature.
func TestSignaturesLeaveAcceptEncodingOut(t *testing.T) {
	var signed []string
	s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		_, names, _ := strings.Cut(q.Header.Get("Authorization"), "SignedHeaders=")
		names, _, _ = strings.Cut(names, ",")
		signed = append(signed, names)
		if want := []string{"gzip", "identity"}[len(signed)-1]; q.Header.Get("Accept-Encoding") != want {
			t.Errorf("Accept-Encoding %q, want %q", q.Header["Accept-Encoding"], want)
		}
	}))
	defer s3.Close()
	c := connect(t, s3.URL, nil)
	_, _ = c.Get(within(t), object.Fetch{Key: object.Key{Name: "k"}, To: 9, IfMatch: `"e"`}, Call{})
	_, _ = c.Query(within(t), object.Query{Operation: object.ListObjectsV2}, Call{})
	if want := "host;if-match;range;x-amz-content-sha256;x-amz-date"; signed[0] != want {
		t.Errorf("a GET is signed for %s, want %s", signed[0], want)
	}
	if strings.Contains(signed[1], "accept-encoding") {
		t.Errorf("a list is signed for %s", signed[1])
	}
}

// TestNoCredentials expects an error of the node, without a request to S3.
func TestNoCredentials(t *testing.T) {
	chain(t, map[string]string{"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "", "AWS_EC2_METADATA_DISABLED": "true"})
	s3 := newEverywhere(t)
	client := s3.connect(t, func(o *Options) { o.AccessKey, o.SecretKey = "", "" })
	_, err := client.Head(within(t), object.Key{Name: "k"}, Call{})
	if refused := asOriginError(err); refused == nil || refused.Status != http.StatusBadGateway || errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	if got := s3.take(); got != nil {
		t.Errorf("asked %q", got)
	}
}
