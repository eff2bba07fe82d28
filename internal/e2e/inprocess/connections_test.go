package inprocess

import (
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// TestConnectionLimits checks that idle connections are closed to make room for new ones, but
// not those with a running answer. A reload changes the limits.
func TestConnectionLimits(t *testing.T) {
	const most = 3
	bound := func(total, ofAddress int) file {
		return func(cfg *config.Config) error {
			cfg.Server.MaxConnections, cfg.Server.MaxConnectionsPerAddress = total, ofAddress
			return nil
		}
	}
	c := newReloading(t, 1, bound(most, 0))
	o, large := c.put("o", 1000, s3test.Meta{}), c.put("large", 64*mib, s3test.Meta{})
	reading := c.mustBegin(t.Context(), 0, large)
	defer reading.Body.Close()
	silent := func() net.Conn {
		conn, err := net.Dial("tcp", c.Address(0))
		testkit.Must(t, err)
		t.Cleanup(func() { conn.Close() })
		_ = conn.SetDeadline(time.Now().Add(20 * time.Second))
		_, _ = io.WriteString(conn, "GET / HTTP/1.1\r\nX: ") // the write may fail if the connection was closed; this is checked below
		return conn
	}
	all := make([]net.Conn, 20)
	for i := range all {
		all[i] = silent()
	}
	c.read(0, o)
	for _, conn := range all[:len(all)-most+2] {
		if _, err := io.Copy(io.Discard, conn); err != nil && !strings.Contains(err.Error(), "reset") {
			t.Errorf("a silent connection stays: %v", err)
		}
	}
	page := c.metrics(0)
	open := page[`rookery_connections{state="busy"}`] + page[`rookery_connections{state="waiting"}`]
	if open != most || page["rookery_connections_max"] != most {
		t.Errorf("%v are open of %v, want %d", open, page["rookery_connections_max"], most)
	}
	if n := page[`rookery_limits_hit_total{limit="connections"}`]; n != float64(len(all)+2-most) {
		t.Errorf("%v counted", n)
	}

	if done := c.reload(0, bound(1000, 2)); strings.Join(done.Changed, " ") != "server.max_connections server.max_connections_per_address" {
		t.Errorf("changed: %v", done.Changed)
	}
	refused := silent()
	if n, err := io.Copy(io.Discard, refused); n != 0 || err != nil && !strings.Contains(err.Error(), "reset") {
		t.Errorf("one more of an address that has three: %d bytes, %v", n, err)
	}
	if n, err := large.CheckReader(reading.Body, 0, large.Size); n != large.Size || err != nil || reading.StatusCode != http.StatusOK {
		t.Errorf("the running answer: %d bytes, %v", n, err)
	}
}

// TestConnectionsAreLimitedByOpenFiles checks that the number of connections is limited by the
// number of files that the process may open, with a warning if more are configured.
func TestConnectionsAreLimitedByOpenFiles(t *testing.T) {
	const configured = 10_000_000
	c := newCluster(t, 1, func(cfg *config.Config, _ *run.Options) { cfg.Server.MaxConnections = configured })
	cfg := c.Nodes[0].Config()
	got, most := int(c.metrics(0)["rookery_connections_max"]), run.ConnectionsWithin(cfg, run.OpenFiles())
	if got != min(configured, most) {
		t.Errorf("%d connections, want %d", got, min(configured, most))
	}
	const warning = "server.max_connections is reduced: the process may not open enough files (ulimit -n, LimitNOFILE)"
	if said := len(c.logged(0, warning, map[string]any{"instead": float64(most)})) == 1; said != (most < configured) {
		t.Errorf("warned: %v, of %d", said, most)
	}
	cfg = c.config(0) // with 1 GiB on disk, one bucket, and memory for 96 bodies from S3
	if got := int(newCluster(t, 1, nil).metrics(0)["rookery_connections_max"]); got != min(2048+512,
		run.ConnectionsWithin(cfg, run.OpenFiles())) {
		t.Errorf("%d connections where none are configured", got)
	}
	const fixed, growth = 1024 + 32 + 50 + 96, 2 * 64 // growth takes at most a quarter of the rest
	for files, want := range map[int]int{65536: (65536 - fixed - growth) / 2, fixed + 400: 300 / 2, 1024: 64} {
		if got := run.ConnectionsWithin(cfg, files); got != want {
			t.Errorf("with %d files: %d, want %d", files, got, want)
		}
	}
}

// TestSlowReadersUseLittleKernelMemory reads nothing of a large answer. Only little of it may
// be buffered in the kernel. Otherwise thousands of such clients could use all of the machine's
// memory for TCP.
func TestSlowReadersUseLittleKernelMemory(t *testing.T) {
	c := newCluster(t, 1, func(cfg *config.Config, _ *run.Options) {
		cfg.Server.Timeouts.Stall, cfg.Server.MinRate = time.Second, 0
	})
	large := c.put("large", 32*mib, s3test.Meta{})
	c.read(0, large)
	sent := func() (bytes float64) {
		for series, value := range c.metrics(0) {
			if strings.HasPrefix(series, "rookery_sent_bytes_total") {
				bytes += value
			}
		}
		return bytes
	}
	testkit.Until(t, "the first read is counted", func() bool { return sent() == 32*mib })
	conn, err := net.Dial("tcp", c.Address(0))
	testkit.Must(t, err)
	defer conn.Close()
	testkit.Must(t, conn.(*net.TCPConn).SetReadBuffer(4<<10))
	if _, err := io.WriteString(conn, "GET /"+bucket+"/large HTTP/1.1\r\nHost: h\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	testkit.Until(t, "the client is left", func() bool { return c.metrics(0)[`rookery_bodies_aborted_total{reason="slow"}`] == 1 })
	if took := sent() - 32*mib; took == 0 || took > mib {
		t.Errorf("the kernel took %.0f bytes, want 1 MiB at the most", took)
	}
}
