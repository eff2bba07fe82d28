package gateway_test

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rookery/gateway"
	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/internal/testkit/gatewaytest"
)

// pausing is a client that has read the beginning of an answer and then stops reading.
type pausing struct {
	body io.ReadCloser
	o    *gatewaytest.Object
}

// pauseAt reads the beginning of a large object from a server with the front's Core, and returns
// when the node waits for the client.
func pauseAt(t *testing.T, f *gatewaytest.Gateway, url, name string, from object.Source) *pausing {
	t.Helper()
	return pauseBy(t, f, &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}, url, name, from)
}

func pauseBy(t *testing.T, f *gatewaytest.Gateway, client *http.Client, url, name string, from object.Source) *pausing {
	t.Helper()
	o := f.Node.Hold(gatewaytest.Key(name), "v", builtBytes)
	if o.Result.Source = from; strings.HasPrefix(name, "uncacheable") {
		o.Result.Outcome = object.Bypass
	}
	before := f.Core.SlowReaders().Len()
	res, err := client.Do(requestWith(t.Context(), t, url+"/public/"+name))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { res.Body.Close() })
	seen, read := 0, int64(0) // the client's kernel still accepts bytes for a while
	testkit.Until(t, "the node waits for the client", func() bool {
		now := f.Node.BytesRead.Load()
		if seen++; f.Core.SlowReaders().Len() != before+1 || now != read {
			seen, read = 0, now
		}
		return seen == 50
	})
	return &pausing{res.Body, o}
}

func pause(t *testing.T, f *gatewaytest.Gateway, name string) *pausing {
	return pauseAt(t, f, f.Server.URL, name, object.SourceDisk)
}

// whole reads the rest, and reports whether the body was complete.
func (p *pausing) whole() bool {
	n, err := p.o.Pattern.CheckReader(p.body, 0, p.o.Pattern.Size)
	return n == p.o.Pattern.Size && err == nil
}

// newManualClockFront returns a front whose clock only advances with later.
func newManualClockFront(t *testing.T, change func(*gatewaytest.Options)) (f *gatewaytest.Gateway, later func(time.Duration)) {
	f = gatewaytest.Start(t, func(o *gatewaytest.Options) {
		o.Now, later = manualClock(gatewaytest.Clock)
		change(o)
	})
	f.Node.Hold(gatewaytest.Key("o"), "v", 10)
	return f, later
}

func manualClock(start time.Time) (now func() time.Time, later func(time.Duration)) {
	var passed atomic.Int64
	return func() time.Time { return start.Add(time.Duration(passed.Load())) }, func(by time.Duration) { passed.Add(int64(by)) }
}

// A client may pause for as long as it likes while no resource runs short.
func TestClientsMayPause(t *testing.T) {
	t.Parallel()
	f, later := newManualClockFront(t, func(*gatewaytest.Options) {})
	paused := pause(t, f, "a")
	later(24 * time.Hour)
	if got := f.Do("GET", "/public/o"); got.Status != 200 || !paused.whole() {
		t.Errorf("%d, or the paused client did not get the whole body", got.Status)
	}
}

// At the limit of requests the client that has paused longest is aborted, but none that has only
// just paused.
func TestSlowestClientMakesRoomForRequests(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*gatewaytest.Options){
		"of the node":   func(o *gatewaytest.Options) { o.Policy.MaxRequests = 2 },
		"of the bucket": func(o *gatewaytest.Options) { o.Policy.Routes[0].MaxRequests = 2 },
	} {
		f, later := newManualClockFront(t, change)
		first := pause(t, f, "a")
		later(time.Second)
		second := pause(t, f, "b")
		if got := f.Do("GET", "/public/o"); got.Status != 503 {
			t.Errorf("%s: while nobody has paused for long: %d", name, got.Status)
		}
		later(10 * time.Second)
		if got := f.Do("GET", "/public/o"); got.Status != 200 {
			t.Errorf("%s: once somebody has: %d", name, got.Status)
		}
		if first.whole() || !second.whole() {
			t.Errorf("%s: a client other than the slowest was aborted", name)
		}
		if n := f.Metrics.GetOrCreateCounter(`rookery_bodies_aborted_total{reason="slow"}`).Get(); n != 1 {
			t.Errorf("%s: %d are counted as slow, want 1", name, n)
		}
	}
}

