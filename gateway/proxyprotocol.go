package gateway

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/pires/go-proxyproto"

	"rookery/internal/auth"
	"rookery/internal/serve"
)

// maxProxyHeader limits what follows the first 16 bytes of a version 2 header: addresses, and
// extensions, which may include a client certificate.
const maxProxyHeader = 4096

// errProxyHeader says that a connection does not begin with a valid header.
var errProxyHeader = errors.New("invalid PROXY protocol header")

// ProxyOptions configure the PROXY protocol (haproxy.org, proxy-protocol.txt), versions 1 and 2.
type ProxyOptions struct {
	// From are the proxies, by the connection's own address. Each connection from them must begin with
	// a header; others are closed, because their first bytes may come from a client. Headers from
	// other addresses are not read. nil: there are no proxies.
	From *auth.Networks
	// Timeout limits the time for the whole header.
	Timeout time.Duration
	// Log gets refused connections, at debug level; nil discards them.
	Log     *slog.Logger
	Metrics *metrics.Set // nil: a new Set
}

// ProxyListener returns ln with connections whose RemoteAddr is the client's address from the proxy's
// header. The header is read by the first call of RemoteAddr or Read, which must come from the
// connection's own goroutine, as in net/http, so that Accept never waits for it.
func ProxyListener(ln net.Listener, o ProxyOptions) net.Listener {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	o.Metrics = cmp.Or(o.Metrics, metrics.NewSet())
	refused := o.Metrics.GetOrCreateCounter("rookery_proxy_protocol_refused_total")
	return &proxyListener{Listener: ln, o: o, refused: refused}
}

type proxyListener struct {
	net.Listener
	o       ProxyOptions
	refused *metrics.Counter
}

func (l *proxyListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	tcp, ok := conn.(*net.TCPConn)
	if err != nil || !ok || !l.o.From.Contains(serve.AddressOf(tcp.RemoteAddr().String())) {
		return conn, err
	}
	return &proxiedConn{TCPConn: tcp, listener: l}, nil
}

// proxiedConn is a connection from a proxy.
type proxiedConn struct {
	*net.TCPConn
	listener *proxyListener
	once     sync.Once
	client   net.Addr      // set once the header is read: the client's address, or the proxy's own
	err      error         // why the header is invalid
	rest     *bufio.Reader // bytes that were read after the header; nil when used up
}

// RemoteAddr waits for the header. Without a valid one it returns the proxy's own address, and reads
// fail.
func (c *proxiedConn) RemoteAddr() net.Addr {
	c.once.Do(c.begin)
	return c.client
}

// own reports whether the proxy itself is the client, or the header is invalid. Call RemoteAddr first.
func (c *proxiedConn) own() bool { return c.client == c.TCPConn.RemoteAddr() }

func (c *proxiedConn) Read(p []byte) (int, error) {
	c.once.Do(c.begin)
	switch {
	case c.err != nil:
		return 0, c.err
	case c.rest == nil:
		return c.TCPConn.Read(p)
	}
	n, err := c.rest.Read(p[:min(len(p), c.rest.Buffered())])
	if c.rest.Buffered() == 0 {
		c.rest = nil
	}
	return n, err
}

func (c *proxiedConn) begin() {
	c.client = c.TCPConn.RemoteAddr()
	_ = c.SetReadDeadline(time.Now().Add(c.listener.o.Timeout)) // fails only on a dead connection
	r := bufio.NewReader(c.TCPConn)
	client, err := readProxyHeader(r)
	if err != nil {
		c.err = err
		c.listener.refused.Inc()
		c.listener.o.Log.Debug("connection from a proxy refused", "remote", c.client.String(), "err", err)
		_ = c.Close()
		return
	}
	_ = c.SetReadDeadline(time.Time{})
	if client != nil {
		c.client = client
	}
	if r.Buffered() > 0 {
		c.rest = r
	}
}

// readProxyHeader reads exactly one header and returns the client's address. It returns nil if the
// connection is the proxy's own (LOCAL, UNKNOWN), such as a health check.
func readProxyHeader(r *bufio.Reader) (net.Addr, error) {
	raw, err := proxyHeader(r)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errProxyHeader, err)
	}
	h, err := proxyproto.Read(bufio.NewReaderSize(bytes.NewReader(raw), len(raw)))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errProxyHeader, err)
	}
	if h.Command.IsLocal() {
		return nil, nil
	}
	// Unix sockets and UDP are not supported.
	client, ok := h.SourceAddr.(*net.TCPAddr)
	if !ok || !client.AddrPort().Addr().IsValid() {
		return nil, fmt.Errorf("%w: not a TCP client", errProxyHeader)
	}
	return client, nil
}

// proxyHeader returns the bytes of a header even if they arrive in small pieces; the library needs all
// of them at once.
func proxyHeader(r *bufio.Reader) ([]byte, error) {
	first, err := r.Peek(1)
	if err != nil {
		return nil, err
	}
	if first[0] == proxyproto.SIGV1[0] {
		return proxyLine(r)
	}
	raw := make([]byte, 16)
	for i := range raw {
		if raw[i], err = r.ReadByte(); err != nil {
			return nil, err
		}
		if i < len(proxyproto.SIGV2) && raw[i] != proxyproto.SIGV2[i] {
			return nil, errors.New("unknown signature")
		}
	}
	n := int(binary.BigEndian.Uint16(raw[14:]))
	if n > maxProxyHeader {
		return nil, fmt.Errorf("header of %d bytes is too long", n)
	}
	raw = append(raw, make([]byte, n)...)
	_, err = io.ReadFull(r, raw[16:])
	return raw, err
}

// proxyLine reads a version 1 header: at most 107 bytes, up to the end of the line.
func proxyLine(r *bufio.Reader) ([]byte, error) {
	var raw []byte
	for len(raw) < 107 {
		b, err := r.ReadByte()
		if err != nil {
			return nil, err
		}
		if raw = append(raw, b); b == '\n' {
			return raw, nil
		}
	}
	return nil, errors.New("line too long")
}
