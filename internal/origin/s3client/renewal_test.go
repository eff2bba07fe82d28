package s3client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/origin/dialer"
	"rookery/internal/testkit"
)

// frontEnds is an S3 at 127.0.0.1 and 127.0.0.2, and a client that reaches it in one way.
type frontEnds struct {
	way
	client   *Client
	resolved atomic.Value // the IPs of every name, separated by spaces
	elapsed  atomic.Int64 // the client's clock
	handler  atomic.Pointer[http.HandlerFunc]
	open     atomic.Int64 // connections at S3
	// onAccept may close a new connection before S3 reads from it.
	onAccept atomic.Pointer[func(net.Conn)]
}

// way is one of the paths on which requests reach S3.
type way struct {
	name, scheme, method string
	isPooled, hasProxy   bool
}

var ways = []way{
	{name: "objects", scheme: "http", method: "GET", isPooled: true},
	{name: "objects with TLS", scheme: "https", method: "GET", isPooled: true},
	{name: "infos", scheme: "http", method: "HEAD", isPooled: true},
	{name: "objects through a proxy", scheme: "http", method: "GET", isPooled: true, hasProxy: true},
	{name: "the SDK and dialects", scheme: "http", method: "GET"},
	{name: "the SDK and dialects with TLS", scheme: "https", method: "GET"},
	{name: "infos of the SDK", scheme: "https", method: "HEAD"},
	{name: "writes", scheme: "https", method: "PUT"},
}

func inAllWays(t *testing.T, test func(t *testing.T, f *frontEnds)) {
	t.Helper()
	for _, w := range ways {
		t.Run(w.name, func(t *testing.T) { test(t, startFrontEnds(t, w)) })
	}
}

func startFrontEnds(t *testing.T, w way) *frontEnds {
	t.Helper()
	f := &frontEnds{way: w}
	f.resolved.Store("127.0.0.1")
	f.handle(func(http.ResponseWriter, *http.Request) {})
	first := f.listen(t, "127.0.0.1:0")
	_, port, _ := net.SplitHostPort(first.Listener.Addr().String())
	f.listen(t, "127.0.0.2:"+port)
	now := func() time.Time { return time.Unix(1e9, f.elapsed.Add(1)) }
	f.client = connect(t, w.scheme+"://example.com", func(o *Options) {
		o.Timeout = testkit.Patience
		spread := dialer.New(o.dialer(), f.lookup, now)
		o.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
			return spread.DialContext(ctx, network, "s3.test:"+port)
		}
	})
	f.client.http.Proxy = nil
	if w.hasProxy {
		f.client.http.Proxy = http.ProxyURL(&url.URL{Scheme: "http", Host: "proxy.test"})
	}
	if w.scheme == "https" {
		f.client.http.TLSClientConfig.RootCAs = first.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs
	}
	return f
}

func (f *frontEnds) listen(t *testing.T, address string) *httptest.Server {
	t.Helper()
	ln, err := net.Listen("tcp", address)
	if err != nil {
		t.Skipf("this machine cannot listen at %s: %v", address, err)
	}
	s := &httptest.Server{Listener: ln, Config: &http.Server{
		Handler: http.HandlerFunc(f.serve), ErrorLog: log.New(io.Discard, "", 0), ConnState: f.track,
	}}
	if f.scheme == "https" {
		s.StartTLS()
	} else {
		s.Start()
	}
	t.Cleanup(s.Close)
	return s
}

func (f *frontEnds) track(conn net.Conn, state http.ConnState) {
	switch state {
	case http.StateNew:
		f.open.Add(1)
		if onAccept := f.onAccept.Load(); onAccept != nil {
			(*onAccept)(conn)
		}
	case http.StateClosed:
		f.open.Add(-1)
	}
}

func (f *frontEnds) lookup(context.Context, string) (found []net.IPAddr, _ error) {
	for ip := range strings.FieldsSeq(f.resolved.Load().(string)) {
		found = append(found, net.IPAddr{IP: net.ParseIP(ip)})
	}
	return found, nil
}

func (f *frontEnds) handle(h http.HandlerFunc) { f.handler.Store(&h) }

func (f *frontEnds) serve(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	w.Header().Set("Front-End", frontEndOf(r))
	w.Header().Set("Client", r.RemoteAddr)
	(*f.handler.Load())(w, r)
	fmt.Fprint(w, "text")
}

func frontEndOf(r *http.Request) string {
	return r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr).IP.String()
}

// begin returns a response whose body is unread.
func (f *frontEnds) begin(ctx context.Context) (*response, error) {
	var content io.Reader
	if f.method == http.MethodPut {
		content = io.MultiReader(strings.NewReader("content")) // net/http cannot send it twice
	}
	r, err := http.NewRequestWithContext(ctx, f.method, f.scheme+"://example.com/b/k", content)
	if err != nil {
		return nil, err
	}
	if f.isPooled {
		return sendAsRead(f.client, r)
	}
	return converted(wire{f.client.http.Transport}.Do(r))
}

// sendAsRead sends a read with the context and the method of q, on the connections for reads.
func sendAsRead(c *Client, q *http.Request) (*response, error) {
	r := c.beginRead(q.Context(), getKind, q.Method, object.Fetch{Key: object.Key{Name: "k"}}, Call{})
	defer r.silence.beginBody()
	d := c.objects.(*direct)
	return d.sendOnce(r, d.at.Load(), acceptPlain)
}

// served is a response's status, and both ends of its connection.
type served struct {
	status           int
	frontEnd, client string
}

