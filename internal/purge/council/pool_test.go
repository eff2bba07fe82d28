package council

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"
)

// TestIdleConnections checks that the pool closes connections that are idle for long.
func TestIdleConnections(t *testing.T) {
	now := time.Unix(1_000, 0)
	dialled := 0
	p := newPool(func(context.Context, string, hello) (net.Conn, error) {
		dialled++
		ours, theirs := net.Pipe()
		t.Cleanup(func() { theirs.Close() })
		return ours, nil
	}, func() time.Time { return now })
	use := func(id string) net.Conn {
		conn, _, err := p.get(t.Context(), id, hello{})
		if err != nil {
			t.Fatal(err)
		}
		p.put(id, conn, true)
		return conn
	}
	gone, stays := use("gone"), use("stays")
	for range 4 {
		now = now.Add(idleFor / 2)
		if again := use("stays"); again != stays {
			t.Error("the pool has closed a connection in regular use")
		}
	}
	if err := gone.SetDeadline(now); err == nil || len(p.idle) != 1 || dialled != 2 {
		t.Errorf("after %v: %v, %d members, %d dialled", 2*idleFor, err, len(p.idle), dialled)
	}
	p.close()
	if err := stays.SetDeadline(now); err == nil {
		t.Error("close left a connection open")
	}
	if _, _, err := p.get(t.Context(), "stays", hello{}); !errors.Is(err, errClosed) {
		t.Errorf("get from a closed pool: %v", err)
	}
}

func TestBurstsReuseTheirConnectionsUntilOneFails(t *testing.T) {
	const burst = 96
	dials := 0
	p := newPool(func(context.Context, string, hello) (net.Conn, error) {
		dials++
		conn, _ := net.Pipe()
		return conn, nil
	}, time.Now)
	defer p.close()
	for round, want := range []int{burst, 0, burst - maxDoubtful} {
		dials = 0
		conns := make([]net.Conn, burst)
		for i := range conns {
			conns[i], _, _ = p.get(t.Context(), "leader", hello{})
		}
		for i, conn := range conns {
			p.put("leader", conn, round == 0 || i < burst-1)
		}
		if dials != want {
			t.Errorf("burst %d opened %d connections, want %d", round, dials, want)
		}
	}
}
