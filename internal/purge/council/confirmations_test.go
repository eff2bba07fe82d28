package council

import (
	"bytes"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"
)

// tappedConn passes what a caller writes through a function, which must keep its length.
type tappedConn struct {
	net.Conn
	tap func([]byte) []byte
}

func (c tappedConn) Write(b []byte) (int, error) { return c.Conn.Write(c.tap(b)) }

// tap passes the requests between nodes through a function. Call it before the nodes start.
func (w *world) tap(tap func(from, to string, b []byte) []byte) {
	w.wire = func(from, to string) (ours, theirs net.Conn, err error) {
		ours, theirs, err = w.pipe(from, to)
		return &tappedConn{ours, func(b []byte) []byte { return tap(from, to, b) }}, theirs, err
	}
}

func TestABrokenLinkBetweenFollowersDelaysNoPurge(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.start(5)
		others := w.others(w.settle(5))
		w.split(others[0].name, others[1].name)
		for _, n := range others {
			if took := w.timePurge(n); took != 0 {
				t.Errorf("a purge through %s took %v, want no wait", n.name, took)
			}
		}
	})
}

func TestAPurgeCostsOneRequestBesideThoseOfRaft(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		var requests atomic.Int64
		w.tap(func(_, _ string, b []byte) []byte {
			if bytes.Contains(b, []byte(`{"Op":`)) && !bytes.Contains(b, []byte(opLease)) {
				requests.Add(1)
			}
			return b
		})
		w.start(9)
		writer := w.others(w.settle(5))[0]
		time.Sleep(testLease)
		requests.Store(0)
		r := w.purge(writer, "a", time.Minute)
		for _, n := range r.Nodes {
			if !n.Applied {
				t.Errorf("the report has %+v, want it applied", n)
			}
		}
		if got := requests.Load(); got != 1 || len(r.Nodes) != 9 {
			t.Errorf("got %d requests and %d nodes, want 1 and 9", got, len(r.Nodes))
		}
	})
}

func TestAnIdleCouncilCommitsOneTickForEachRenewal(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.start(1)
		for i := range 8 { // their first requests are spread over a second
			time.Sleep(1130 * time.Millisecond)
			w.join(fmt.Sprint("late-", i))
		}
		leader := w.settle(5)
		time.Sleep(testLease)
		before := leader.Status().Applied
		time.Sleep(2 * testLease)
		if ticks := leader.Status().Applied - before; ticks != 10 {
			t.Errorf("got %d entries in two leases, want 10", ticks)
		}
	})
}
