package dialer

import (
	"context"
	"testing"
	"time"
)

func TestOldConnectionsRetireAtDifferentTimes(t *testing.T) {
	h := newHost(t, "127.0.0.1", "127.0.0.1")
	var conns []*Conn
	for range 40 {
		conns = append(conns, h.dial())
	}
	opened := h.clock
	for _, c := range []struct {
		age         time.Duration
		least, most int
	}{{minLifetime - 1, 0, 0}, {minLifetime * 3 / 2, 10, 30}, {2 * minLifetime, 40, 40}} {
		h.clock = opened.Add(c.age)
		retired := 0
		for _, conn := range conns {
			if conn.IsRetired() {
				retired++
			}
		}
		if retired < c.least || retired > c.most {
			t.Errorf("after %v: got %d retired connections, want %d to %d", c.age, retired, c.least, c.most)
		}
	}
}

func TestWhichExchangesAreFailures(t *testing.T) {
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	for _, c := range []struct {
		name                  string
		status                int // 0: no response
		wait                  time.Duration
		isReused, isCancelled bool
		want                  bool
	}{
		{name: "a slow 200", status: 200, wait: 10 * silentAfter},
		{name: "404", status: 404},
		{name: "500", status: 500, want: true},
		{name: "501", status: 501},
		{name: "502", status: 502, want: true},
		{name: "503", status: 503},
		{name: "504", status: 504, want: true},
		{name: "a new connection ends", want: true},
		{name: "a kept connection ends", isReused: true},
		{name: "a kept connection ends after a silence", isReused: true, wait: silentAfter, want: true},
		{name: "the caller leaves", isCancelled: true},
		{name: "the caller leaves after a silence", isCancelled: true, wait: silentAfter, want: true},
	} {
		h := newHost(t, "127.0.0.1", "127.0.0.1")
		conn := h.dial()
		x := conn.Begin(c.isReused)
		h.clock = h.clock.Add(c.wait)
		switch {
		case c.status != 0:
			x.Responded(c.status)
		case c.isCancelled:
			x.Aborted(cancelled)
		default:
			x.Aborted(t.Context())
		}
		if isAvoided := len(h.failures.recent(h.clock)) > 0; isAvoided != c.want || conn.IsRetired() != c.want {
			t.Errorf("%s: got avoided %t and retired %t, want %t", c.name, isAvoided, conn.IsRetired(), c.want)
		}
	}
}

func TestAFailureRetiresOtherConnectionsOnlyForABetterAddress(t *testing.T) {
	for _, c := range []struct {
		resolved, failed string
		want             bool
	}{
		{"127.0.0.1 127.0.0.2", "127.0.0.1", true},
		{"127.0.0.1 127.0.0.2", "127.0.0.2", false},
		{"127.0.0.1 127.0.0.2", "127.0.0.2 127.0.0.1", false},
		{"127.0.0.1", "127.0.0.1", false},
		{"127.0.0.1 ::1", "127.0.0.1", false}, // the other family may not work
	} {
		h := newHost(t, c.resolved, "127.0.0.1 127.0.0.2")
		conn := h.dialTo("127.0.0.1")
		h.clock = h.clock.Add(time.Second)
		h.fail(c.failed)
		if got := conn.IsRetired(); got != c.want {
			t.Errorf("%s, of which %s failed: got retired %t, want %t", c.resolved, c.failed, got, c.want)
		}
	}
}

func TestAnExchangeAllocatesNothing(t *testing.T) {
	h := newHost(t, three, three)
	conn := h.dialTo("127.0.0.1")
	h.fail("127.0.0.2")
	if got := testing.AllocsPerRun(100, func() { conn.Begin(!conn.IsRetired()).Responded(200) }); got != 0 {
		t.Errorf("got %v allocations, want 0", got)
	}
}
