package trace_test

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/VictoriaMetrics/metrics"
	"go.uber.org/goleak"

	"rookery/internal/obs/trace"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const sampled, unsampled = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01",
	"00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-00"

// kit is a tracer with its receiver.
type kit struct {
	*trace.Tracer
	log  bytes.Buffer // may be read when the tracer is closed
	lost *metrics.Counter
}

func start(t *testing.T, share float64, answer http.HandlerFunc) *kit {
	t.Helper()
	receiver := httptest.NewServer(answer)
	k, set := new(kit), metrics.NewSet()
	var err error
	k.Tracer, err = trace.New(t.Context(), trace.Options{
		Endpoint: receiver.URL, Sample: share, Service: "s", Node: "n", Metrics: set, Log: slog.New(slog.NewTextHandler(&k.log, nil)),
	})
	if err != nil {
		t.Fatal(err)
	}
	k.lost = set.GetOrCreateCounter(trace.LostMetric)
	t.Cleanup(func() {
		if err := k.Close(context.Background()); err != nil {
			t.Error(err)
		}
		receiver.CloseClientConnections()
		receiver.Close()
	})
	return k
}

func accept(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) }

// Only a trusted proxy decides that a request is traced. An invalid header is ignored.
func TestWhoDecidesOnTraces(t *testing.T) {
	for _, c := range []struct {
		share   float64
		trusted bool
		parent  string
		traced  bool
	}{
		{0, false, "", false},
		{0, false, sampled, false},
		{0, true, sampled, true},
		{0, true, unsampled, false},
		{0, true, "", false},
		{0, true, strings.ToUpper(sampled), false},
		{0, true, sampled + "-x", false},
		{1, false, "", true},
		{1, false, sampled, true},
		{1, false, unsampled, true},
		{1, true, unsampled, false},
		{1, true, "", true},
		{1, true, "00-0-0-01", true},
	} {
		k := start(t, c.share, accept)
		span := k.Request(http.Header{"Traceparent": {c.parent}}, c.trusted, "GET")
		if (span != nil) != c.traced {
			t.Errorf("%+v: traced %t", c, span != nil)
		}
		continues := c.traced && (c.parent == sampled || c.parent == unsampled)
		if (span.TraceID() == sampled[3:35]) != continues {
			t.Errorf("%+v: trace %q", c, span.TraceID())
		}
		span.End(nil)
	}
}

// Spans that the receiver refuses are counted, and the log has one warning.
func TestLostSpansAreCounted(t *testing.T) {
	k := start(t, 1, func(w http.ResponseWriter, r *http.Request) {
		accept(w, r)
		w.WriteHeader(http.StatusBadRequest)
	})
	const spans = 1500 // several batches
	for range spans {
		k.Request(http.Header{}, false, "GET").End(nil)
	}
	if err := k.Close(t.Context()); err != nil {
		t.Error(err)
	}
	if n := k.lost.Get(); n != spans {
		t.Errorf("%d spans are counted as lost, want %d", n, spans)
	}
	if n := strings.Count(k.log.String(), "\n"); n != 1 {
		t.Errorf("the log has %d lines:\n%s", n, k.log.String())
	}
}

// A receiver that never answers delays neither requests nor, for longer than its context, Close.
func TestHungReceiver(t *testing.T) {
	k := start(t, 1, func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		<-r.Context().Done()
	})
	const spans = 10_000 // more than may wait
	for range spans {
		k.Request(http.Header{}, false, "GET").End(nil)
	}
	if n := k.lost.Get(); n == 0 || n == spans {
		t.Errorf("%d of %d spans are lost before the end", n, spans)
	}
	over, end := context.WithCancel(t.Context())
	end()
	_ = k.Close(over) // the context's error
	if n := k.lost.Get(); n != spans {
		t.Errorf("%d spans are counted as lost, want %d", n, spans)
	}
}

// Without a tracer and without a scope, nothing is allocated.
func TestOffCostsNothing(t *testing.T) {
	var off *trace.Tracer
	ctx, h := t.Context(), http.Header{}
	if n := testing.AllocsPerRun(1000, func() {
		off.Request(h, true, "GET").End(nil)
		in, interval := trace.Begin(ctx, trace.Peer, "ask a node")
		interval.Text(trace.Node, "n")
		interval.End(nil)
		in, fetch := trace.Share(in, in, "fetch")
		wait := fetch.Await(in, true)
		wait.End()
		fetch.End(nil)
		trace.Detach(ctx, in)
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
