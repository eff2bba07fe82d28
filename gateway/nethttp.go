package gateway

import (
	"cmp"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/http/httpguts"

	"rookery/internal/lib/stack"
	"rookery/internal/object"
	"rookery/internal/serve"
)

const (
	// defaultHeaderBytes is the default of ServerOptions.MaxHeaderBytes.
	defaultHeaderBytes = 64 << 10
	// maxStreams limits the concurrent requests on an HTTP/2 connection.
	maxStreams = 128
	// bodyTimeout is how long the server reads the rest of a request's body after the answer.
	// net/http discards up to 256 KiB of it.
	bodyTimeout = time.Second
	// streamBuffer is the smallest receive buffer that HTTP/2 allows, for servers that refuse requests with
	// bodies.
	streamBuffer = 64 << 10
	// uploadBuffer is the default of ServerOptions.UploadWindow. With a delay of 20 ms it allows 25 MB a second.
	uploadBuffer = 512 << 10
	// pingAfter is how long an HTTP/2 connection with requests under way may be silent before the
	// server sends a ping.
	pingAfter = 10 * time.Second
)

// ServerOptions are the parts of a server. All are optional.
type ServerOptions struct {
	// Log gets net/http's own errors, at debug level, because clients cause them.
	Log *slog.Logger
	// TLS must have a certificate. With it the server speaks HTTP/2 and HTTP/1.1 over TLS; without it
	// (nil) plain HTTP/1.1.
	TLS *tls.Config
	// MaxHeaderBytes should equal Policy.MaxHeaderBytes. net/http reads up to 4 KiB more, so the core
	// refuses headers that are slightly too large, and net/http larger ones, with a 431 without XML.
	// HTTP/2 announces 320 bytes more as the largest header list, and counts 32 bytes extra for
	// each field (RFC 9113 §6.5.2). 0 is 64 KiB.
	MaxHeaderBytes int64
	// Timeouts apply to clients, and should equal the Gateway's; the zero value means DefaultTimeouts.
	Timeouts Timeouts
	// Uploads says that some bucket accepts writes.
	Uploads bool
	// UploadWindow is how many bytes of an upload a client of HTTP/2 may send before the node has read them; 0 is
	// 512 KiB. ConnectionWindow limits their sum on one connection; 0 is no limit.
	UploadWindow, ConnectionWindow int
}

// windows returns the receive windows of HTTP/2.
func (o *ServerOptions) windows() (stream, connection int) {
	if !o.Uploads {
		return streamBuffer, streamBuffer
	}
	stream = cmp.Or(o.UploadWindow, uploadBuffer)
	return stream, max(stream, cmp.Or(o.ConnectionWindow, maxStreams*stream))
}

// NewServer returns a net/http server for a Gateway's Handler. The caller runs it with a Front, and shuts it down.
func NewServer(h http.Handler, o ServerOptions) *http.Server {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	o.MaxHeaderBytes = cmp.Or(o.MaxHeaderBytes, defaultHeaderBytes)
	timeouts := o.Timeouts.orDefault()
	streamWindow, connectionWindow := o.windows()
	s := &http.Server{
		Handler:           h,
		ReadHeaderTimeout: timeouts.Header,
		IdleTimeout:       timeouts.Idle,
		MaxHeaderBytes:    int(o.MaxHeaderBytes),
		ConnContext:       withConnection,
		ConnState:         connState,
		ErrorLog:          slog.NewLogLogger(o.Log.Handler(), slog.LevelDebug),
		Protocols:         new(http.Protocols),
		HTTP2: &http.HTTP2Config{
			MaxConcurrentStreams:          maxStreams,
			MaxReceiveBufferPerStream:     streamWindow,
			MaxReceiveBufferPerConnection: connectionWindow,
			SendPingTimeout:               pingAfter,
			WriteByteTimeout:              byteTimeout(&timeouts),
		},
		TLSConfig: o.TLS,
		// The core refuses OPTIONS * like other methods.
		DisableGeneralOptionsHandler: true,
	}
	s.Protocols.SetHTTP1(true)
	s.Protocols.SetHTTP2(o.TLS != nil)
	return s
}

