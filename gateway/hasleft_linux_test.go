package gateway_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"runtime"
	"strings"
	"testing"

	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/internal/testkit/gatewaytest"
)

// stalledWriter reads nothing of a write, as a node whose disk has stalled.
type stalledWriter struct {
	arrived chan *object.Write
	resume  <-chan struct{}
}

func (s stalledWriter) Write(_ context.Context, w *object.Write) (*object.Written, error) {
	s.arrived <- w
	<-s.resume
	return nil, object.ErrNotBegun
}

func TestAWaitingWriteNoticesThatItsClientHasLeft(t *testing.T) {
	for _, proto := range []string{"plain", "TLS", "HTTP2"} {
		for _, body := range []string{"", "unread"} {
			t.Run(proto+" "+body, func(t *testing.T) {
				s := stalledWriter{make(chan *object.Write, 1), t.Context().Done()}
				f := newSlowFront(t, &slowWriter{}, func(o *gatewaytest.Options) { o.Writer = s })
				r := f.NewRequest(http.MethodPut, "/written/k", body, nil)
				gatewaytest.Writer.Sign(r)
				client, h2 := f.Secure()
				if proto == "HTTP2" {
					client = h2
				}
				if proto != "plain" {
					r.URL.Scheme, r.URL.Host, _ = strings.Cut(f.SecureURL, "://")
				}
				ctx, leave := context.WithCancel(t.Context())
				defer leave()
				go client.Do(r.WithContext(ctx))
				w := <-s.arrived
				testkit.Must(t, w.CheckBegin())
				leave()
				testkit.Until(t, "the write is withheld", func() bool { return w.CheckBegin() != nil })
			})
		}
	}
}

// TestAWriteWhoseClientHasLeftIsLoggedAs499 has a writer that notices the closed socket before the request's context
// ends, at the start of the write or at the end of its body.
func TestAWriteWhoseClientHasLeftIsLoggedAs499(t *testing.T) {
	for _, body := range []string{"", "unread"} {
		for _, isAtEnd := range []bool{false, true} {
			var access testkit.Log
			arrived := make(chan struct{})
			f := newSlowFront(t, &slowWriter{}, func(o *gatewaytest.Options) {
				o.AccessLog = slog.New(slog.NewTextHandler(&access, nil))
				o.Writer = gatewaytest.WriteFunc(func(w *object.Write) error {
					close(arrived)
					for !w.ClientLeft() {
						runtime.Gosched()
					}
					if isAtEnd {
						return fmt.Errorf("%w: %w", object.ErrUpload, object.ErrClientLeft)
					}
					return w.CheckBegin()
				})
			})
			r := f.NewRequest(http.MethodPut, "/written/k", body, nil)
			gatewaytest.Writer.Sign(r)
			ctx, leave := context.WithCancel(t.Context())
			go f.Server.Client().Do(r.WithContext(ctx))
			<-arrived
			leave()
			testkit.Until(t, "the write is logged", func() bool { return access.String() != "" })
			if got := access.String(); !strings.Contains(got, "status=499") {
				t.Errorf("the body %q, at its end: %t: got %s, want status=499", body, isAtEnd, got)
			}
		}
	}
}
