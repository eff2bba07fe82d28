package inprocess

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"time"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
	"rookery/internal/testkit/s3test"
)

// TestClientTLS checks that a node with a certificate serves HTTP/2 over TLS and refuses plain
// HTTP, uses the latest certificate in the files, and does not start without a valid pair.
func TestClientTLS(t *testing.T) {
	dir := t.TempDir()
	files := certtest.Write(t, dir, 1, time.Now().Add(time.Hour))
	c := newCluster(t, 1, func(cfg *config.Config, o *run.Options) {
		o.FileInterval = 20 * time.Millisecond
		cfg.Server.TLS = &config.TLS{Cert: files.Cert, Key: files.Key, MinVersion: tls.VersionTLS12}
	})
	o := c.put("o", 3<<20+5, s3test.Meta{})
	u := c.target(0, o.Key)
	c.do(0, http.MethodGet, u, nil).StatusIs(http.StatusBadRequest)
	u.Scheme = "https"
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: files.Pool(t)}, ForceAttemptHTTP2: true}
	defer transport.CloseIdleConnections()
	response, err := (&http.Client{Transport: transport}).Get(u.String())
	testkit.Must(t, err)
	defer response.Body.Close()
	if n, err := o.CheckReader(response.Body, 0, o.Size); n != o.Size || err != nil || response.Proto != "HTTP/2.0" {
		t.Errorf("%s, %d bytes, %v", response.Proto, n, err)
	}

	shown := func() int64 {
		conn, err := tls.Dial("tcp", u.Host, &tls.Config{InsecureSkipVerify: true})
		testkit.Must(t, err)
		defer conn.Close()
		return conn.ConnectionState().PeerCertificates[0].SerialNumber.Int64()
	}
	certtest.Write(t, dir, 2, time.Now().Add(time.Hour))
	testkit.Until(t, "the new certificate is used", func() bool { return shown() == 2 })
	certtest.Write(t, dir, 3, time.Now().Add(-time.Hour))
	testkit.Until(t, "an expired certificate is refused",
		func() bool { return c.metrics(0)[`rookery_file_reload_errors_total{files="server_tls"}`] == 1 })
	if got := shown(); got != 2 {
		t.Errorf("certificate %d is used", got)
	}

	broken := c.config(0)
	broken.Server.TLS = &config.TLS{Cert: files.Cert, Key: files.Cert}
	if err := run.Check(t.Context(), broken); err == nil || !strings.Contains(err.Error(), "server.tls: "+files.Cert) {
		t.Errorf("a certificate without its key: %v", err)
	}
}

// TestIPFilters checks that the client's address is taken from trusted proxies, and that the
// filters apply before any lookup. Probes are answered for every address.
func TestIPFilters(t *testing.T) {
	c := newCluster(t, 1, func(cfg *config.Config, _ *run.Options) {
		cfg.Server.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
		cfg.Server.IPFilter.Block = []netip.Prefix{netip.MustParsePrefix("192.0.2.66/32")}
		cfg.Buckets[0].IPFilter.Allow = []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}
	})
	o := c.put("o", 1000, s3test.Meta{})
	u := c.target(0, o.Key)
	nowhere := *u
	nowhere.Path = "/nowhere/o"
	for _, at := range []struct {
		u      *url.URL
		xff    string
		status int
	}{
		{u, "192.0.2.1", 200},
		{u, "198.51.100.1", 403},
		{u, "192.0.2.1, 198.51.100.1", 403},
		{u, "192.0.2.66", 403},
		{u, "garbage", 403},
		{u, "", 403},
		{&nowhere, "192.0.2.1", 404},
		{&nowhere, "192.0.2.66", 403},
	} {
		header := http.Header{}
		if at.xff != "" {
			header.Set("X-Forwarded-For", at.xff)
		}
		response := c.do(0, http.MethodGet, at.u, header)
		if response.Status != at.status || at.status == 403 && !strings.Contains(response.Text(), "<Code>AccessDenied</Code>") {
			t.Errorf("%s from %q: %s, want %d: %s", at.u.Path, at.xff, response, at.status, response.Text())
		}
	}
	c.requests(o.Key, 0, 1)
	health := *u
	health.Path = "/health"
	c.do(0, http.MethodGet, &health, http.Header{"X-Forwarded-For": {"192.0.2.66"}}).StatusIs(200)
	if lines := c.logged(0, "request", map[string]any{"remote": "198.51.100.1", "status": 403.0}); len(lines) != 2 {
		t.Errorf("%d lines of the access log tell the client's address, want 2", len(lines))
	}
	if lines := c.logged(0, "request", map[string]any{"remote": "192.0.2.1", "status": 200.0}); len(lines) != 1 {
		t.Errorf("%d lines of the access log tell the client's address, want 1", len(lines))
	}
}