// byteTimeout is how long an HTTP/2 connection may accept no bytes; 0 is no limit.
func byteTimeout(p *Timeouts) time.Duration {
	if p.toleratesSlow() {
		return 0
	}
	return p.Stall
}

// Handler returns the net/http engine. It reads the raw RequestURI and must not be behind a
// ServeMux, which cleans paths. net/http itself answers invalid targets such as "/%zz", with a
// plain 400.
func (g *Gateway) Handler() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor == 2 || serve.IsWrite(r.Method) { // each such request has a new goroutine
			stack.Grow()
		}
		if g.serveHTTP(w, r) {
			returnToFront(w, r)
		}
	})
}

// serveHTTP answers a request. isDone says that net/http has nothing more to read or write for it, and that an HTTP/1.1
// connection may carry another one.
func (g *Gateway) serveHTTP(w http.ResponseWriter, r *http.Request) (isDone bool) {
	x := httpExchanges.Get().(*serve.Exchange)
	x.Request = serve.Request{
		Method: r.Method, Target: targetOf(r), Host: r.Host, Header: r.Header,
		Remote: r.RemoteAddr, Secure: r.TLS != nil, Handshake: handshakeOf(r),
		HeaderBytes: headerBytes(r), BodyBytes: bodyBytes(w, r), CanStream: true,
		LacksChunks: !r.ProtoAtLeast(1, 1),
	}
	var early *earlyAnswer
	var body *uploadBody
	if serve.IsWrite(r.Method) {
		body = g.uploadOf(w, r, x)
		defer body.end()
		early = &earlyAnswer{gateway: g, w: w, r: r}
		x.Request.Body, x.Early = body, early
		x.Request.HasLeft = func() bool { return hasLeft(r) }
	}
	g.core.Serve(r.Context(), x)
	if x.Stream() != nil {
		g.serveStream(w, r, x)
		return false
	}
	// net/http decides with the header whether it closes the connection, so the body must have ended before.
	isRead := r.ContentLength == 0 || body != nil && body.isRead.Load()
	x.KeepAlive = x.KeepAlive && isRead // a client that waits for "100 Continue" will never send the rest
	g.respond(w, r, x, early)
	if !isRead {
		delayClose(w, r)
	}
	isDone = r.ProtoMajor == 1 && isRead && !early.HasBegun() && isComplete(w.Header(), x.Status)
	if !serve.IsWrite(r.Method) && x.IsReusable() { // a write's body may still be read
		x.Reset()
		httpExchanges.Put(x)
	}
	return isDone
}

// respond sends the response of an exchange, or the rest of it if early has begun.
func (g *Gateway) respond(w http.ResponseWriter, r *http.Request, x *serve.Exchange, early *earlyAnswer) {
	if early.HasBegun() {
		early.finish(x)
	} else {
		g.prepareHeader(w, r, x)
	}
	if endsConnection(r, x) {
		defer leaveBody(w)
	}
	out := g.writerOf(w, r, x)
	out.bundle.hold()
	if !early.HasBegun() {
		w.WriteHeader(x.Status)
	}
	if err := x.Send(r.Context(), out); err != nil {
		panic(http.ErrAbortHandler) // aborts the connection; Send has logged the error
	}
	if x.Length() != 0 || r.ProtoMajor == 1 { // net/http's own last write could not be ended for others
		out.Flush()
	}
}

// isComplete reports whether a flushed response needs neither a last chunk nor the end of its connection.
func isComplete(h http.Header, status int) bool {
	hasEnd := h["Content-Length"] != nil || status == http.StatusNoContent || status == http.StatusNotModified
	return hasEnd && h["Connection"] == nil
}

// httpExchanges pools the zero exchanges of the net/http engine.
var httpExchanges = sync.Pool{New: func() any { return new(serve.Exchange) }}

// prepareHeader gives net/http the answer's header, and tells it whether to close the connection afterwards.
func (g *Gateway) prepareHeader(w http.ResponseWriter, r *http.Request, x *serve.Exchange) {
	setHeader(w.Header(), x.HeaderFields())
	// If the node is not ready, the load balancer should send the next request to another one. Closing an idle
	// connection later could race with that request. HTTP/2 sends a GOAWAY.
	if endsConnection(r, x) || !g.core.IsReady() {
		w.Header().Set("Connection", "close")
	}
}

