package peer

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
)

// The owner continues the trace, and its waits for S3 are those of the read.
func TestTracesAndWaitsTravel(t *testing.T) {
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) }))
	defer receiver.Close()
	tracer, err := trace.New(t.Context(), trace.Options{Endpoint: receiver.URL, Sample: 1, Metrics: metrics.NewSet()})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = tracer.Close(context.Background()) }()
	remotes := make(chan trace.Remote, 1)
	s := startServer(t, ServerOptions{
		Tracer: tracer,
		Handler: handlerFunc(func(ctx context.Context, _ *object.ReadRequest) (*object.Result, error) {
			remotes <- trace.RemoteOf(ctx)
			if times := trace.TimesOf(ctx); times != nil {
				times.Add(trace.S3, 3*time.Second)
				times.Add(trace.Slot, time.Second)
			}
			return &object.Result{}, nil
		}),
	})
	client := startClient(t, s.Addr().String(), ClientOptions{})
	span := tracer.Request(http.Header{
		"Tracestate": {"vendor=1"}, "Traceparent": {"00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"},
	}, true, "GET")
	for _, c := range []struct {
		scope   trace.Scope
		traceID string
	}{
		{trace.Scope{}, ""},
		{trace.Scope{Times: new(trace.Times)}, ""},
		{trace.Scope{Span: span}, span.TraceID()},
		{trace.Scope{Span: span, Times: new(trace.Times)}, span.TraceID()},
	} {
		began := time.Now()
		if _, err := client.Open(trace.With(t.Context(), &c.scope), "owner", &object.ReadRequest{HeadOnly: true}); err != nil {
			t.Fatal(err)
		}
		got := <-remotes
		if c.traceID == "" && got.Parent != "" || !strings.Contains(got.Parent, c.traceID) ||
			(got.State == "vendor=1") != (c.traceID != "") {
			t.Errorf("the owner is in %+v, want trace %q", got, c.traceID)
		}
		if times := c.scope.Times; times != nil && (times.Of(trace.S3) != 3*time.Second || times.Of(trace.Slot) != time.Second) {
			t.Errorf("the read has waited %v for S3, and %v for a place", times.Of(trace.S3), times.Of(trace.Slot))
		}
		// The owner has made up its 3 seconds.
		if times := c.scope.Times; times != nil && times.Of(trace.Peer) > time.Since(began)-3*time.Second {
			t.Errorf("the read has waited %v for the owner alone", times.Of(trace.Peer))
		}
	}
}

func TestTracingOptionsEndARequest(t *testing.T) {
	short, err := appendRequest(nil, request{read: &object.ReadRequest{}})
	if err != nil {
		t.Fatal(err)
	}
	long, err := appendRequest(nil, request{
		read: &object.ReadRequest{}, observed: observed{timed: true, remote: trace.Remote{Parent: "p", State: "s"}},
	})
	if err != nil || !bytes.HasPrefix(long, short) || len(long) == len(short) {
		t.Errorf("%x is not %x with more fields: %v", long, short, err)
	}
	if r, err := decodeRequest(long); err != nil || r.observed != (observed{timed: true, remote: trace.Remote{Parent: "p", State: "s"}}) {
		t.Errorf("%+v, %v", r, err)
	}
	for _, bad := range [][]byte{{0}, {2, 0, 0, 0, 0}, {0, 0, 0, 0, 0}, {1, 65, 0}} {
		if _, err := decodeRequest(append(bytes.Clone(short), bad...)); err == nil {
			t.Errorf("%x is accepted", bad)
		}
	}
}