// TestProxyProtocol checks that the address in a load balancer's PROXY header is used for IP
// filters, limits and the log, and decides whether X-Forwarded-For is trusted.
func TestProxyProtocol(t *testing.T) {
	c := newCluster(t, 1, func(cfg *config.Config, _ *run.Options) {
		cfg.Server.ProxyProtocol = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
		cfg.Server.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("192.0.2.9/32")}
		cfg.Server.IPFilter.Block = []netip.Prefix{netip.MustParsePrefix("192.0.2.66/32")}
		cfg.Buckets[0].IPFilter.Allow = []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}
	})
	o := c.put("o", 300_000, s3test.Meta{})
	for _, at := range []struct {
		header, xff string
		status      int
		remote      string
	}{
		{"PROXY TCP4 192.0.2.1 10.0.0.1 4097 80\r\n", "", 200, "192.0.2.1:4097"},
		// X-Forwarded-For from an untrusted address is ignored
		{"PROXY TCP4 192.0.2.1 10.0.0.1 4098 80\r\n", "198.51.100.1", 200, "192.0.2.1:4098"},
		{"PROXY TCP4 192.0.2.66 10.0.0.1 4097 80\r\n", "", 403, "192.0.2.66:4097"},
		{"PROXY TCP6 2001:db8::1 ::1 4097 80\r\n", "", 403, "[2001:db8::1]:4097"},
		{"PROXY TCP4 192.0.2.9 10.0.0.1 4097 80\r\n", "192.0.2.66", 403, "192.0.2.66"},
		{"PROXY TCP4 192.0.2.9 10.0.0.1 4097 80\r\n", "192.0.2.2", 200, "192.0.2.2"},
		{"", "", 0, ""},
	} {
		text := at.header + "GET /" + bucket + "/" + o.Key +
			" HTTP/1.1\r\nHost: h\r\nX-Forwarded-For: " + at.xff + "\r\nConnection: close\r\n\r\n"
		if at.xff == "" {
			text = strings.Replace(text, "X-Forwarded-For: \r\n", "", 1)
		}
		replies := exchange(t, c.Address(0), text, false)
		switch {
		case at.status == 0 && len(replies) != 0:
			t.Errorf("without a header: %d", replies[0].Status)
		case at.status == 0:
		case len(replies) != 1 || replies[0].Status != at.status:
			t.Errorf("%q, %q: %+v, want %d", at.header, at.xff, replies, at.status)
		case len(c.logged(0, "request", map[string]any{"remote": at.remote, "status": float64(at.status)})) != 1:
			t.Errorf("%q, %q: no entry for %s", at.header, at.xff, at.remote)
		case at.status == 200:
			wantObject(t, replies[0], o)
		}
	}
	c.requests(o.Key, 0, 1)
}

// TestProxyProtocolFromHAProxy uses Debian's haproxy with both versions of the PROXY protocol.
func TestProxyProtocolFromHAProxy(t *testing.T) {
	needFronts(t, "haproxy")
	for _, version := range []string{" send-proxy", " send-proxy-v2"} {
		c := newCluster(t, 1, func(cfg *config.Config, _ *run.Options) {
			cfg.Server.ProxyProtocol = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
		})
		o := c.put("o", 300_000, s3test.Meta{})
		p := &proxy{name: "haproxy", program: "haproxy"}
		p.start(t, c.Address(0)+version)
		conn, err := net.Dial("tcp", p.address)
		testkit.Must(t, err)
		defer conn.Close()
		own := conn.LocalAddr().String()
		transport := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return conn, nil }}
		response, err := (&http.Client{Transport: transport}).Get("http://" + p.address + "/" + bucket + "/" + o.Key)
		testkit.Must(t, err)
		defer response.Body.Close()
		if n, err := o.CheckReader(response.Body, 0, o.Size); n != o.Size || err != nil {
			t.Errorf("%s: %s, %d bytes, %v", version, response.Status, n, err)
		}
		testkit.Until(t, "the request of "+own+" is in the log", func() bool {
			return len(c.logged(0, "request", map[string]any{"remote": own, "status": 200.0})) == 1
		})
		p.stop()
	}
}