// endsConnection reports whether the request rules out another one on its connection.
func endsConnection(r *http.Request, x *serve.Exchange) bool {
	return isLast(r) && !(x.KeepAlive && r.ProtoAtLeast(1, 1))
}

// targetOf returns the raw target. For an HTTP/2 stream whose path or host HTTP/1.1 would not allow
// (RFC 9113 §8.3.1) it returns "", which the core refuses.
func targetOf(r *http.Request) string {
	if r.ProtoMajor == 2 && (!strings.HasPrefix(r.RequestURI, "/") || !httpguts.ValidHostHeader(r.Host)) {
		return ""
	}
	return r.RequestURI
}

// isLast reports whether the connection must be closed after this request, because a proxy in front
// may disagree with net/http about where the request ends: net/http reads bodies, ignores
// Transfer-Encoding in HTTP/1.0, and treats the bytes after a CONNECT as a request (RFC 9112 §11.2).
// HTTP/2 streams have clear ends.
func isLast(r *http.Request) bool {
	switch {
	case r.ProtoMajor != 1:
		return false
	case r.ContentLength != 0 || !r.ProtoAtLeast(1, 1):
		return true
	}
	return r.Method != http.MethodGet && r.Method != http.MethodHead && r.Method != http.MethodOptions
}

// bodyBytes is the length of a request's body, -1 if unknown. For an HTTP/2 stream whose
// Content-Length is 0 or invalid net/http reports a length of 0, though there may be a body. Only
// reading shows that (RFC 9113 §8.1.1).
func bodyBytes(w http.ResponseWriter, r *http.Request) int64 {
	if r.ProtoMajor != 2 || r.ContentLength != 0 || r.Header["Content-Length"] == nil {
		return r.ContentLength
	}
	leaveBody(w)
	if _, err := r.Body.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		return -1
	}
	return 0
}

// leaveBody limits the time for the rest of an unread body to bodyTimeout. It leaves the client time to
// read the answer; without the limit net/http would wait for the body for ever.
func leaveBody(w http.ResponseWriter) {
	if w, ok := w.(interface{ SetReadDeadline(time.Time) error }); ok {
		_ = w.SetReadDeadline(time.Now().Add(bodyTimeout)) // fails only on a dead connection
	}
}

// delayClose makes net/http wait half a second before it closes the connection. If the client has sent
// "Connection: close" or "Expect", net/http would close it at once, and the unread body would cause a reset that can
// overtake the response (RFC 9112 §9.6). The only way to ask for the delay is to exceed the limit of a MaxBytesReader.
// During the delay, a new connection of the same address may replace this one.
func delayClose(w http.ResponseWriter, r *http.Request) {
	_, _ = http.MaxBytesReader(w, io.NopCloser(strings.NewReader("x")), 0).Read(make([]byte, 1))
	if conn, ok := underneath(connOf(r)).(*clientConn); ok && r.ProtoMajor == 1 {
		conn.all.giveWay(conn)
	}
}

// headerBytes is the size of a request line and header as HTTP/1.1 writes them, each line with a colon,
// a space and CRLF.
func headerBytes(r *http.Request) int64 {
	n := len(r.Method) + len(r.RequestURI) + len("  HTTP/1.1\r\n") + len("Host: \r\n") + len(r.Host) + len("\r\n")
	for name, values := range r.Header {
		for _, value := range values {
			n += len(name) + len(value) + len(": \r\n")
		}
	}
	return int64(n)
}

// setHeader copies fields into h. All values share one array.
func setHeader(h http.Header, fields []object.Field) {
	values := make([]string, len(fields))
	for i, f := range fields {
		values[i] = f.Value
		if earlier, repeats := h[f.Name]; repeats {
			h[f.Name] = append(earlier, f.Value)
			continue
		}
		h[f.Name] = values[i : i+1 : i+1]
	}
}
