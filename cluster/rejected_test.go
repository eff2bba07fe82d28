package cluster

import (
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"
)

// TestForeignPacketsDoNotDisturb sends garbage, nothing, and gossip with a foreign key.
// None may join or disturb the cluster.
func TestForeignPacketsDoNotDisturb(t *testing.T) {
	w := newTestCluster(t)
	nodes := w.ready(nil, "rook-0", "rook-1")
	address := nodes[0].Self().GossipAddress
	for range 300 {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close() // all stay open and silent
	}
	udp, err := net.Dial("udp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer udp.Close()
	for _, packet := range []string{
		"", "x", "\x00\x01\x02\x03", "\x01" + strings.Repeat("a", 60),
		"\xf4\x04prod" + strings.Repeat("a", 60), strings.Repeat("\xff", 1400),
	} {
		if _, err := udp.Write([]byte(packet)); err != nil {
			t.Fatal(err)
		}
		conn, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(conn, packet); err != nil {
			t.Fatal(err)
		}
		_ = conn.(*net.TCPConn).CloseWrite()
		_, _ = io.Copy(io.Discard, conn)
		conn.Close()
	}
	late := w.start("rook-2", []string{address}, nil)
	w.set(late, Ready)
	for _, n := range append(nodes, late) {
		w.awaitRing(n, "rook-0", "rook-1", "rook-2")
	}
}

func TestRejectedGossipIsLoggedOnceAMinute(t *testing.T) {
	now := time.Unix(1_700_000_000, 0)
	var l lines
	o := &Options{Now: func() time.Time { return now }, Log: slog.New(&l), Metrics: metrics.NewSet()}
	to := gossipLog(o.Log, newRejected(o))
	print10 := func() {
		for range 10 {
			to.Print("[ERR] memberlist: Decrypt packet failed: no installed keys could decrypt the message from=10.0.0.9:1")
		}
	}
	print10()
	now = now.Add(rejectedPause - 1)
	print10()
	if n := l.count("WARN"); n != 1 {
		t.Errorf("logged %d times within a minute", n)
	}
	now = now.Add(1)
	print10()
	if n := l.count("WARN gossip refused: none of this node's gossip keys decrypts it"); n != 2 {
		t.Errorf("logged %d times, want 2", n)
	}
	if n := o.Metrics.GetOrCreateCounter(`rookery_gossip_refused_total{reason="key"}`).Get(); n != 30 {
		t.Errorf("%d counted", n)
	}
}
