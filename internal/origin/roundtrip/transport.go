package roundtrip

import (
	"io"
	"net/http"
	"net/http/httptrace"

	"rookery/internal/origin/dialer"
)

// Transport is an http.Transport that records the results of its requests with the dialer, and drops retired
// connections. It never closes a connection under a request with a body, so it adds no reason to repeat a write. When
// a write is given up, the kernel sends no more of it (dialer.Conn.BeginWrite). It is safe for concurrent use.
type Transport struct{ *http.Transport }

// RoundTrip implements http.RoundTripper.
func (t *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	var exchange dialer.Exchange
	var writing *dialer.Conn // the connection of a write
	ctx := r.Context()
	r = r.Clone(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { // net/http calls it again when it repeats the request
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
	if err == nil && res.StatusCode < http.StatusInternalServerError { // a 5xx may precede the rest of the write
		writing.FinishWrite()
	}
	switch {
	case err != nil && isRead(r): // a write also ends when its client fails
		exchange.Aborted(ctx)
	case err == nil && exchange.Responded(res.StatusCode):
		res.Body = failedBody{res.Body, t}
	}
	return res, err
}

// retire ends the use of a connection that r has got and not written to yet. If a kept connection is closed, net/http
// sends a read on another one. It would not repeat a write, so a write becomes the connection's last request.
func retire(got httptrace.GotConnInfo, r *http.Request) {
	switch {
	case isRead(r) && got.Reused:
		got.Conn.Close()
	case r.Header.Get("Connection") == "": // a client may have signed its own value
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

// Close closes all idle connections, because net/http cannot drop a single one. Closing only the failed connection
// could cut a write that has taken it meanwhile.
func (b failedBody) Close() error {
	defer b.transport.CloseIdleConnections()
	return b.ReadCloser.Close()
}
