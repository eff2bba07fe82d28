package gateway_test

import (
	"context"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"rookery/gateway"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit"
	"rookery/internal/testkit/gatewaytest"
)

const builtBytes = 32 << 20 // more than the buffers of a connection take

// withEndpoints adds an endpoint that reads its request's body, and one that builds a large response. Neither knows of
// any limit.
func withEndpoints(o *gatewaytest.Options) {
	respond := func(x *serve.Exchange, text string) {
		x.Respond(http.StatusOK, text, object.Field{Name: "Content-Length", Value: strconv.Itoa(len(text))})
	}
	built := strings.Repeat("x", builtBytes)
	o.Policy.Endpoints = serve.Endpoints{
		"reads": serve.HandlerFunc(func(_ context.Context, x *serve.Exchange) error {
			respond(x, "")
			_, err := io.ReadAll(x.Request.Body)
			return err
		}),
		"builds": serve.HandlerFunc(func(_ context.Context, x *serve.Exchange) error { respond(x, built); return nil }),
	}
}

// inEveryProtocol runs a test with a new gateway for each protocol.
func inEveryProtocol(t *testing.T, change func(*gatewaytest.Options), test func(*testing.T, *crowded)) {
	for _, name := range []string{"in clear", "TLS", "HTTP2"} {
		t.Run(name, func(t *testing.T) {
			c := new(crowded)
			c.Gateway, c.later = newManualClockFront(t, func(o *gatewaytest.Options) { withEndpoints(o); change(o) })
			h1, h2 := c.Secure()
			c.client, c.url = map[string]*http.Client{"TLS": h1, "HTTP2": h2}[name], c.SecureURL
			if c.client == nil {
				c.client, c.url = c.Client, c.Server.URL
			}
			test(t, c)
		})
	}
}

// crowded is a gateway, and a client that stalls.
type crowded struct {
	*gatewaytest.Gateway
	later  func(time.Duration)
	client *http.Client
	url    string
}

// stallInBody sends a request whose body never ends, and returns when the node waits for it.
func stallInBody(t *testing.T, f *gatewaytest.Gateway, client *http.Client, r *http.Request) {
	t.Helper()
	body, rest := io.Pipe()
	r.Body, r.GetBody = body, nil
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if response, err := client.Do(r); err == nil {
			response.Body.Close()
		}
	}()
	t.Cleanup(func() { rest.Close(); <-ended })
	go func() { _, _ = rest.Write(make([]byte, 8<<10)) }() // fills the client's buffer, so that it sends the header
	seen := 0
	testkit.Until(t, "the node waits for the body", func() bool {
		if seen++; f.Core.SlowReaders().Len() != 1 {
			seen = 0
		}
		return seen == 20
	})
}

// servedOnceStalled checks that a request is refused while another has only just stalled, and is served later.
func servedOnceStalled(t *testing.T, later func(time.Duration), send func() gatewaytest.Response) {
	t.Helper()
	if got := send().Status; got != http.StatusServiceUnavailable {
		t.Errorf("beside a client that has just stalled: got %d, want 503", got)
	}
	testkit.Until(t, "the request is served in place of the stalled one", func() bool {
		later(time.Minute)
		return send().Status == http.StatusOK
	})
}

func TestStalledSenderMakesRoomForRequests(t *testing.T) {
	t.Parallel()
	inEveryProtocol(t, func(o *gatewaytest.Options) { o.Policy.MaxRequests = 1 }, func(t *testing.T, c *crowded) {
		r := requestWith(t.Context(), t, c.url+"/.rookery/reads")
		r.Method, r.ContentLength = http.MethodPost, 20<<10
		stallInBody(t, c.Gateway, c.client, r)
		servedOnceStalled(t, c.later, func() gatewaytest.Response { return c.Do("GET", "/public/o") })
		inFlight := c.Metrics.GetOrCreateGauge("rookery_requests_in_flight", nil)
		testkit.Until(t, "the stalled request has ended", func() bool { return inFlight.Get() == 0 })
	})
}

func TestStalledUploadMakesRoomForUploads(t *testing.T) {
	t.Parallel()
	var later func(time.Duration)
	f, _ := gatewaytest.StartWritableWith(t, func(o *gatewaytest.Options) {
		o.Now, later = manualClock(o.Now())
		o.Policy.Uploads.MaxConcurrent = 1
	})
	stallInBody(t, f, f.Client, put(t, f.Server.URL, nil, 20<<10))
	servedOnceStalled(t, later, func() gatewaytest.Response { return f.Send(put(t, f.Server.URL, strings.NewReader("1"), 1)) })
}

func TestStalledReaderMakesRoomInTheBudget(t *testing.T) {
	t.Parallel()
	for name, timeouts := range map[string]gateway.Timeouts{
		"default timeouts": {}, "own timeouts": {Header: time.Hour, Idle: time.Hour, Stall: time.Hour},
	} {
		change := func(o *gatewaytest.Options) { o.MemoryBytes, o.Timeouts = builtBytes*3/2, timeouts }
		t.Run(name, func(t *testing.T) {
			inEveryProtocol(t, change, func(t *testing.T, c *crowded) {
				stalled, err := c.client.Do(requestWith(t.Context(), t, c.url+"/.rookery/builds"))
				testkit.Must(t, err)
				defer stalled.Body.Close()
				servedOnceStalled(t, c.later, func() gatewaytest.Response { return c.Do("GET", "/.rookery/builds") })
				if n, err := io.Copy(io.Discard, stalled.Body); err == nil {
					t.Errorf("the stalled client got all %d bytes, want an error", n)
				}
				held := c.Metrics.GetOrCreateGauge("rookery_request_memory_bytes", nil)
				testkit.Until(t, "the budget is free", func() bool { return held.Get() == 0 })
			})
		})
	}
}
