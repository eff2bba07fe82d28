package inprocess

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// stream is an invalid or unusual HTTP/2 request.
type stream struct {
	name   string
	served bool
	// fields replace the fields of a GET that have the same names, or are added after them.
	// "-name" removes one.
	fields []string // name, value, name, value
	data   string   // a body after the header; "none" sends no body and does not end the stream
}

const streamSecond = "GET /b/second HTTP/1.1\r\nHost: h\r\n\r\n"

var streams = []stream{
	{name: "a request", served: true},
	{name: "a body", data: streamSecond},
	{name: "a body that never comes", data: "none"},
	{name: "a body and its length", fields: []string{"content-length", "36"}, data: streamSecond},
	{name: "less than the body", fields: []string{"content-length", "0"}, data: streamSecond},
	{name: "no length, and no end", fields: []string{"content-length", "0"}, data: "none"},
	{name: "more than the body", fields: []string{"content-length", "1000"}, data: streamSecond},
	{name: "no body, and its length", served: true, fields: []string{"content-length", "0"}},
	{name: "a length that is none", fields: []string{"content-length", "5, 5"}, data: streamSecond},
	{name: "a coding", fields: []string{"transfer-encoding", "chunked"}},
	{name: "a coding and a body", fields: []string{"transfer-encoding", "chunked"}, data: "0\r\n\r\n" + streamSecond},
	{name: "a connection's field", fields: []string{"connection", "close"}},
	{name: "another", fields: []string{"keep-alive", "x"}},
	{name: "an upgrade", fields: []string{"upgrade", "h2c"}},
	{name: "te", fields: []string{"te", "gzip"}},
	{name: "te: trailers", served: true, fields: []string{"te", "trailers"}},
	{name: "capitals", fields: []string{"X-Y", "z"}},
	{name: "a name with a colon", fields: []string{"x:y", "z"}},
	{name: "a name with a space", fields: []string{"transfer-encoding ", "chunked"}},
	{name: "a name with an end of a line", fields: []string{"x: y\r\ncontent-length", "36"}, data: streamSecond},
	{name: "no name", fields: []string{"", "x"}},
	{name: "a value with an end of a line", fields: []string{"x", "y\r\ntransfer-encoding: chunked"}},
	{name: "a value with a line feed", fields: []string{"x", "y\n\n" + streamSecond}},
	{name: "a value with a carriage return", fields: []string{"x", "y\rz"}},
	{name: "a value with a NUL", fields: []string{"x", "y\x00z"}},
	{name: "no method", fields: []string{"-:method", ""}},
	{name: "two methods", fields: []string{"+:method", "GET"}},
	{name: "a method with a request in it", fields: []string{":method", "GET /b/second HTTP/1.1\r\nx: "}},
	{name: "an empty method", fields: []string{":method", ""}},
	{name: "CONNECT", fields: []string{":method", "CONNECT", "-:path", "", "-:scheme", ""}},
	{name: "POST", fields: []string{":method", "POST"}, data: streamSecond},
	{name: "no scheme", fields: []string{"-:scheme", ""}},
	{name: "two schemes", fields: []string{"+:scheme", "https"}},
	{name: "a scheme with a host in it", fields: []string{":scheme", "https://h/b/second?"}},
	{name: "no path", fields: []string{"-:path", ""}},
	{name: "two paths", fields: []string{"+:path", "/b/second"}},
	{name: "an empty path", fields: []string{":path", ""}},
	{name: "a path without a slash", fields: []string{":path", "b/o"}},
	{name: "a path with a request in it", fields: []string{":path", "/b/o HTTP/1.1\r\nhost: h\r\n\r\n" + streamSecond}},
	{name: "a path with a host", fields: []string{":path", "https://h/b/o"}},
	{name: "a field of HTTP's own that is unknown", fields: []string{"+:x", "y"}},
	{name: "one behind others", fields: []string{"x", "y", "+:path", "/b/second"}},
	{name: "an authority with an end of a line", fields: []string{":authority", "h\r\nx: y"}},
	{name: "an authority with a space", fields: []string{":authority", "h x"}},
	{name: "two authorities", fields: []string{"+:authority", "other"}},
	{name: "another host", served: true, fields: []string{"host", "other"}},
}

// header returns the stream's fields in order.
func (s *stream) header() []hpack.HeaderField {
	all := []hpack.HeaderField{
		{Name: ":method", Value: "GET"},
		{Name: ":scheme", Value: "https"},
		{Name: ":path", Value: "/b/o"},
		{Name: ":authority", Value: "h"},
	}
	for i := 0; i < len(s.fields); i += 2 {
		name, value := s.fields[i], s.fields[i+1]
		at := slices.IndexFunc(all, func(f hpack.HeaderField) bool { return f.Name == strings.TrimPrefix(name, "-") })
		switch {
		case strings.HasPrefix(name, "-"):
			all = slices.Delete(all, at, at+1)
		case at >= 0:
			all[at].Value = value
		default:
			all = append(all, hpack.HeaderField{Name: strings.TrimPrefix(name, "+"), Value: value})
		}
	}
	return all
}

