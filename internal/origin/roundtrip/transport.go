package roundtrip

import (
	"io"
	"net/http"
	"net/http/httptrace"

	"rookery/internal/origin/dialer"
)

// Transport is an http.Transport that reports the results of its requests to the dialer, and drops retired connections.
// It never closes a connection that a request with a body is using, so it never causes a write to be repeated. When a
// write is abandoned, the kernel discards its unsent bytes (dialer.Conn.BeginWrite). Transport is safe for concurrent
// use.
type Transport struct{ *http.Transport }

// RoundTrip implements http.RoundTripper.
func (t *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	var exchange dialer.Exchange
	var writing *dialer.Conn // the request's connection if the request is a write, and otherwise nil
	ctx := r.Context()
	r = r.Clone(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) {
			// net/http calls GetConn again when it repeats a request, so record the previous attempt as aborted.
			exchange.Aborted(ctx)
			exchange = dialer.Exchange{}
		},
		GotConn: func(got httptrace.GotConnInfo) {
			conn := dialer.ConnOf(got.Conn)
			exchange = conn.Begin(got.Reused)
			if !isRead(r) {
				writing = conn
				writing.BeginWrite()
			}
			if conn.IsRetired() {
				retire(got, r)
			}
		},
	}))
	res, err := t.Transport.RoundTrip(r)
	// A 5xx does not count as the end of a write, because S3 may send a 5xx while the write is still going on.
	if err == nil && res.StatusCode < http.StatusInternalServerError {
		writing.FinishWrite()
	}
	switch {
	case err != nil && isRead(r):
		// Only failed reads count against the server's address, because a client can make its own write fail.
		exchange.Aborted(ctx)
	case err == nil && exchange.Responded(res.StatusCode):
		res.Body = failedBody{res.Body, t}
	}
	return res, err
}

// retire takes a connection out of use after net/http has assigned it to r, and before r is written. If r is a read and
// the connection is reused, retire closes the connection, and net/http repeats the read on another connection. net/http
// would not repeat a write, so a write is sent with "Connection: close" instead.
func retire(got httptrace.GotConnInfo, r *http.Request) {
	switch {
	case isRead(r) && got.Reused:
		got.Conn.Close()
	case r.Header.Get("Connection") == "":
		// A Connection header that is already present stays unchanged, because a client may have signed it.
		r.Header.Set("Connection", "close")
	}
}

func isRead(r *http.Request) bool {
	isGetOrHead := r.Method == http.MethodGet || r.Method == http.MethodHead
	hasBody := r.Body != nil && r.Body != http.NoBody
	return isGetOrHead && !hasBody
}

// failedBody is the body of a response on a connection that has failed.
type failedBody struct {
	io.ReadCloser
	transport *Transport
}

// Close closes the body, and then all of the transport's idle connections, because net/http cannot drop just the failed
// one. Closing the failed connection directly could interrupt a write that has started to use it in the meantime.
func (b failedBody) Close() error {
	defer b.transport.CloseIdleConnections()
	return b.ReadCloser.Close()
}
