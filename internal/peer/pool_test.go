package peer

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/testkit/memnet"
)

// tally checks how many connections a client opened, reused and found closed.
func tally(t *testing.T, set *metrics.Set, dials, reused, retried int) {
	t.Helper()
	d, u := count(set, "rookery_peer_dials_total"), count(set, "rookery_peer_reused_connections_total")
	r := count(set, "rookery_peer_retried_requests_total")
	if d != dials || u != reused || r != retried {
		t.Errorf("%d opened, %d reused, %d found closed; want %d, %d, %d", d, u, r, dials, reused, retried)
	}
}

// startInMemory starts a server and its client in a synctest bubble. Unlike pipes, their connections have buffers.
func startInMemory(t *testing.T, server ServerOptions, client ClientOptions) *Client {
	t.Helper()
	network := memnet.New()
	server.Listener = network.Listen("127.0.0.1:0")
	client.Dial = func(ctx context.Context, addr string, _ time.Duration) (net.Conn, error) {
		return network.Dial(ctx, "tcp", addr)
	}
	return startClient(t, startServer(t, server).Addr().String(), client)
}

func TestConnectionsAreReused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := testObject(300_000)
		set := metrics.NewSet()
		client := startInMemory(t, ServerOptions{Handler: holder(o)}, ClientOptions{Metrics: set})
		buf := make([]byte, o.Size)
		for i, use := range []func(*object.Result){
			func(a *object.Result) { checkResult(t, a, o, 0, o.Size) },
			// All bytes, but not the EOF after them.
			func(a *object.Result) {
				if _, err := io.ReadFull(a.Body, buf); err != nil {
					t.Error(err)
				}
			},
			// The rest is short enough to be read and discarded.
			func(a *object.Result) {
				if _, err := io.ReadFull(a.Body, buf[:o.Size-drainBytes+10]); err != nil {
					t.Error(err)
				}
				if err := o.Check(buf[:o.Size-drainBytes+10], 0); err != nil {
					t.Error(err)
				}
			},
			func(a *object.Result) {
				if n, err := io.Copy(io.Discard, a.Body); n != o.Size || err != nil {
					t.Error(n, err)
				}
			},
		} {
			a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
			if err != nil {
				t.Fatal(err)
			}
			use(a)
			a.Body.Close()
			tally(t, set, 1, i, 0)
		}
		// The rest is too long: this connection is closed, and the next request opens another.
		a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
		if err != nil {
			t.Fatal(err)
		}
		a.Body.Close()
		if _, err = client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o), HeadOnly: true}); err != nil {
			t.Fatal(err)
		}
		tally(t, set, 2, 4, 0)
	})
}

func TestAConnectionIsFreeBeforeItsLastBytesAreRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := testObject(1000)
		set := metrics.NewSet()
		client := startInMemory(t, ServerOptions{Handler: holder(o)}, ClientOptions{Metrics: set})
		first, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := first.Body.Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
		second, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
		if err != nil {
			t.Fatal(err)
		}
		tally(t, set, 1, 1, 0)
		checkResult(t, second, o, 0, o.Size)
		rest, err := io.ReadAll(first.Body)
		if err != nil || o.Check(rest, 1) != nil || len(rest) != 999 {
			t.Errorf("the first body's other %d bytes: %v, %v", len(rest), err, o.Check(rest, 1))
		}
		first.Body.Close()
	})
}

func TestAConnectionClosedWhileIdleIsReplaced(t *testing.T) {
	o := testObject(1000)
	set := metrics.NewSet()
	addr := closedPort(t)
	s := startServer(t, ServerOptions{Listener: listenAt(t, addr), Handler: holder(o)})
	client := startClient(t, addr, ClientOptions{Metrics: set})
	req := func() error {
		a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
		if err == nil {
			checkResult(t, a, o, 0, o.Size)
		}
		return err
	}
	if err := req(); err != nil {
		t.Fatal(err)
	}
	s.Close()
	again := startServer(t, ServerOptions{Listener: listenAt(t, addr), Handler: holder(o)})
	if err := req(); err != nil {
		t.Fatal(err)
	}
	tally(t, set, 2, 1, 1)
	// Only once: without a server the request fails.
	again.Close()
	if err := req(); !errors.Is(err, object.ErrUnreachable) {
		t.Errorf("error %v", err)
	}
	tally(t, set, 3, 2, 2)
}

func TestIdleConnectionsAreBounded(t *testing.T) {
	o := testObject(10)
	var all sync.WaitGroup
	all.Add(5)
	s := startServer(t, ServerOptions{Handler: handlerFunc(func(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
		all.Done()
		all.Wait() // five at once, so five connections
		return holder(o)(ctx, req)
	})})
	now := time.Unix(1000, 0)
	client := startClient(t, s.Addr().String(),
		ClientOptions{MaxIdlePerNode: 3, IdleTimeout: time.Hour, Now: func() time.Time { return now }})
	var requests sync.WaitGroup
	for range 5 {
		requests.Go(func() {
			if _, err := client.Open(t.Context(), "owner", &object.ReadRequest{HeadOnly: true}); err != nil {
				t.Error(err)
			}
		})
	}
	requests.Wait()
	if n := client.pool.size(); n != 3 {
		t.Errorf("%d connections kept, want 3", n)
	}
	client.pool.sweep(now.Add(time.Hour - 1))
	if n := client.pool.size(); n != 3 {
		t.Errorf("%d connections kept before they are old, want 3", n)
	}
	last := idleTo(t, client)
	client.pool.put(last, now.Add(time.Minute))
	client.pool.sweep(now.Add(time.Hour))
	if n := client.pool.size(); n != 1 || idleTo(t, client) != last {
		t.Errorf("%d connections kept, want the one that was used last", n)
	}
}

func TestTooManyConnectionsAreClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		closed := make(chan struct{})
		set := metrics.NewSet()
		client := startInMemory(t, ServerOptions{Handler: hangingHandler(closed), MaxConns: 1, Metrics: set}, ClientOptions{})
		a := openScript(t, t.Context(), client)
		if _, err := client.Open(t.Context(), "owner", &object.ReadRequest{}); !errors.Is(err, object.ErrUnreachable) {
			t.Errorf("error %v", err)
		}
		if n := count(set, "rookery_peer_connections_rejected_total"); n != 1 {
			t.Errorf("%d connections rejected, want 1", n)
		}
		a.Body.Close()
		<-closed
	})
}

// All dials are taken, so the requests queue. Each dial that ends then lets one of them go on.
func TestRequestsForStoredBytesGetAConnectionFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPool(1, time.Hour, func(*conn) bool { return true })
		for range maxDials {
			if _, err := p.get(t.Context(), "owner", false, false); err != nil {
				t.Fatal(err)
			}
		}
		offer := peerop.Offer{From: "asker"}
		requests := []*object.ReadRequest{{}, callOf(offer).ReadRequest, {}, {OnlyIfHave: true}}
		served := make(chan int, len(requests))
		for i, req := range requests {
			go func() {
				if _, err := p.get(t.Context(), "owner", false, isUrgent(req)); err != nil {
					t.Error(err)
				}
				served <- i
			}()
			synctest.Wait()
		}
		var got []int
		for range requests {
			p.dialed("owner")
			got = append(got, <-served)
		}
		if want := []int{1, 3, 0, 2}; !slices.Equal(got, want) {
			t.Errorf("the requests got connections in the order %v, want %v", got, want)
		}
	})
}