// streamConn is an HTTP/2 connection that sends and receives single frames.
type streamConn struct {
	t      *testing.T
	framer *http2.Framer
	block  bytes.Buffer
	pack   *hpack.Encoder
	fields []hpack.HeaderField // of the last frame that was read
	unpack *hpack.Decoder
}

func openStreams(t *testing.T, address string, roots *tls.Config) *streamConn {
	t.Helper()
	conn, err := tls.Dial("tcp", address, roots)
	testkit.Must(t, err)
	t.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(20 * time.Second))
	c := &streamConn{t: t, framer: http2.NewFramer(conn, conn)}
	c.framer.AllowIllegalWrites = true
	c.pack = hpack.NewEncoder(&c.block)
	c.unpack = hpack.NewDecoder(4096, func(f hpack.HeaderField) { c.fields = append(c.fields, f) })
	if _, err := io.WriteString(conn, http2.ClientPreface); err != nil {
		t.Fatal(err)
	}
	testkit.Must(t, c.framer.WriteSettings())
	return c
}

// send sends a request. If the connection is closed, answer reports it.
func (c *streamConn) send(id uint32, s *stream) {
	c.block.Reset()
	for _, f := range s.header() {
		_ = c.pack.WriteField(f) // writes to memory
	}
	_ = c.framer.WriteHeaders(http2.HeadersFrameParam{
		StreamID: id, BlockFragment: c.block.Bytes(), EndHeaders: true, EndStream: s.data == "",
	})
	if s.data != "" && s.data != "none" {
		_ = c.framer.WriteData(id, true, []byte(s.data))
	}
}

// answer reads until a stream has ended, and returns its status and body. ended reports whether
// the connection was closed.
func (c *streamConn) answer(id uint32) (status string, body []byte, ended bool) {
	for {
		frame, err := c.framer.ReadFrame()
		if err != nil {
			return status, body, true
		}
		switch f := frame.(type) {
		case *http2.SettingsFrame:
			if !f.IsAck() {
				_ = c.framer.WriteSettingsAck()
			}
		case *http2.GoAwayFrame:
			if f.ErrCode != http2.ErrCodeNo {
				return status, body, true
			}
		case *http2.RSTStreamFrame:
			if f.StreamID == id {
				return status, body, false
			}
		case *http2.HeadersFrame:
			c.fields = nil
			if _, err := c.unpack.Write(f.HeaderBlockFragment()); err != nil {
				c.t.Fatal(err)
			}
			if f.StreamID == id {
				status = c.fields[0].Value
			}
		case *http2.DataFrame:
			body = append(body, f.Data()...)
		}
		if h := frame.Header(); h.StreamID == id && h.Flags.Has(http2.FlagDataEndStream) && h.Type <= http2.FrameHeaders {
			return status, body, false
		}
	}
}

// TestRequestSmugglingOverHTTP2 does the same over HTTP/2. A stream is at most one request,
// whatever its fields contain, and the next stream on the connection is served.
func TestRequestSmugglingOverHTTP2(t *testing.T) {
	files := certtest.Write(t, t.TempDir(), 1, time.Now().Add(time.Hour))
	c := newCluster(t, 1, func(cfg *config.Config, _ *run.Options) {
		cfg.Server.TLS = &config.TLS{Cert: files.Cert, Key: files.Key, MinVersion: tls.VersionTLS12}
	})
	roots := &tls.Config{RootCAs: files.Pool(t), ServerName: "localhost", NextProtos: []string{"h2"}}
	address := c.Address(0)
	o := c.put("o", 700, s3test.Meta{})
	c.put("second", 300, s3test.Meta{})
	for i := range streams {
		s := &streams[i]
		t.Run(s.name, func(t *testing.T) {
			conn := openStreams(t, address, roots)
			conn.send(1, s)
			status, body, ended := conn.answer(1)
			switch {
			case s.served:
				wantObject(t, web.Response{Status: atoi(status), Body: body}, o)
			case status != "" && (status < "400" || status == "404" || status > "505"):
				t.Errorf("%s: %.100q", status, body)
			}
			if ended {
				return
			}
			conn.send(3, &stream{})
			status, body, ended = conn.answer(3)
			if status == "" && ended {
				return
			}
			wantObject(t, web.Response{Status: atoi(status), Body: body}, o)
		})
	}
	c.requests("second", 0, 0)
	c.requests("o", 0, 1)
	t.Run("a header without an end", func(t *testing.T) {
		conn := openStreams(t, address, roots)
		conn.send(1, &stream{data: "none"})
		_ = conn.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 3, BlockFragment: conn.block.Bytes()})
		sent, err := 0, error(nil)
		for piece := bytes.Repeat([]byte("\x00\x01x\x02yy"), 2000); err == nil && sent < 100*mib; sent += len(piece) {
			err = conn.framer.WriteContinuation(3, false, piece)
		}
		if err == nil {
			t.Errorf("%d MiB of a header were accepted", sent/mib)
		}
	})
}

func atoi(status string) (n int) {
	_, _ = fmt.Sscan(status, &n)
	return n
}
