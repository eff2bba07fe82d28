package s3client

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"syscall"
	"time"

	"rookery/internal/lib/netguard"
	"rookery/internal/lib/sockets"
	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/internal/origin/dialer"
	"rookery/internal/origin/roundtrip"
)

// ackTimeout is how long S3's host may take to acknowledge sent data or a new connection. Without this limit, TCP's
// exponential backoff would delay recovery: after a network outage, requests could stay stuck for up to twice the
// length of the outage. Uploads suspend this limit: see lenientConn.beginUpload.
const ackTimeout = 3 * time.Second

// dialer returns the net.Dialer that connects to a single IP address of S3.
func (o *Options) dialer() *net.Dialer {
	allowed := netguard.Control(o.AllowLinkLocal)
	return &net.Dialer{
		Timeout: o.Timeout, KeepAlive: 30 * time.Second,
		Control: func(network, address string, c syscall.RawConn) error {
			if err := allowed(network, address, c); err != nil {
				return err
			}
			return limitAcks(c, ackTimeout)
		},
	}
}

// newConnections returns the transport and the pool for requests to S3. They use HTTP/1.1, so that each body has its
// own connection and a slow body blocks no other.
func newConnections(o *Options) (connections, error) {
	idle := o.MaxConns
	if idle == 0 {
		idle = 256
	}
	t := &http.Transport{
		Proxy:                  http.ProxyFromEnvironment,
		DialContext:            lenient(o.Dial),
		TLSHandshakeTimeout:    o.Timeout,
		MaxConnsPerHost:        o.MaxConns,
		MaxIdleConnsPerHost:    idle,
		IdleConnTimeout:        90 * time.Second,
		MaxResponseHeaderBytes: 2 * object.MaxInfoBytes,
		ExpectContinueTimeout:  time.Second,
		DisableCompression:     true, // keep an object's Content-Encoding instead of decompressing the body
	}
	if o.BoundsOnlyIdle {
		t.MaxConnsPerHost = 0
	}
	// Each client has its own TLS session cache. crypto/tls resumes a session only if the current RootCAs still include
	// the CA of the server's certificate, so the cache cannot bypass a change of the CA file.
	t.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12, ClientSessionCache: tls.NewLRUClientSessionCache(0)}
	var trusted *authorities
	if o.CAFile != "" {
		var err error
		if trusted, err = readAuthorities(o.CAFile, o.Log); err != nil {
			return connections{}, err
		}
		// TLS connections through an HTTP proxy are not set up by dialTLS, so they need the CA certificates here.
		t.TLSClientConfig.RootCAs = trusted.latest()
	}
	handshake := newHandshake(t, trusted)
	t.DialTLSContext = dialTLS(t, handshake)
	transport := &roundtrip.Transport{Transport: t}
	return connections{transport, roundtrip.New(transport, o.Dial, handshake)}, nil
}

// newHandshake returns a function that starts TLS with the settings of t. If trusted is not nil, each new connection
// uses the latest CA certificates from trusted.
func newHandshake(t *http.Transport, trusted *authorities) roundtrip.Handshake {
	return func(ctx context.Context, below net.Conn, host string) (*tls.Conn, error) {
		config := t.TLSClientConfig.Clone()
		config.ServerName = host
		if trusted != nil {
			config.RootCAs = trusted.latest()
		}
		limited, cancel := context.WithTimeout(ctx, t.TLSHandshakeTimeout)
		defer cancel()
		conn, handshake := tls.Client(below, config), dialer.ConnOf(below).Begin(false)
		if err := conn.HandshakeContext(limited); err != nil {
			handshake.Aborted(ctx)
			below.Close()
			return nil, err
		}
		return conn, nil
	}
}

// dialTLS returns a function that dials TLS connections for t.
func dialTLS(t *http.Transport, handshake roundtrip.Handshake) dial {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		host, _, err := net.SplitHostPort(address)
		if err != nil {
			return nil, err
		}
		raw, err := t.DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		below := &sockets.Gatherer{Conn: raw}
		conn, err := handshake(ctx, below, host)
		if err != nil {
			return nil, err
		}
		return &secureConn{conn, below, sockets.Find[*lenientConn](raw).pieces}, nil
	}
}

// connections holds a Client's connections. Reads of objects use a separate pool, which has the Transport's settings.
type connections struct {
	*roundtrip.Transport
	reads *roundtrip.Pool
}

func (c connections) close() {
	c.CloseIdleConnections()
	c.reads.CloseIdleConnections()
}

// errProxyRefuses replaces a 407 response, which does not come from S3 and which a client cannot fix.
var errProxyRefuses = errors.New("the proxy in HTTP_PROXY has refused the node's credentials (407)")

// wire sends requests. Unlike http.Client, it does not follow redirects.
type wire struct{ http.RoundTripper }

func (w wire) Do(r *http.Request) (*http.Response, error) {
	span := trace.Send(r.Context(), r.Method)
	if span == nil {
		return w.send(r)
	}
	traceRequest(span, r.Method, r.URL, r.Header.Get("Range"))
	res, err := w.send(r)
	if err != nil {
		span.End(err)
		return nil, err
	}
	res.Body = traceResponse(span, res.StatusCode, res.Body)
	return res, nil
}

// send sends a request. If TCP times out and the request has no body, send repeats it on another connection. A TCP
// timeout means that the request or its response was lost in the network. Only the request's context limits the number
// of attempts.
func (w wire) send(r *http.Request) (*http.Response, error) {
	for {
		res, err := w.RoundTrip(r)
		if err == nil && res.StatusCode == http.StatusProxyAuthRequired {
			res.Body.Close()
			return nil, errProxyRefuses
		}
		hasBody := r.Body != nil && r.Body != http.NoBody
		if !errors.Is(err, syscall.ETIMEDOUT) || r.Context().Err() != nil || hasBody {
			return res, err
		}
	}
}
