package gateway_test

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"rookery/gateway"
	"rookery/internal/auth"
	"rookery/internal/auth/limit"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit"
	"rookery/internal/testkit/gatewaytest"
)

// put returns a signed upload.
func put(t *testing.T, url string, body io.Reader, length int64) *http.Request {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPut, url+"/written/k", body)
	if err != nil {
		t.Fatal(err)
	}
	r.ContentLength = length
	gatewaytest.Writer.Sign(r)
	return r
}

func TestUploadsHaveAMaximumSize(t *testing.T) {
	for name, set := range map[string]func(*serve.Policy, *serve.Route){
		"node":   func(p *serve.Policy, _ *serve.Route) { p.Uploads.MaxBytes = 10 },
		"bucket": func(_ *serve.Policy, b *serve.Route) { b.Uploads.MaxBytes = 10 },
	} {
		asked := 0
		f := gatewaytest.StartUploads(t, func(w *object.Write) error { asked++; return gatewaytest.ReadAll(w) }, gateway.Timeouts{}, set)
		got := f.Send(put(t, f.Server.URL, strings.NewReader("01234567890"), 11))
		if got.Status != 413 || !bytes.Contains(got.Body, []byte("<Code>EntityTooLarge</Code>")) ||
			!bytes.Contains(got.Body, []byte("<MaxSizeAllowed>10</MaxSizeAllowed>")) || asked > 0 {
			t.Errorf("%s: %d %s; S3 was asked %d times", name, got.Status, got.Body, asked)
		}
		if got := f.Send(put(t, f.Server.URL, strings.NewReader("0123456789"), 10)); got.Status != 200 {
			t.Errorf("%s: %d %s", name, got.Status, got.Body)
		}
	}
}

func TestConcurrentUploadsAreLimited(t *testing.T) {
	for name, set := range map[string]func(*serve.Policy, *serve.Route){
		"uploads":        func(p *serve.Policy, _ *serve.Route) { p.Uploads.MaxConcurrent = 1 },
		"bucket_uploads": func(_ *serve.Policy, b *serve.Route) { b.Uploads.MaxConcurrent = 1 },
	} {
		arrived, release := make(chan struct{}), make(chan struct{})
		f := gatewaytest.StartUploads(t, func(w *object.Write) error {
			if w.Length == 1 {
				arrived <- struct{}{}
				<-release
			}
			return gatewaytest.ReadAll(w)
		}, gateway.Timeouts{}, set)
		first, done := put(t, f.Server.URL, strings.NewReader("1"), 1), make(chan gatewaytest.Response)
		go func() { done <- f.Send(first) }()
		<-arrived
		got := f.Send(put(t, f.Server.URL, strings.NewReader("22"), 2))
		if got.Status != 503 || got.Header.Get("Retry-After") != "1" ||
			!bytes.Contains(got.Body, []byte("<Code>SlowDown</Code>")) || f.LimitHits(name) != 1 {
			t.Errorf("%s: %d %v %s", name, got.Status, got.Header, got.Body)
		}
		if got := f.SendSigned(gatewaytest.Writer, "DELETE", "/written/k", "", nil); got.Status != 200 {
			t.Errorf("%s: a request without a body: %d %s", name, got.Status, got.Body)
		}
		close(release)
		if got := <-done; got.Status != 200 {
			t.Errorf("%s: the first upload: %d %s", name, got.Status, got.Body)
		}
		if got := f.Send(put(t, f.Server.URL, strings.NewReader("22"), 2)); got.Status != 200 {
			t.Errorf("%s: later: %d %s", name, got.Status, got.Body)
		}
	}
}

// dribble is a body that sends a byte in each interval.
type dribble struct {
	every time.Duration
	left  int
}

func (d *dribble) Read(p []byte) (int, error) {
	if d.left--; d.left < 0 {
		return 0, io.EOF
	}
	<-time.NewTimer(d.every).C
	p[0] = 'x'
	return 1, nil
}

