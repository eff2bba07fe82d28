package gateway_test

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/gateway"
	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
	"rookery/internal/testkit/gatewaytest"
)

// door is a server with limited connections. It answers /held when the test releases it.
type door struct {
	serve.Reader // Query is not called
	t            *testing.T
	set          *metrics.Set
	connections  *gateway.Connections
	address      string
	trusted      *tls.Config // nil without TLS
	held         chan struct{}
	letGo        chan struct{}
}

func newDoor(t *testing.T, secure bool, b gateway.ConnectionBounds) *door {
	t.Helper()
	d := &door{t: t, set: metrics.NewSet(), held: make(chan struct{}), letGo: make(chan struct{})}
	o := gateway.ServerOptions{}
	if secure {
		files := certtest.Write(t, t.TempDir(), 1, time.Now().Add(time.Hour))
		o.TLS, d.trusted = gatewaytest.Certified(t, &files), &tls.Config{RootCAs: files.Pool(t)}
	}
	policy := serve.Policy{Routes: []serve.Route{{Bucket: "b", PathPrefix: "/"}}}
	core, err := gatewaytest.NewCore(gatewaytest.Options{Reader: d, Policy: policy})
	if err != nil {
		t.Fatal(err)
	}
	server := gateway.NewServer(core.Handler(), o)
	d.connections = gateway.NewConnections(d.set)
	d.connections.Bound(b)
	ln := gatewaytest.Listen(t)
	d.address = ln.Addr().String()
	proxied := gateway.ProxyListener(ln, gateway.ProxyOptions{From: networks("127.0.0.9/32"), Timeout: time.Minute})
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = gatewaytest.ServeOn(core, server, d.connections.Listener(proxied))
	}()
	t.Cleanup(func() {
		server.Close()
		if <-done; t.Failed() {
			return
		}
		testkit.Until(t, "no connection counts any more", func() bool { return d.open("busy") == 0 && d.open("waiting") == 0 })
	})
	return d
}

// Open implements serve.Reader.
func (d *door) Open(_ context.Context, req *object.ReadRequest) (*object.Result, error) {
	if req.Key.Name == "held" {
		select {
		case d.held <- struct{}{}:
			<-d.letGo
		case <-d.letGo:
		}
	}
	a := &object.Result{Info: object.Info{Size: 6}}
	a.SetBytes(0, []byte("served"))
	return a, nil
}

func networks(list ...string) *auth.Networks {
	var all []netip.Prefix
	for _, text := range list {
		all = append(all, netip.MustParsePrefix(text))
	}
	return auth.NewNetworks(all)
}

func (d *door) open(state string) int {
	return int(d.set.GetOrCreateGauge(`rookery_connections{state="`+state+`"}`, nil).Get())
}

func (d *door) hit(limit string) int {
	return int(d.set.GetOrCreateCounter(`rookery_limits_hit_total{limit="` + limit + `"}`).Get())
}

// visitor is a client with one connection.
type visitor struct {
	client *http.Client
	url    string
	ended  chan struct{} // closed when the server closes the connection
}

// watched starts to watch for the end of a connection.
type watched struct {
	net.Conn
	once  sync.Once
	ended chan struct{}
}

func (w *watched) Read(p []byte) (int, error) {
	n, err := w.Conn.Read(p)
	if err != nil {
		w.once.Do(func() { close(w.ended) })
	}
	return n, err
}

func (d *door) visitor(http2 bool) *visitor {
	v := &visitor{url: "http://" + d.address, ended: make(chan struct{})}
	transport := &http.Transport{TLSClientConfig: d.trusted, Protocols: new(http.Protocols)}
	transport.Protocols.SetHTTP1(!http2)
	transport.Protocols.SetHTTP2(http2)
	if d.trusted != nil {
		v.url = "https://" + d.address
	}
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return &watched{Conn: conn, ended: v.ended}, err
	}
	d.t.Cleanup(transport.CloseIdleConnections)
	v.client = &http.Client{Transport: transport, Timeout: 20 * time.Second}
	return v
}