// Only the slow answer is aborted, with every protocol. Other requests on its connection continue.
func TestSlowestClientIsAbortedInEveryProtocol(t *testing.T) {
	t.Parallel()
	f, later := newManualClockFront(t, func(o *gatewaytest.Options) { o.Policy.MaxRequests = 1 })
	h1, h2 := f.Secure()
	for name, client := range map[string]*http.Client{"HTTP/1.1 over TLS": h1, "HTTP/2": h2} {
		paused := pauseBy(t, f, client, f.SecureURL, "p", object.SourceDisk)
		later(time.Minute)
		if got := gatewaytest.Send(t, client, requestWith(t.Context(), t, f.SecureURL+"/public/o")); got.Status != 200 || paused.whole() {
			t.Errorf("%s: %d, or the paused client was not aborted", name, got.Status)
		}
		testkit.Until(t, "both requests have ended", func() bool {
			return f.Core.SlowReaders().Len() == 0 && f.Metrics.GetOrCreateGauge("rookery_requests_in_flight", nil).Get() == 0
		})
	}
}

// The same applies to connections when all are busy, with every protocol.
func TestSlowestClientMakesRoomForConnections(t *testing.T) {
	t.Parallel()
	f, later := newManualClockFront(t, func(*gatewaytest.Options) {})
	connections := gateway.NewConnections(f.Metrics)
	connections.SpareSlowest(f.Core.Gateway)
	connections.Bound(gateway.ConnectionBounds{Total: 1})
	ln := connections.Listener(gatewaytest.Listen(t))
	server := gateway.NewServer(f.Core.Handler(), gateway.ServerOptions{})
	done := make(chan struct{})
	go func() { defer close(done); _ = gatewaytest.ServeOn(f.Core, server, ln) }()
	t.Cleanup(func() { server.Close(); <-done })
	url := "http://" + ln.Addr().String()
	paused := pauseAt(t, f, url, "a", object.SourceDisk)
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	if res, err := client.Do(requestWith(t.Context(), t, url+"/public/o")); err == nil {
		res.Body.Close()
		t.Error("a connection above the limit is served though no client has paused for long")
	}
	later(time.Minute)
	got := gatewaytest.Send(t, client, requestWith(t.Context(), t, url+"/public/o"))
	if got.Status != 200 || paused.whole() {
		t.Errorf("%d, and the paused client was not aborted", got.Status)
	}
}

// Uncacheable bodies keep their connections to S3. Paused ones may use at most half of a bucket's connections.
func TestPausedClientsUseHalfOfTheS3Connections(t *testing.T) {
	t.Parallel()
	f, later := newManualClockFront(t, func(o *gatewaytest.Options) { o.Policy.Routes[0].S3Connections = 2 })
	stored, fetched := pause(t, f, "stored"), pauseAt(t, f, f.Server.URL, "fetched", object.SourceOrigin)
	later(time.Second)
	first := pauseAt(t, f, f.Server.URL, "uncacheable-a", object.SourceOrigin)
	later(time.Minute)
	second := pauseAt(t, f, f.Server.URL, "uncacheable-b", object.SourceOrigin)
	f.Do("GET", "/public/o")
	if first.whole() || !second.whole() || !stored.whole() || !fetched.whole() {
		t.Error("a client other than the slowest with an uncacheable body was aborted")
	}
}

// Bodies from S3 use the memory for fetches. When it is full, the slowest client of such a body is aborted.
func TestSlowestClientMakesRoomInMemory(t *testing.T) {
	t.Parallel()
	f, later := newManualClockFront(t, func(*gatewaytest.Options) {})
	stored := pause(t, f, "stored")
	fetched := pauseAt(t, f, f.Server.URL, "fetched", object.SourceOrigin)
	later(time.Minute)
	f.Node.Fail = func(*object.ReadRequest) error { return object.ErrBusy }
	if got := f.Do("GET", "/public/o"); got.Status != 503 {
		t.Errorf("without memory: %d, want 503", got.Status)
	}
	if fetched.whole() || !stored.whole() {
		t.Error("the client of the body from S3 was not aborted, or the other one was")
	}
}
