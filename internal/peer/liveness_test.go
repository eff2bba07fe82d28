package peer

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
)

// startStopped is startPiped with an owner that can be stopped. Like with SIGSTOP,
// connections to it still succeed, but nothing reads from them.
func startStopped(t *testing.T) (c *Client, stopped *atomic.Bool) {
	c, _ = startPiped(t, holder(testObject(100)))
	stopped = new(atomic.Bool)
	dial := c.opts.Dial
	c.opts.Dial = func(ctx context.Context, addr string, timeout time.Duration) (net.Conn, error) {
		if stopped.Load() {
			near, _ := net.Pipe()
			return near, nil
		}
		return dial(ctx, addr, timeout)
	}
	stopped.Store(true)
	return c, stopped
}

func headOf(t *testing.T, c *Client) error {
	a, err := c.Open(t.Context(), "owner", &object.ReadRequest{HeadOnly: true})
	if err == nil && a.Body != nil {
		t.Error("an info has a body")
	}
	return err
}

func wantUnreachable(t *testing.T, err error) {
	t.Helper()
	if !errors.Is(err, object.ErrUnreachable) {
		t.Errorf("%v, want unreachable", err)
	}
}

func TestAHungNodeDelaysOneRequestASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, stopped := startStopped(t)
		within(t, 3*time.Second, func() { wantUnreachable(t, headOf(t, client)) })
		within(t, 0, func() {
			for range 10 {
				wantUnreachable(t, headOf(t, client))
			}
		})

		time.Sleep(time.Second)
		var probe sync.WaitGroup
		probe.Go(func() {
			within(t, 3*time.Second, func() { wantUnreachable(t, headOf(t, client)) })
		})
		synctest.Wait()
		within(t, 0, func() { wantUnreachable(t, headOf(t, client)) })
		probe.Wait()

		stopped.Store(false)
		within(t, 0, func() { wantUnreachable(t, headOf(t, client)) })
		time.Sleep(time.Second)
		within(t, 0, func() {
			for range 10 {
				if err := headOf(t, client); err != nil {
					t.Error(err)
				}
			}
		})
		if found, skipped := client.liveness.found.Get(), client.liveness.skipped.Get(); found != 1 || skipped != 12 {
			t.Errorf("%d silences, %d requests skipped, want 1 and 12", found, skipped)
		}
	})
}

// TestOldKeepalivesAreIgnored reads data and keep-alives that a node had sent before it
// hung, as a slow reader does. They must not make the client wait for the node.
func TestOldKeepalivesAreIgnored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, _ := startStopped(t)
		const frames, bytes = 12, 1000
		var sent []byte
		for range frames {
			data := make([]byte, headerBytes+sumsBytes+bytes)
			sealData(data, 0, frameData)
			sent = append(beginFrame(sent, frameWait), data...)
		}
		raw := newCanned(sent)
		conn := &conn{frameConn: frameConn{Conn: raw, raw: raw}, node: "owner", credentials: client.opts.Identity.latest()}
		client.pool.add(conn)
		b := client.start(t.Context(), conn)
		defer b.Close()
		b.left = 2 * frames * bytes
		var slow sync.WaitGroup
		slow.Go(func() {
			for range frames {
				if n, err := b.Read(make([]byte, bytes)); n != bytes || err != nil {
					t.Error(n, err)
				}
				time.Sleep(time.Second)
			}
		})
		within(t, 3*time.Second, func() { wantUnreachable(t, headOf(t, client)) })
		within(t, 0, func() { wantUnreachable(t, headOf(t, client)) })
		slow.Wait()
	})
}

// TestACanceledProbeAllowsAnother cancels a probe. The next request must be a probe
// again.
func TestACanceledProbeAllowsAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, stopped := startStopped(t)
		wantUnreachable(t, headOf(t, client))
		time.Sleep(time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := client.Open(ctx, "owner", &object.ReadRequest{HeadOnly: true}); !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
		stopped.Store(false)
		if err := headOf(t, client); err != nil {
			t.Error(err)
		}
	})
}

