package gateway_test

import (
	"context"
	"io"
	"strings"
	"sync"
	"testing"

	"rookery/internal/object"
	"rookery/internal/testkit/gatewaytest"
)

// Requests above the limit are refused before anything is looked up. Probes are always answered, and when a
// request has ended the next is served.
func TestRequestsAreBounded(t *testing.T) {
	const most = 4
	ready := true
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
		o.Policy.MaxRequests = most
		o.Ready = func() bool { return ready }
	})
	o := f.Node.Hold(gatewaytest.Key("o"), "v", 1000)
	release, asked := make(chan struct{}), make(chan struct{})
	f.Node.Before = func(n int, req *object.ReadRequest) {
		if n <= most {
			asked <- struct{}{}
			<-release
		}
	}
	var served sync.WaitGroup
	for range most {
		served.Go(func() {
			got := f.Do("GET", "/public/o")
			if err := o.Pattern.Check(got.Body, 0); got.Status != 200 || len(got.Body) != 1000 || err != nil {
				t.Errorf("%d, %d bytes, %v", got.Status, len(got.Body), err)
			}
		})
		<-asked
	}
	for _, method := range []string{"GET", "HEAD"} {
		got := f.Do(method, "/public/o")
		if got.Status != 503 || got.Header.Get("Retry-After") != "1" ||
			method == "GET" && !strings.Contains(string(got.Body), "<Code>SlowDown</Code>") {
			t.Errorf("%s: %d, %v: %s", method, got.Status, got.Header, got.Body)
		}
	}
	if n := len(f.Node.ReadRequests()); n != most {
		t.Errorf("the node was asked %d times, want %d", n, most)
	}
	if got := f.Do("GET", "/health"); got.Status != 200 {
		t.Errorf("/health: %d", got.Status)
	}
	if got := f.Do("GET", "/ready"); got.Status != 200 {
		t.Errorf("/ready: %d", got.Status)
	}
	ready = false
	if got := f.Do("GET", "/ready"); got.Status != 503 || string(got.Body) != "unavailable" {
		t.Errorf("/ready of a node that is not: %d %s", got.Status, got.Body)
	}
	close(release)
	served.Wait()
	if got := f.Do("GET", "/public/o"); got.Status != 200 {
		t.Errorf("afterwards: %d", got.Status)
	}
	if n := f.Metrics.GetOrCreateCounter(`rookery_limits_hit_total{limit="client_requests"}`).Get(); n != 2 {
		t.Errorf("%d refusals counted, want 2", n)
	}
}

// A body is copied in small pieces when too many large buffers are in use, and arrives unchanged.
func TestBuffersBeyondTheBoundAreSmall(t *testing.T) {
	const large, small = 128 << 10, 16 << 10
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) { o.BufferBytes = large })
	o := f.Node.Hold(gatewaytest.Key("o"), "v", 300_000)
	var mu sync.Mutex
	var sizes []int
	held := make(chan struct{})
	reading := make(chan struct{}, 1)
	f.Node.Closed = make(chan struct{}, 3) // a buffer is released before its body is closed
	f.Node.Body = func(_ context.Context, rest io.Reader) io.Reader {
		first := true
		return readerFunc(func(p []byte) (int, error) {
			if first {
				first = false
				mu.Lock()
				sizes = append(sizes, len(p))
				n := len(sizes)
				mu.Unlock()
				if n == 1 {
					reading <- struct{}{}
					<-held
				}
			}
			return rest.Read(p)
		})
	}
	get := func() {
		got := f.Do("GET", "/public/o")
		if err := o.Pattern.Check(got.Body, 0); len(got.Body) != 300_000 || err != nil {
			t.Errorf("%d bytes, %v", len(got.Body), err)
		}
	}
	var one sync.WaitGroup
	one.Go(get)
	<-reading
	get()
	<-f.Node.Closed
	close(held)
	one.Wait()
	<-f.Node.Closed
	get()
	mu.Lock()
	defer mu.Unlock()
	if len(sizes) != 3 || sizes[0] != large || sizes[1] != small || sizes[2] != large {
		t.Errorf("pieces of %v", sizes)
	}
}

type readerFunc func(p []byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }
