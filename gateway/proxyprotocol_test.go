package gateway_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/gateway"
	"rookery/internal/auth"
	"rookery/internal/testkit/certtest"
	"rookery/internal/testkit/gatewaytest"
)

// behindProxies serves the remote address of each request, on a listener with these networks as
// proxies, until the test ends.
func behindProxies(t *testing.T, from string, timeout time.Duration, o gateway.ServerOptions) (address string, set *metrics.Set) {
	t.Helper()
	set = metrics.NewSet()
	server := gateway.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "%s by HTTP/%d", r.RemoteAddr, r.ProtoMajor)
	}), o)
	ln := gatewaytest.Listen(t)
	proxied := gateway.ProxyListener(ln,
		gateway.ProxyOptions{From: auth.NewNetworks([]netip.Prefix{netip.MustParsePrefix(from)}), Timeout: timeout, Metrics: set})
	done := make(chan struct{})
	go func() { defer close(done); _ = gatewaytest.ServeNetHTTP(server, gateway.Listener(proxied)) }()
	t.Cleanup(func() { server.Close(); <-done })
	return ln.Addr().String(), set
}

// send writes the pieces one by one. It returns everything that the server sends, and the
// connection's own address.
func send(t *testing.T, address string, pieces ...string) (got, own string) {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(20 * time.Second)); err != nil {
		t.Fatal(err)
	}
	for _, piece := range pieces {
		if _, err := io.WriteString(conn, piece); err != nil {
			break // refused before all of it was sent
		}
	}
	answer, err := io.ReadAll(conn)
	if err != nil && !strings.Contains(err.Error(), "reset") {
		t.Fatalf("%q: the connection stays: %v", pieces, err)
	}
	return string(answer), conn.LocalAddr().String()
}

const proxySignature = "\r\n\r\n\x00\r\nQUIT\n"

// version2 returns a version 2 header with this command, family and payload.
func version2(command, family byte, behind string) string {
	head := append([]byte(proxySignature), command, family)
	return string(binary.BigEndian.AppendUint16(head, uint16(len(behind)))) + behind
}

var (
	client4 = "\xc0\x00\x02\x01" + "\x0a\x00\x00\x01" + "\x10\x01\x00\x50"
	client6 = "\x20\x01\x0d\xb8" + strings.Repeat("\x00", 11) + "\x07" + strings.Repeat("\x00", 15) + "\x01" + "\x10\x01\x00\x50"
	mapped4 = strings.Repeat("\x00", 10) + "\xff\xff\xc0\x00\x02\x01" + strings.Repeat("\x00", 15) + "\x01" + "\x10\x01\x00\x50"
)

// proxyHeaders maps the beginning of a proxy's connection to the remote address of the request:
// "own" is that of the connection, "" means refused.
var proxyHeaders = map[string]struct{ header, from string }{
	"1, IPv4":                {"PROXY TCP4 192.0.2.1 10.0.0.1 4097 80\r\n", "192.0.2.1:4097"},
	"1, IPv6":                {"PROXY TCP6 2001:db8::7 ::1 4097 80\r\n", "[2001:db8::7]:4097"},
	"1, unknown":             {"PROXY UNKNOWN\r\n", "own"},
	"1, unknown, with noise": {"PROXY UNKNOWN 192.0.2.66 x y z\r\n", "own"},
	"1, lower case":          {"proxy TCP4 192.0.2.1 10.0.0.1 4097 80\r\n", ""},
	"1, bare LF":             {"PROXY TCP4 192.0.2.1 10.0.0.1 4097 80\n", ""},
	"1, two spaces":          {"PROXY  TCP4 192.0.2.1 10.0.0.1 4097 80\r\n", ""},
	"1, one address":         {"PROXY TCP4 192.0.2.1\r\n", ""},
	"1, one too many":        {"PROXY TCP4 192.0.2.1 10.0.0.1 4097 80 9\r\n", ""},
	"1, a name":              {"PROXY TCP4 localhost 10.0.0.1 4097 80\r\n", ""},
	"1, a port that is none": {"PROXY TCP4 192.0.2.1 10.0.0.1 65536 80\r\n", ""},
	"1, IPv6 as IPv4":        {"PROXY TCP4 2001:db8::7 ::1 4097 80\r\n", ""},
	"1, a zone":              {"PROXY TCP6 fe80::1%lo ::1 4097 80\r\n", ""},
	"1, without end":         {"PROXY TCP4 " + strings.Repeat("1", 200), ""},
	"1, 108 bytes":           {"PROXY UNKNOWN " + strings.Repeat("x", 92) + "\r\n", ""},
	"1, twice": {
		"PROXY TCP4 192.0.2.1 10.0.0.1 4097 80\r\nPROXY TCP4 192.0.2.2 10.0.0.1 4097 80\r\n", "refused by HTTP",
	},
	"2, IPv4":         {version2(0x21, 0x11, client4), "192.0.2.1:4097"},
	"2, IPv6":         {version2(0x21, 0x21, client6), "[2001:db8::7]:4097"},
	"2, IPv4 in IPv6": {version2(0x21, 0x21, mapped4), "192.0.2.1:4097"},
	"2, with more":    {version2(0x21, 0x11, client4+"\x04\x00\x03abc\xea\x00\x02xy"), "192.0.2.1:4097"},
	"2, with all that is taken": {
		version2(0x21, 0x11, client4+"\x04"+string(binary.BigEndian.AppendUint16(nil, 4081))+strings.Repeat("x", 4081)), "192.0.2.1:4097",
	},
	"2, with too much": {
		version2(0x21, 0x11, client4+"\x04"+string(binary.BigEndian.AppendUint16(nil, 4082))+strings.Repeat("x", 4082)), "",
	},
	"2, its own":                    {version2(0x20, 0x00, ""), "own"},
	"2, its own, with addresses":    {version2(0x20, 0x11, client4), "own"},
	"2, datagrams":                  {version2(0x21, 0x12, client4), ""},
	"2, a socket in a file system":  {version2(0x21, 0x31, strings.Repeat("/", 216)), ""},
	"2, no family":                  {version2(0x21, 0x00, ""), ""},
	"2, an unknown family":          {version2(0x21, 0x13, client4), ""},
	"2, an unknown command":         {version2(0x22, 0x11, client4), ""},
	"2, version 1":                  {version2(0x11, 0x11, client4), ""},
	"2, too short for its family":   {version2(0x21, 0x21, client4), ""},
	"2, half a signature":           {"\r\n\r\n\x00\r\nQUIX\n\x21\x11\x00\x0c" + client4, ""},
	"none":                          {"", ""},
	"none, but a line that is like": {"PROXYTCP4 192.0.2.1 10.0.0.1 4097 80\r\n", ""},
}

func TestClientAddressFromProxies(t *testing.T) {
	const request = "GET /o HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n"
	address, set := behindProxies(t, "127.0.0.0/8", 20*time.Second, gateway.ServerOptions{})
	refused := 0
	for name, c := range proxyHeaders {
		split := strings.SplitAfter(c.header+request, "")
		for how, pieces := range map[string][]string{"at once": {c.header + request}, "apart": {c.header, request}, "byte by byte": split} {
			got, own := send(t, address, pieces...)
			switch c.from {
			case "":
				refused++
				if got != "" {
					t.Errorf("%s, %s: answered: %s", name, how, got)
				}
			case "refused by HTTP":
				if !strings.HasPrefix(got, "HTTP/1.1 400 ") {
					t.Errorf("%s, %s: %s", name, how, got)
				}
			case "own":
				if !strings.HasSuffix(got, "\r\n\r\n"+own+" by HTTP/1") {
					t.Errorf("%s, %s: want %s: %s", name, how, own, got)
				}
			default:
				if !strings.HasSuffix(got, "\r\n\r\n"+c.from+" by HTTP/1") {
					t.Errorf("%s, %s: want %s: %s", name, how, c.from, got)
				}
			}
		}
	}
	if n := set.GetOrCreateCounter("rookery_proxy_protocol_refused_total").Get(); n != uint64(refused) {
		t.Errorf("%d counted as refused, want %d", n, refused)
	}
}

// Connections from other addresses need no header, and a header in them is not trusted.
func TestProxyHeadersFromOthersAreNotTrusted(t *testing.T) {
	address, _ := behindProxies(t, "192.0.2.0/24", 20*time.Second, gateway.ServerOptions{})
	const request = "GET /o HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n"
	if got, own := send(t, address, request); !strings.HasSuffix(got, own+" by HTTP/1") {
		t.Errorf("want %s: %s", own, got)
	}
	for name, c := range proxyHeaders {
		if c.header == "" {
			continue
		}
		if got, _ := send(t, address, c.header+request); strings.Contains(got, "by HTTP") ||
			!strings.HasPrefix(got, "HTTP/1.1 400 ") && got != "" {
			t.Errorf("%s: %s", name, got)
		}
	}
}

// The connection of a silent proxy ends after the timeout, and does not delay others meanwhile.
func TestSilentProxiesTimeOut(t *testing.T) {
	address, set := behindProxies(t, "127.0.0.0/8", time.Millisecond, gateway.ServerOptions{})
	if got, _ := send(t, address, "PROXY TCP4 "); got != "" {
		t.Errorf("answered: %s", got)
	}
	if n := set.GetOrCreateCounter("rookery_proxy_protocol_refused_total").Get(); n != 1 {
		t.Errorf("%d refused", n)
	}
	longTimeout, _ := behindProxies(t, "127.0.0.0/8", time.Hour, gateway.ServerOptions{})
	for range 10 {
		conn, err := net.Dial("tcp", longTimeout)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
	}
	if got, _ := send(t, longTimeout,
		"PROXY TCP4 192.0.2.1 10.0.0.1 4097 80\r\nGET / HTTP/1.0\r\n\r\n"); !strings.HasSuffix(got, "192.0.2.1:4097 by HTTP/1") {
		t.Errorf("after ten silent connections: %s", got)
	}
}

// TLS, with HTTP/2, begins after the header.
func TestTLSBehindAProxy(t *testing.T) {
	files := certtest.Write(t, t.TempDir(), 1, time.Now().Add(time.Hour))
	address, _ := behindProxies(t, "127.0.0.0/8", 20*time.Second, gateway.ServerOptions{TLS: gatewaytest.Certified(t, &files)})
	transport := &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: files.Pool(t)}, ForceAttemptHTTP2: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
			if err == nil {
				_, err = io.WriteString(conn, version2(0x21, 0x11, client4))
			}
			return conn, err
		},
	}
	defer transport.CloseIdleConnections()
	response, err := (&http.Client{Transport: transport}).Get("https://" + address + "/o")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if got, err := io.ReadAll(response.Body); err != nil || !bytes.Equal(got, []byte("192.0.2.1:4097 by HTTP/2")) {
		t.Errorf("%s, %v", got, err)
	}
}