func (v *visitor) get(path string) error {
	res, err := v.client.Get(v.url + path)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	_, err = io.ReadAll(res.Body)
	return err
}

// At the limit the connection that has been idle for longest is closed, never one with a request
// under way, with every protocol. If all are busy the new one is refused.
func TestLongestIdleConnectionMakesRoom(t *testing.T) {
	for name, by := range map[string]struct{ secure, http2 bool }{"in clear": {}, "TLS": {true, false}, "HTTP/2": {true, true}} {
		t.Run(name, func(t *testing.T) {
			d := newDoor(t, by.secure, gateway.ConnectionBounds{Total: 3})
			var requests sync.WaitGroup
			hold := func(v *visitor) {
				requests.Go(func() {
					if err := v.get("/held"); err != nil {
						t.Errorf("a busy one: %v", err)
					}
				})
				<-d.held
			}
			busy, all := d.visitor(by.http2), make([]*visitor, 6)
			hold(busy)
			for i := range all {
				all[i] = d.visitor(by.http2)
				if err := all[i].get("/o"); err != nil {
					t.Fatal(err)
				}
				if i >= 2 {
					select {
					case <-all[i-2].ended:
					case <-busy.ended:
						close(d.letGo)
						requests.Wait()
						t.Fatal("a busy connection has ended")
					}
				}
				testkit.Until(t, "it waits", func() bool { return d.open("waiting") == min(i+1, 2) })
			}
			select {
			case <-busy.ended:
				t.Error("a busy connection has ended")
			case <-all[4].ended:
				t.Error("more have ended than had to")
			case <-all[5].ended:
				t.Error("the newest has ended")
			default:
			}
			if n := d.hit("connections"); n != 4 {
				t.Errorf("%d closed or refused connections counted, want 4", n)
			}

			hold(all[4])
			hold(all[5])
			if err := d.visitor(by.http2).get("/o"); err == nil {
				t.Error("a connection above the limit is served though all are busy")
			}
			close(d.letGo)
			requests.Wait()
			testkit.Until(t, "all wait", func() bool { return d.open("waiting") == 3 })
			if err := d.visitor(by.http2).get("/o"); err != nil {
				t.Errorf("afterwards: %v", err)
			}
		})
	}
}

// A connection counts as idle until the client has sent a complete request.
func TestConnectionsWithoutARequestMakeRoom(t *testing.T) {
	for name, c := range map[string]struct {
		secure    bool
		from, has string
	}{
		"silent":            {false, "127.0.0.1", ""},
		"half a header":     {false, "127.0.0.1", "GET / HTTP/1.1\r\nX: "},
		"half a handshake":  {true, "127.0.0.1", "\x16\x03\x01\x40\x00\x01"},
		"half a proxy's":    {false, "127.0.0.9", "PROXY TCP4 "},
		"a second request":  {false, "127.0.0.1", "GET /o HTTP/1.1\r\nHost: h\r\n\r\nGET / HT"},
		"a client's, later": {false, "127.0.0.9", "PROXY TCP4 192.0.2.1 10.0.0.1 4097 80\r\nGET /"},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDoor(t, c.secure, gateway.ConnectionBounds{Total: 1})
			conn := d.dial(c.from)
			if _, err := io.WriteString(conn, c.has); err != nil {
				t.Fatal(err)
			}
			if strings.Contains(c.has, "\r\n\r\n") {
				if _, err := io.ReadFull(conn, make([]byte, 10)); err != nil {
					t.Fatal(err)
				}
			}
			testkit.Until(t, "it waits", func() bool { return d.open("waiting") == 1 })
			if err := d.visitor(false).get("/o"); err != nil {
				t.Errorf("the next connection: %v", err)
			}
			ends(t, name, conn)
		})
	}
}