func (f *frontEnds) try(ctx context.Context) (served, error) {
	res, err := f.begin(ctx)
	if err != nil {
		return served{}, err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err == nil && f.method != http.MethodHead && string(text) != "text" {
		err = fmt.Errorf("got the body %q, want text", text)
	}
	return served{res.StatusCode, res.Header.Get("Front-End"), res.Header.Get("Client")}, err
}

func (f *frontEnds) send(t *testing.T) served {
	t.Helper()
	got, err := f.try(within(t))
	testkit.Must(t, err)
	return got
}

// fillPool opens four connections.
func (f *frontEnds) fillPool(t *testing.T) {
	var arrived, done sync.WaitGroup
	arrived.Add(4)
	f.handle(func(http.ResponseWriter, *http.Request) { arrived.Done(); arrived.Wait() })
	for range 4 {
		done.Go(func() {
			if _, err := f.try(within(t)); err != nil {
				t.Error(err)
			}
		})
	}
	done.Wait()
}

// expectSecond expects that the second front end serves all further requests, also on new connections.
func (f *frontEnds) expectSecond(t *testing.T) {
	t.Helper()
	for i := range 12 {
		if got := f.send(t); got.status != http.StatusOK || got.frontEnd != "127.0.0.2" {
			t.Fatalf("request %d: got %+v, want 200 from 127.0.0.2", i, got)
		}
		if i >= 4 {
			f.client.Close()
		}
	}
}

func TestAConnectionThatHasFailedIsClosed(t *testing.T) {
	inAllWays(t, func(t *testing.T, f *frontEnds) {
		for status, isKept := range map[int]bool{404: true, 500: false, 502: false, 503: true, 504: false} {
			f.handle(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
			first := f.send(t)
			if !isKept {
				testkit.Until(t, "the connection is closed", func() bool { return f.open.Load() == 0 })
			} else if second := f.send(t); second != first && f.method != http.MethodPut { // net/http keeps it only if it is quick
				t.Errorf("got %+v after %+v, want the same connection", second, first)
			}
		}
	})
}

func TestRequestsLeaveAFrontEndThatFails(t *testing.T) {
	inAllWays(t, func(t *testing.T, f *frontEnds) {
		f.resolved.Store("127.0.0.1 127.0.0.2")
		f.handle(func(w http.ResponseWriter, r *http.Request) {
			if frontEndOf(r) == "127.0.0.1" {
				w.WriteHeader(http.StatusBadGateway)
			}
		})
		failed := 0
		for range 20 {
			if f.send(t).status != http.StatusOK {
				failed++
			}
			f.client.Close()
		}
		if failed > 1 {
			t.Errorf("got %d failures, want 1 at most", failed)
		}
	})
}

// One read waits in vain. The other kept connections to its front end then get no request.
func TestReadsLeaveAFrontEndThatIsSilent(t *testing.T) {
	inAllWays(t, func(t *testing.T, f *frontEnds) {
		if f.method == http.MethodPut {
			t.Skip("a write may wait for its client")
		}
		f.resolved.Store("127.0.0.1 127.0.0.3") // nothing listens at the second
		f.fillPool(t)
		f.elapsed.Add(int64(45 * time.Second)) // so the second is no longer avoided
		f.resolved.Store("127.0.0.1 127.0.0.2")
		ctx, cancel := context.WithCancel(within(t))
		defer cancel()
		f.handle(func(_ http.ResponseWriter, r *http.Request) {
			if frontEndOf(r) == "127.0.0.1" {
				f.elapsed.Add(int64(time.Second))
				cancel()
				<-r.Context().Done()
				panic(http.ErrAbortHandler) // a return would send a 200, which a client that is closing may still read
			}
		})
		if _, err := f.try(ctx); !errors.Is(err, context.Canceled) {
			t.Fatalf("got %v, want a cancellation", err)
		}
		f.expectSecond(t)
	})
}

// With TLS, the connection ends in the handshake.
func TestRequestsLeaveAFrontEndThatHangsUp(t *testing.T) {
	inAllWays(t, func(t *testing.T, f *frontEnds) {
		f.onAccept.Store(new(func(conn net.Conn) {
			if strings.HasPrefix(conn.LocalAddr().String(), "127.0.0.1:") {
				conn.Close()
			}
		}))
		if got, err := f.try(within(t)); err == nil {
			t.Fatalf("got %+v, want an error", got)
		}
		f.resolved.Store("127.0.0.1 127.0.0.2")
		f.expectSecond(t)
	})
}

func TestABusyClientFollowsDNS(t *testing.T) {
	inAllWays(t, func(t *testing.T, f *frontEnds) {
		for range 10 {
			for _, ip := range []string{"127.0.0.1", "127.0.0.2"} {
				f.resolved.Store(ip)
				f.elapsed.Add(int64(2 * time.Minute))
				if f.method == http.MethodPut {
					f.send(t) // the last request of the old connection
				}
				if got := f.send(t); got.frontEnd != ip {
					t.Fatalf("got %+v, want a response from %s", got, ip)
				}
			}
		}
		testkit.Until(t, "the old connections are closed", func() bool { return f.open.Load() <= 1 })
	})
}

// A body outlasts the lifetime of its connection, and a failure of its front end.
func TestNoConnectionIsRetiredDuringABody(t *testing.T) {
	inAllWays(t, func(t *testing.T, f *frontEnds) {
		if f.method == http.MethodHead {
			t.Skip("it has no body")
		}
		paused, resume := context.WithCancel(t.Context())
		defer resume()
		f.handle(func(w http.ResponseWriter, _ *http.Request) { w.(http.Flusher).Flush(); <-paused.Done() })
		res, err := f.begin(within(t))
		testkit.Must(t, err)
		defer res.Body.Close()
		f.elapsed.Add(int64(time.Hour))
		f.handle(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) })
		f.send(t)
		resume()
		if text, err := io.ReadAll(res.Body); string(text) != "text" || err != nil {
			t.Errorf("got %q and %v, want text", text, err)
		}
	})
}