func TestAClosedPortMarksANodeSilent(t *testing.T) {
	addr := closedPort(t)
	set := metrics.NewSet()
	var shift atomic.Int64
	client := startClient(t, addr, ClientOptions{Metrics: set, Now: func() time.Time {
		return time.Now().Add(time.Duration(shift.Load()))
	}})
	wantUnreachable(t, headOf(t, client))
	shift.Store(-int64(time.Hour)) // otherwise silenceMemory could pass on a busy machine
	for range 10 {
		wantUnreachable(t, headOf(t, client))
	}
	if n := count(set, "rookery_peer_dials_total"); n != 1 {
		t.Errorf("%d dials, want 1", n)
	}
	startServer(t, ServerOptions{Listener: listenAt(t, addr), Handler: holder(testObject(100))})
	shift.Store(int64(silenceMemory))
	if err := headOf(t, client); err != nil {
		t.Error(err)
	}
}

// TestAStoppedProcessIsMarkedSilent uses a listener without a server: the kernel still
// accepts connections, as for a stopped process.
func TestAStoppedProcessIsMarkedSilent(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	set := metrics.NewSet()
	var shift atomic.Int64
	client := startClient(t, l.Addr().String(), ClientOptions{
		Metrics: set, FirstByte: 50 * time.Millisecond,
		Now: func() time.Time { return time.Now().Add(time.Duration(shift.Load())) },
	})
	wantUnreachable(t, headOf(t, client))
	shift.Add(-int64(time.Hour)) // otherwise silenceMemory could pass on a busy machine
	for range 10 {
		wantUnreachable(t, headOf(t, client))
	}
	if n := count(set, "rookery_peer_dials_total"); n != 1 {
		t.Errorf("%d dials, want 1", n)
	}
	shift.Add(int64(time.Hour + silenceMemory))
	wantUnreachable(t, headOf(t, client))
	if n := count(set, "rookery_peer_dials_total"); n != 2 {
		t.Errorf("%d dials after a second, want 2", n)
	}
}

func TestALostNodeIsDetectedAfterTheConnectTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := NewClient(ClientOptions{
			Self: "asker", Identity: identity(t, "asker"), Resolve: func(string) (string, bool) { return "", true },
			Dial: func(_ context.Context, _ string, timeout time.Duration) (net.Conn, error) {
				time.Sleep(timeout)
				return nil, os.ErrDeadlineExceeded
			},
		})
		defer client.Close()
		var requests sync.WaitGroup
		for range 100 { // eight requests dial, and the others wait no longer than these
			requests.Go(func() {
				within(t, 250*time.Millisecond, func() { wantUnreachable(t, headOf(t, client)) })
			})
		}
		requests.Wait()
	})
}

// TestDialIsRetriedWhileTheNodeIsAlive makes dials time out while the owner sends
// keep-alives on another connection. The cause is then load, not a dead node.
func TestDialIsRetriedWhileTheNodeIsAlive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		busy := make(chan struct{})
		o := testObject(100)
		client, _ := startPiped(t, func(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
			if req.RequestID == "first" {
				<-busy
			}
			return holder(o)(ctx, req)
		})
		var first sync.WaitGroup
		first.Go(func() {
			if _, err := client.Open(t.Context(), "owner", &object.ReadRequest{HeadOnly: true, RequestID: "first"}); err != nil {
				t.Error(err)
			}
		})
		time.Sleep(100 * time.Millisecond)
		synctest.Wait()
		dial, left := client.opts.Dial, 3
		client.opts.Dial = func(ctx context.Context, addr string, timeout time.Duration) (net.Conn, error) {
			if left--; left >= 0 {
				time.Sleep(timeout)
				return nil, os.ErrDeadlineExceeded
			}
			return dial(ctx, addr, timeout)
		}
		within(t, 750*time.Millisecond, func() {
			if err := headOf(t, client); err != nil {
				t.Error(err)
			}
		})
		close(busy)
		first.Wait()
	})
}

// TestASilentConnectionToALiveNode keeps one connection silent for 12 s while others show
// that the node is alive.
func TestASilentConnectionToALiveNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := testObject(100)
		client, _ := startFrozen(t, func(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
			switch req.RequestID {
			case "slow":
				time.Sleep(12 * time.Second)
			case "never":
				<-ctx.Done()
			}
			return holder(o)(ctx, req)
		})
		var slow sync.WaitGroup
		slow.Go(func() {
			a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o), RequestID: "slow"})
			if err != nil {
				t.Error(err)
				return
			}
			checkResult(t, a, o, 0, o.Size)
		})
		for range 13 {
			time.Sleep(time.Second)
			if err := headOf(t, client); err != nil {
				t.Error(err)
			}
		}
		slow.Wait()
		// There is a limit to the wait: 3 s on the pooled connection, and 15 s on a new one.
		slow.Go(func() {
			within(t, 18*time.Second, func() {
				_, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o), RequestID: "never"})
				wantUnreachable(t, err)
			})
		})
		for range 19 {
			time.Sleep(time.Second)
			_ = headOf(t, client)
		}
		slow.Wait()
	})
}