// withUploads gives a simulated gateway the bucket "written", whose uploads go to s3.
func withUploads(t *testing.T, s3 gatewaytest.WriteFunc) func(*gatewaytest.Options) {
	guard := gatewaytest.GuardWithKeys(t, gatewaytest.KeyOf(gatewaytest.Writer, auth.Write))
	return func(o *gatewaytest.Options) {
		o.Writer, o.Timeouts, o.Now = s3, stallOnly, func() time.Time { return gatewaytest.Clock }
		o.Policy.Routes = []serve.Route{{Bucket: "written", Writes: true, Guard: guard}}
	}
}

// A client that sends steadily, but less than the minimum rate, is cut off.
func TestSlowUploadsAreCutOff(t *testing.T) {
	inBubbles(t, withUploads(t, gatewaytest.ReadAll), func(t *testing.T, s *site) {
		got := gatewaytest.Send(t, s.client, put(t, s.url, &dribble{stallOnly.Stall / 10, 100}, 100))
		hits := s.metrics.GetOrCreateCounter(`rookery_limits_hit_total{limit="upload_rate"}`).Get()
		if got.Status != 400 || !bytes.Contains(got.Body, []byte("<Code>RequestTimeout</Code>")) || hits != 1 {
			t.Errorf("got %d %s and %d hits of the limit, want 400 with RequestTimeout and one hit", got.Status, got.Body, hits)
		}
	})
}

// The time in which S3 accepts nothing does not count against the client.
func TestSlowS3DoesNotCutUploadsOff(t *testing.T) {
	slowS3 := func(w *object.Write) error {
		if _, err := io.CopyN(io.Discard, w.Body, 100_000); err != nil {
			return err
		}
		<-time.After(10 * stallOnly.Stall)
		return gatewaytest.ReadAll(w)
	}
	inBubbles(t, withUploads(t, slowS3), func(t *testing.T, s *site) {
		// HTTP/2's client cannot process the server's settings while it sends a body, and its mutex would stop the clock.
		s.get(t, "/")
		if got := gatewaytest.Send(t, s.client, put(t, s.url, bytes.NewReader(make([]byte, 3<<20)), 3<<20)); got.Status != 200 {
			t.Errorf("got %d %s, want 200", got.Status, got.Body)
		}
	})
}

// S3 may refuse an upload while another goroutine still reads its body.
func TestBodyIsReadAfterTheAnswer(t *testing.T) {
	read := make(chan error, 1)
	f := gatewaytest.StartUploads(t, func(w *object.Write) error {
		go func() { read <- gatewaytest.ReadAll(w) }()
		return &object.OriginError{Status: http.StatusForbidden, Code: "AccessDenied"}
	}, gateway.Timeouts{}, func(*serve.Policy, *serve.Route) {})
	_, h2 := f.Secure()
	body, rest := io.Pipe()
	if got := gatewaytest.Send(t, h2, put(t, f.SecureURL, body, 10)); got.Status != 403 {
		t.Errorf("%d %s", got.Status, got.Body)
	}
	_ = rest.Close()
	if err := <-read; !errors.Is(err, object.ErrUpload) {
		t.Errorf("the body after the answer: %v", err)
	}
}

// Uploads count against the limits on bytes, except for bytes that did not arrive.
func TestUploadedBytesAreLimited(t *testing.T) {
	f := gatewaytest.StartUploads(t, gatewaytest.ReadAll, gateway.Timeouts{}, func(p *serve.Policy, _ *serve.Route) {
		p.Rates = limit.Rates{PerAddress: limit.Rate{Bytes: 1000}}
	})
	r := put(t, f.Server.URL, io.MultiReader(strings.NewReader("text"), breaking{}), 1<<20)
	if res, err := f.Client.Do(r); err == nil {
		res.Body.Close()
		t.Errorf("a broken upload got %s", res.Status)
	}
	upload := func() gatewaytest.Response {
		return f.Send(put(t, f.Server.URL, bytes.NewReader(make([]byte, 1500)), 1500))
	}
	testkit.Until(t, "the bytes are given back", func() bool { return upload().Status == 200 })
	if got := upload(); got.Status != 429 {
		t.Errorf("%d %s", got.Status, got.Body)
	}
}

// breaking is a client that breaks off.
type breaking struct{}

func (breaking) Read([]byte) (int, error) { return 0, errors.New("the client breaks off") }
