package crowds

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"rookery/internal/testkit"
	"rookery/internal/testkit/web"
)

// protocol is the way in which a crowd connects and stalls.
type protocol int

const (
	inClear    protocol = iota // HTTP/1.1
	overTLS                    // HTTP/1.1
	noWindow                   // HTTP/2 whose flow control allows no byte of a body
	fullSocket                 // HTTP/2 whose flow control allows any
)

// clients connect to one node.
type clients struct {
	t       *testing.T
	address string
	via     protocol
	tls     *tls.Config
}

// request returns the route's complete request for the client with that number.
func (c *clients) request(ctx context.Context, r *route, number int) *http.Request {
	c.t.Helper()
	method, target, _ := strings.Cut(strings.ReplaceAll(r.request, "#", strconv.Itoa(number)), " ")
	scheme := "https://"
	if c.via == inClear {
		scheme = "http://"
	}
	q, err := web.NewRequest(ctx, method, scheme+c.address+target, web.Body(r.body))
	testkit.Must(c.t, err)
	for line := range strings.Lines(r.header) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
		q.Header.Set(name, value)
	}
	if r.isSigned {
		signer.Sign(q)
	}
	return q
}

// do sends a request on a new connection, and reads the response unless that is a stream.
func (c *clients) do(ctx context.Context, r *route) (body string, err error) {
	transport := &http.Transport{TLSClientConfig: c.tls.Clone(), ForceAttemptHTTP2: c.via >= noWindow}
	defer transport.CloseIdleConnections()
	response, err := transport.RoundTrip(c.request(ctx, r, 0))
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	var text []byte
	if response.ContentLength > 0 {
		text, err = io.ReadAll(response.Body)
	}
	want := r.want
	if want == nil {
		want = []int{http.StatusOK}
	}
	if !slices.Contains(want, response.StatusCode) || bytes.HasPrefix(text, []byte(`{"errors"`)) {
		return "", fmt.Errorf("got %d %.200s, want %v", response.StatusCode, text, want)
	}
	return string(text), err
}

// stall begins a request on a connection that stays open until the test ends. The node may refuse either.
func (c *clients) stall(r *route, number int) {
	dialer := net.Dialer{Control: func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(fd uintptr) {
			_ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 4096) // a larger one stalls later
		})
	}}
	conn, err := dialer.DialContext(c.t.Context(), "tcp", c.address)
	testkit.Must(c.t, err)
	plain := conn
	c.t.Cleanup(func() { plain.Close() })
	q := c.request(c.t.Context(), r, number)
	text, config := inHTTP1(q, r), c.tls.Clone()
	if c.via >= noWindow {
		text, config.NextProtos = inHTTP2(q, r, c.via), []string{"h2"}
	}
	if c.via != inClear {
		conn = tls.Client(conn, config)
	}
	_ = conn.SetDeadline(time.Now().Add(10 * time.Second))
	_, _ = conn.Write(text)
}

func inHTTP1(q *http.Request, r *route) []byte {
	var text bytes.Buffer
	_ = q.Write(&text) // a Buffer does not fail
	return append(text.Bytes()[:text.Len()-r.unsent], r.then...)
}

// inHTTP2 returns the beginning of a connection with one request, whose body must fit into the default window.
func inHTTP2(q *http.Request, r *route, via protocol) []byte {
	var fields bytes.Buffer
	encoder := hpack.NewEncoder(&fields)
	add := func(name, value string) { _ = encoder.WriteField(hpack.HeaderField{Name: name, Value: value}) }
	add(":method", q.Method)
	add(":scheme", "https")
	add(":authority", q.Host)
	add(":path", q.URL.RequestURI())
	for name := range q.Header {
		add(strings.ToLower(name), q.Header.Get(name))
	}
	text, window := bytes.NewBufferString(http2.ClientPreface), uint32(0)
	if via == fullSocket {
		window = 1 << 30
	}
	frames := http2.NewFramer(text, nil) // a Buffer does not fail
	_ = frames.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: window})
	_ = frames.WriteWindowUpdate(0, 1<<30)
	_ = frames.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: fields.Bytes(), EndHeaders: true, EndStream: r.body == ""})
	for piece := range slices.Chunk([]byte(r.body[:len(r.body)-r.unsent]), 16<<10) {
		_ = frames.WriteData(1, false, piece)
	}
	if r.body != "" && r.unsent == 0 {
		_ = frames.WriteData(1, true, nil)
	}
	return text.Bytes()
}
