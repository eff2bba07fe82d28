package gateway_test

import (
	"context"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/auth"
	"rookery/internal/auth/sigv4"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

const completed = `<CompleteMultipartUploadResult><Bucket>written</Bucket><ETag>"e-2"</ETag></CompleteMultipartUploadResult>`

// slowWriter is an S3 that sends a blank after some time, and then a result. The front's clock shows that time.
type slowWriter struct {
	blankAfter time.Duration
	purged     chan struct{} // Write returns when it is closed; nil: at once
	pending    bool
	err        error

	passed atomic.Int64
}

func (s *slowWriter) now() time.Time { return gatewaytest.Clock.Add(time.Duration(s.passed.Load())) }

func (s *slowWriter) Write(_ context.Context, w *object.Write) (*object.Written, error) {
	if w.Body != nil {
		_, _ = io.Copy(io.Discard, w.Body) // other tests check the body
	}
	header := []object.Field{{Name: "X-Amz-Version-Id", Value: "v2"}}
	s.passed.Add(int64(s.blankAfter))
	if w.Working != nil {
		w.Working(header)
	}
	if s.purged != nil {
		<-s.purged
	}
	if s.err != nil {
		return nil, s.err
	}
	return &object.Written{Status: http.StatusOK, Header: header, Document: []byte(xml.Header + completed), Pending: s.pending}, nil
}

func after200(code, message string) error {
	return fmt.Errorf("%w: %w", object.ErrAfter200, &object.OriginError{Status: 500, Code: code, Message: message})
}

func newSlowFront(t *testing.T, s *slowWriter, change func(*gatewaytest.Options)) *gatewaytest.Gateway {
	t.Helper()
	keys, err := sigv4.New([]sigv4.Key{gatewaytest.KeyOf(gatewaytest.Writer, auth.Read, auth.Write)}, s.now)
	if err != nil {
		t.Fatal(err)
	}
	return gatewaytest.Start(t, func(o *gatewaytest.Options) {
		o.Writer, o.Now = s, s.now
		o.Policy.Routes = []serve.Route{{Bucket: "written", Writes: true, Guard: auth.NewGuard(false, []auth.Scheme{keys}, nil)}}
		if change != nil {
			change(o)
		}
	})
}

// TestBlanksUntilThePurgeIsComplete ends the purge only after the client has got a blank.
func TestBlanksUntilThePurgeIsComplete(t *testing.T) {
	for _, proto := range []string{"HTTP/1.1", "HTTP/2.0"} {
		t.Run(proto, func(t *testing.T) {
			t.Parallel()
			s := &slowWriter{blankAfter: 5 * time.Second, purged: make(chan struct{}), pending: true}
			purged, endPurge := context.WithCancel(t.Context())
			context.AfterFunc(purged, func() { close(s.purged) })
			defer endPurge()
			f := newSlowFront(t, s, nil)
			client, h2 := f.Secure()
			if proto == "HTTP/2.0" {
				client = h2
			}
			r := f.NewRequest("POST", "/written/k?uploadId=u", "<x/>", nil)
			gatewaytest.Writer.Sign(r)
			r.URL.Scheme, r.URL.Host, _ = strings.Cut(f.SecureURL, "://")
			res, err := client.Do(r)
			if err != nil {
				t.Fatal(err)
			}
			defer res.Body.Close()
			start := make([]byte, len(xml.Header)+1)
			if _, err := io.ReadFull(res.Body, start); err != nil || string(start) != xml.Header+" " {
				t.Fatalf("%q, %v", start, err)
			}
			endPurge()
			rest, err := io.ReadAll(res.Body)
			if err != nil || strings.TrimSpace(string(rest)) != completed || res.Trailer.Get("X-Rookery-Purge") != "pending" {
				t.Errorf("%q, %v; trailer %v", rest, err, res.Trailer)
			}
			if res.StatusCode != 200 || res.Proto != proto || res.Close ||
				res.Header.Get("X-Amz-Version-Id") != "v2" || res.Header.Get("X-Amz-Request-Id") == "" {
				t.Errorf("%s %s, closes: %t, %v", res.Proto, res.Status, res.Close, res.Header)
			}
		})
	}
}

func TestWhichWritesAreAnsweredEarly(t *testing.T) {
	copied := http.Header{"X-Amz-Copy-Source": {"written/from"}}
	for _, c := range []struct {
		method, target string
		header         http.Header
		after          time.Duration
		early          bool
	}{
		{"POST", "/written/k?uploadId=u", nil, 5 * time.Second, true},
		{"POST", "/written/k?uploadId=u", nil, 5*time.Second - 1, false},
		{"PUT", "/written/k", copied, time.Minute, true},
		{"PUT", "/written/k?partNumber=1&uploadId=u", copied, time.Minute, true},
		{"PUT", "/written/k", nil, time.Minute, false},
	} {
		f := newSlowFront(t, &slowWriter{blankAfter: c.after, pending: true}, nil)
		got := f.SendSigned(gatewaytest.Writer, c.method, c.target, "", c.header)
		inHeader := got.Header.Get("X-Rookery-Purge") == "pending" && got.Header.Get("Content-Length") != ""
		if got.Status != 200 || inHeader == c.early || strings.Count(string(got.Body), "<?xml") != 1 {
			t.Errorf("%+v: %d %v %q", c, got.Status, got.Header, got.Body)
		}
	}
}

func TestFormsAreNotAnsweredEarly(t *testing.T) {
	f := newSlowFront(t, &slowWriter{blankAfter: time.Minute}, nil)
	form := gatewaytest.ValidForm(nil)
	if got := f.Post(&form); got.Status != http.StatusNoContent {
		t.Errorf("%d %s", got.Status, got.Body)
	}
}

func TestAClientsOwnCopyIsAnsweredEarly(t *testing.T) {
	s := &slowWriter{blankAfter: time.Minute, err: after200("AccessDenied", "User: arn:aws:iam::1:user/alice")}
	f, _ := gatewaytest.StartDelegated(t, func(o *gatewaytest.Options) { o.Writer, o.Now = s, s.now }, nil)
	r := f.NewRequest(http.MethodPut, "/acme/k", "", http.Header{"X-Amz-Copy-Source": {"acme/from"}})
	r.Host = "s3.test"
	alice := gatewaytest.Alice
	alice.Payload = sigv4.EmptyPayload
	alice.Sign(r)
	got := f.Send(r)
	if got.Status != 200 || got.Header.Get("X-Amz-Version-Id") != "v2" ||
		!strings.Contains(string(got.Body), "<Message>User: arn:aws:iam::1:user/alice<") {
		t.Errorf("%d %v %s", got.Status, got.Header, got.Body)
	}
}