// dial connects from an address of loopback.
func (d *door) dial(from string) net.Conn {
	d.t.Helper()
	conn, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}).Dial("tcp", d.address)
	if err != nil {
		d.t.Fatal(err)
	}
	d.t.Cleanup(func() { conn.Close() })
	return conn
}

// The connections of an address are limited. With the PROXY protocol the client's address counts,
// and proxies are not limited.
func TestConnectionsOfAnAddressAreLimited(t *testing.T) {
	d := newDoor(t, false, gateway.ConnectionBounds{Total: 1000, PerAddress: 2, Proxies: networks("127.0.0.8/32")})
	served := func(conn net.Conn) bool {
		_ = conn.SetDeadline(time.Now().Add(20 * time.Second))
		_, _ = io.WriteString(conn, "GET /o HTTP/1.1\r\nHost: h\r\n\r\n") // the answer shows whether the connection is served
		answer := make([]byte, len("HTTP/1.1 200"))
		_, err := io.ReadFull(conn, answer)
		return err == nil && string(answer) == "HTTP/1.1 200"
	}
	refused := 0
	for _, c := range []struct {
		from, header string
		most         int
	}{
		{"127.0.0.2", "", 2},
		{"127.0.0.3", "", 2},
		{"127.0.0.8", "", 5},
		{"127.0.0.9", "PROXY UNKNOWN\r\n", 5},
		{"127.0.0.9", "PROXY TCP4 192.0.2.1 10.0.0.1 4097 80\r\n", 2},
		{"127.0.0.9", "PROXY TCP4 127.0.0.9 10.0.0.1 4097 80\r\n", 2},
		{"127.0.0.9", "PROXY TCP4 127.0.0.8 10.0.0.1 4097 80\r\n", 5},
		{"127.0.0.9", "PROXY TCP6 2001:db8::1 ::1 4097 80\r\n", 2},
		{"127.0.0.9", "PROXY TCP6 2001:db8::ffff:1 ::1 4097 80\r\n", 0},
		{"127.0.0.9", "PROXY TCP6 2001:db8:0:1::1 ::1 4097 80\r\n", 2},
	} {
		var all []net.Conn
		for i := range 5 {
			conn := d.dial(c.from)
			_, _ = io.WriteString(conn, c.header) // the answer shows whether the connection is served
			if got := served(conn); got != (i < c.most) {
				t.Errorf("%s, %q: connection %d is served: %v", c.from, c.header, i+1, got)
			}
			all = append(all, conn)
		}
		refused += 5 - c.most
		if n := d.hit("address_connections"); n != refused {
			t.Errorf("%s, %q: %d counted, want %d", c.from, c.header, n, refused)
		}
		if c.from != "127.0.0.2" {
			continue
		}
		testkit.Until(t, "no connection is busy", func() bool { return d.open("busy") == 0 })
		open := d.open("waiting") + d.open("busy")
		all[0].Close()
		testkit.Until(t, "it has left", func() bool { return d.open("waiting")+d.open("busy") == open-1 })
		if !served(d.dial(c.from)) || served(d.dial(c.from)) {
			t.Error("after one connection was closed, exactly one more must be served")
		}
		refused++
	}
}

// After the limit is lowered, the excess connections are closed when the next one arrives.
func TestConnectionLimitsChange(t *testing.T) {
	d := newDoor(t, false, gateway.ConnectionBounds{})
	for range 200 {
		d.dial("127.0.0.1")
	}
	testkit.Until(t, "all are there", func() bool { return d.open("waiting") == 200 })
	d.connections.Bound(gateway.ConnectionBounds{Total: 10})
	if err := d.visitor(false).get("/o"); err != nil {
		t.Error(err)
	}
	testkit.Until(t, "no connection is busy", func() bool { return d.open("busy") == 0 })
	if n := d.open("waiting") + d.open("busy"); n != 10 {
		t.Errorf("%d are open, want 10", n)
	}
	if n := d.hit("connections"); n != 191 {
		t.Errorf("%d counted, want 191", n)
	}
}