// TestASilentConnectionDoesNotMakeANodeSilent lets a request time out after the node's
// last sign of life elsewhere. The node is not marked as silent, because it had no other
// request since.
func TestASilentConnectionDoesNotMakeANodeSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, _ := startFrozen(t, func(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
			if req.RequestID == "never" {
				<-ctx.Done()
			}
			return holder(testObject(100))(ctx, req)
		})
		var never sync.WaitGroup
		never.Go(func() {
			within(t, 4*time.Second, func() {
				_, err := client.Open(t.Context(), "owner", &object.ReadRequest{RequestID: "never"})
				wantUnreachable(t, err)
			})
		})
		time.Sleep(time.Second)
		if err := headOf(t, client); err != nil {
			t.Error(err)
		}
		never.Wait()
		within(t, 0, func() {
			if err := headOf(t, client); err != nil {
				t.Error(err)
			}
		})
	})
}

func TestConcurrentDialsAreBounded(t *testing.T) {
	o := testObject(100)
	release := make(chan struct{})
	s := startServer(t, ServerOptions{Handler: handlerFunc(func(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
		<-release
		return holder(o)(ctx, req)
	})})
	var now, most, dials atomic.Int64
	client := startClient(t, s.Addr().String(),
		ClientOptions{Dial: func(ctx context.Context, addr string, timeout time.Duration) (net.Conn, error) {
			dials.Add(1)
			n := now.Add(1)
			for m := most.Load(); n > m && !most.CompareAndSwap(m, n); m = most.Load() {
			}
			conn, err := dialTCP(ctx, addr, timeout)
			now.Add(-1)
			return conn, err
		}})
	const crowd = 200
	var requests sync.WaitGroup
	for i := range crowd {
		requests.Go(func() {
			if i == crowd/2 {
				close(release) // half of the requests are in progress: answer them, so that the others get connections
			}
			a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
			if err != nil {
				t.Error(err)
				return
			}
			checkResult(t, a, o, 0, o.Size)
		})
	}
	requests.Wait()
	if most.Load() > maxDials || dials.Load() > crowd {
		t.Errorf("%d connections made, %d at once, want %d at most", dials.Load(), most.Load(), maxDials)
	}
	if n := len(client.pool.queues["owner"].waiting); n != 0 || client.pool.queues["owner"].dialing != 0 {
		t.Errorf("%d wait, %d dial", n, client.pool.queues["owner"].dialing)
	}
}

// TestACanceledWaiterPassesItsTurnOn cancels waiting requests that have just got a
// connection or the right to dial.
func TestACanceledWaiterPassesItsTurnOn(t *testing.T) {
	p := newPool(1, time.Minute, func(*conn) bool { return true })
	for range maxDials {
		if c, err := p.get(t.Context(), "n", false, false); c != nil || err != nil {
			t.Fatal(c, err)
		}
	}
	near, far := net.Pipe()
	defer far.Close()
	c := &conn{frameConn: frameConn{Conn: near, raw: near}, node: "n"}
	p.add(c)
	gone, grants := make(chan grant, 1), make(chan grant, 1)
	q := p.queues["n"]
	q.waiting = []waiter{{granted: gone}, {granted: grants}}
	p.put(c, time.Now())
	p.leaveQueue("n", gone)
	if got := <-grants; got.conn != c {
		t.Error("the connection is lost")
	}
	q.waiting = []waiter{{granted: gone}, {granted: grants}}
	p.dialed("n")
	p.leaveQueue("n", gone)
	if got := <-grants; got != (grant{}) || q.dialing != maxDials {
		t.Errorf("the right to dial is lost: %d dial", q.dialing)
	}
	q.waiting = []waiter{{granted: gone}}
	p.leaveQueue("n", gone)
	if len(q.waiting) != 0 {
		t.Error("the canceled request is still in the queue")
	}
	p.close()
	if _, err := io.ReadAll(far); err != nil {
		t.Error(err)
	}
}
