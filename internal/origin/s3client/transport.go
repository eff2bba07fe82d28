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

// newTransport returns the transport for requests to S3. The transport uses HTTP/1.1, so that each body has its own
// connection and a slow body blocks no other.
func newTransport(o *Options) (*roundtrip.Transport, error) {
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
			return nil, err
		}
		// TLS connections through an HTTP proxy are not set up by dialTLS, so they need the CA certificates here.
		t.TLSClientConfig.RootCAs = trusted.latest()
	}
	t.DialTLSContext = dialTLS(t, trusted)
	return &roundtrip.Transport{Transport: t}, nil
}

// dialTLS returns a function that dials TLS connections with the settings of t. If trusted is not nil, each new
// connection uses the latest CA certificates from trusted.
func dialTLS(t *http.Transport, trusted *authorities) dial {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		host, _, err := net.SplitHostPort(address)
		if err != nil {
			return nil, err
		}
		raw, err := t.DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		config := t.TLSClientConfig.Clone()
		config.ServerName = host
		if trusted != nil {
			config.RootCAs = trusted.latest()
		}
		limited, cancel := context.WithTimeout(ctx, t.TLSHandshakeTimeout)
		defer cancel()
		below := &sockets.Gatherer{Conn: raw}
		conn, handshake := tls.Client(below, config), dialer.ConnOf(raw).Begin(false)
		if err := conn.HandshakeContext(limited); err != nil {
			handshake.Aborted(ctx)
			raw.Close()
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
	if span := trace.Send(r.Context(), r.Method); span != nil {
		return w.traced(r, span)
	}
	return w.send(r)
}

func (w wire) send(r *http.Request) (*http.Response, error) {
	return resend(r, func() (*http.Response, error) { return w.RoundTrip(r) })
}

// resend calls send. If TCP times out and the request has no body, resend calls send again, which uses another
// connection. A TCP timeout means that the request or its response was lost in the network. Only the request's context
// limits the number of attempts.
func resend(r *http.Request, send func() (*http.Response, error)) (*http.Response, error) {
	for {
		res, err := send()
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
