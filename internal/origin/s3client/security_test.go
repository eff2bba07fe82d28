package s3client

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
)

// Redirects to other hosts are not followed. They are an error that says what to configure, and the
// other host gets no request.
func TestRedirectsAreNotFollowed(t *testing.T) {
	var elsewhere, requests atomic.Int32
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { elsewhere.Add(1) }))
	defer other.Close()
	for _, status := range []int{300, 301, 302, 303, 307, 308} {
		requests.Store(0)
		s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			requests.Add(1)
			w.Header().Set("Location", other.URL+"/b/o")
			w.Header().Set("X-Amz-Bucket-Region", "eu-west-2")
			w.WriteHeader(status)
		}))
		c := connect(t, s3.URL, nil)
		key := object.Key{Bucket: "route", Name: "o"}
		_, err := c.Head(within(t), key, Call{})
		if refused := asOriginError(err); refused == nil {
			t.Errorf("HEAD %d: %v", status, err)
		}
		_, err = c.Get(within(t), object.Fetch{Key: key}, Call{})
		refused := asOriginError(err)
		if refused == nil || refused.Status != status || !errors.Is(err, object.ErrBroken) ||
			!strings.Contains(err.Error(), `region "eu-west-2"`) {
			t.Errorf("GET %d: %v", status, err)
		}
		if n := requests.Load(); n != 2 {
			t.Errorf("%d: S3 was asked %d times, want 2", status, n)
		}
		s3.Close()
	}
	if n := elsewhere.Load(); n != 0 {
		t.Errorf("the host that a Location named was asked %d times", n)
	}
}

// An origin at a link-local address is refused as a mistake or an attack, unless it is allowed in
// the configuration.
func TestLinkLocalOriginsAreRefused(t *testing.T) {
	o := Options{Name: "route", Bucket: "b", Endpoint: "http://169.254.169.254", AccessKey: "A", SecretKey: "S"}
	o.Dial = func(_ context.Context, _, address string) (net.Conn, error) {
		t.Errorf("a connection to %s", address)
		return nil, errors.New("no test connects there")
	}
	if _, err := New(t.Context(), o); err == nil || !strings.Contains(err.Error(), "network.allow_link_local") {
		t.Errorf("an address: %v", err)
	}
	o.AllowLinkLocal = true
	c, err := New(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	c.Close()
	o.AllowLinkLocal = false

	// A name may resolve to another address after it was checked, so the dialer of every client
	// checks the address itself. The test calls only the dialer's Control, which connects to nothing.
	control := o.dialer().Control
	for _, address := range []string{"169.254.169.254:80", "[fe80::1]:80", "[::ffff:169.254.169.254]:80", "0.0.0.0:80"} {
		if err := control("tcp", address, nil); err == nil || !strings.Contains(err.Error(), "refuse to connect to ") {
			t.Errorf("%s: %v", address, err)
		}
	}
}

// The default credential chain may use the machine's metadata service through its own connections,
// although origins may not be there.
func TestTheCredentialChainIsNotGuarded(t *testing.T) {
	var requests atomic.Int32
	metadata := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		switch r.URL.Path {
		case "/latest/api/token":
			w.Header().Set("X-Aws-Ec2-Metadata-Token-Ttl-Seconds", "60")
			_, _ = w.Write([]byte("t"))
		case "/latest/meta-data/iam/security-credentials/":
			_, _ = w.Write([]byte("role"))
		default:
			_, _ = w.Write(
				[]byte(
					`{"Code":"Success","AccessKeyId":"AKID","SecretAccessKey":"SECRET","Token":"T","Expiration":"2099-01-01T00:00:00Z"}`,
				),
			)
		}
	}))
	defer metadata.Close()
	for name, value := range map[string]string{
		"AWS_EC2_METADATA_SERVICE_ENDPOINT": metadata.URL, "AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "", "AWS_PROFILE": "",
		"AWS_CONFIG_FILE": "/dev/null", "AWS_SHARED_CREDENTIALS_FILE": "/dev/null", "AWS_EC2_METADATA_DISABLED": "false",
	} {
		t.Setenv(name, value)
	}
	closed := errors.New("origins are not to be reached")
	c := connect(t, "http://s3.test", func(o *Options) {
		o.AccessKey, o.SecretKey = "", ""
		o.Dial = func(context.Context, string, string) (net.Conn, error) { return nil, closed }
	})
	if _, err := c.Head(within(t), object.Key{Bucket: "route", Name: "o"}, Call{}); asOriginError(err) == nil {
		t.Errorf("%v", err)
	}
	if requests.Load() == 0 {
		t.Error("the metadata service was not asked for credentials")
	}
}

// requestFields are the header fields that a node sends to S3. None of them comes from a client.
var requestFields = []string{
	"Accept-Encoding", "Amz-Sdk-Invocation-Id", "Amz-Sdk-Request", "Authorization", "If-Match", "If-None-Match", "Range",
	"User-Agent", "X-Amz-Checksum-Mode", "X-Amz-Content-Sha256", "X-Amz-Date",
}

func TestHeadersSentToS3(t *testing.T) {
	s := script(t, 1000, s3test.Meta{}, nil)
	etag := s3test.ETag(s.object)
	if _, err := s.Head(within(t), s.key, Call{}); err != nil {
		t.Fatal(err)
	}
	for _, f := range []object.Fetch{{Key: s.key}, {Key: s.key, From: 1, To: 9, IfMatch: etag}, {Key: s.key, IfNoneMatch: `"other"`}} {
		got, err := s.Get(within(t), f, Call{})
		if err != nil {
			t.Fatal(err)
		}
		got.Body.Close()
	}
	told := map[string]bool{}
	for _, r := range s.Requests() {
		for name := range r.Header {
			told[name] = true
		}
	}
	for _, name := range requestFields {
		if !told[name] {
			t.Errorf("%s is not sent", name)
		}
		delete(told, name)
	}
	for name := range told {
		t.Errorf("%s is sent", name)
	}
}
