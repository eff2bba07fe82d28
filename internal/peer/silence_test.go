package peer

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
)

// stuckConn is a connection that delivers nothing while stuck is set, and reports no error.
type stuckConn struct {
	net.Conn
	stuck *atomic.Bool
}

func (c stuckConn) Write(p []byte) (int, error) {
	if c.stuck.Load() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

// startWithStuckConnection returns a client whose only idle connection is stuck. New ones work.
func startWithStuckConnection(t *testing.T, h handlerFunc) *Client {
	c, _ := startPiped(t, h)
	dial, stuck := c.opts.Dial, new(atomic.Bool)
	c.opts.Dial = func(ctx context.Context, addr string, timeout time.Duration) (net.Conn, error) {
		conn, err := dial(ctx, addr, timeout)
		return stuckConn{conn, stuck}, err
	}
	if err := headOf(t, c); err != nil {
		t.Fatal(err)
	}
	c.opts.Dial = dial
	stuck.Store(true)
	return c
}

// After a network fault, a kept connection may stay silent for many seconds while new ones work.
func TestARequestLeavesAStuckConnection(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name    string
		others  []time.Duration // when the node answers other requests
		took    time.Duration
		retries uint64 // 0: the node counts as unreachable
	}{
		{"the node answers all the time", []time.Duration{100 * ms, 1000 * ms, 2900 * ms, 4000 * ms, 6000 * ms}, 3000 * ms, 1},
		{"the node answers once, late", []time.Duration{1600 * ms}, 3000 * ms, 1},
		{"the node answers rarely", []time.Duration{1400 * ms, 4000 * ms}, 4400 * ms, 1},
		{"the node may have stopped soon after the request", []time.Duration{100 * ms}, 3100 * ms, 0},
		{"the node may have stopped before the request", nil, 3000 * ms, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := testObject(100_000)
				client := startWithStuckConnection(t, holder(o))
				var others sync.WaitGroup
				defer others.Wait()
				for _, at := range c.others {
					others.Go(func() {
						time.Sleep(at)
						if err := headOf(t, client); err != nil {
							t.Error(err)
						}
					})
				}
				within(t, c.took, func() {
					switch a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)}); {
					case c.retries == 0:
						wantUnreachable(t, err)
					case err != nil:
						t.Error(err)
					default:
						checkResult(t, a, o, 0, o.Size)
					}
				})
				if got := client.retried.Get(); got != c.retries {
					t.Errorf("%d retries, want %d", got, c.retries)
				}
			})
		})
	}
}

func TestBytesInTheSocketAreNoSilence(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	far, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer far.Close()
	near, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer near.Close()
	l := newLink(near, nil, time.Minute)
	if _, err := far.Write([]byte("ab")); err != nil {
		t.Fatal(err)
	}
	for _, want := range []bool{true, false} {
		if _, err := l.Read(make([]byte, 1)); err != nil || l.hasUnread() != want {
			t.Errorf("error %v; unread bytes: %v, want %v", err, l.hasUnread(), want)
		}
	}
}
