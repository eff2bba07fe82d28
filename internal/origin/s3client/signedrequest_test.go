package s3client

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/textproto"
	"reflect"
	"strings"
	"testing"

	"rookery/internal/object"
)

// signedWrite returns a client's own request. fields are names and values in turn.
func signedWrite(method string, fields ...string) *object.Write {
	w := &object.Write{Method: method, Key: object.Key{Name: "k"}, Signed: &object.Signed{Host: "s3.test", Path: "/b/k"}}
	for i := 0; i < len(fields); i += 2 {
		w.Header = append(w.Header, object.Field{Name: fields[i], Value: fields[i+1]})
	}
	return w
}

// rawS3 reads the header of one request, and its body if that is expected. It sends the answer, and leaves the
// connection open. net/http's server would change the header.
func rawS3(t *testing.T, body, answer string) (endpoint string, got <-chan textproto.MIMEHeader) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	header := make(chan textproto.MIMEHeader, 1)
	go func() {
		conn, err := ln.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		r := textproto.NewReader(bufio.NewReader(conn))
		_, _ = r.ReadLine() // the comparison of the header shows any error
		h, _ := r.ReadMIMEHeader()
		if h.Get("Expect") != "" {
			_, _ = io.WriteString(conn, "HTTP/1.1 100 Continue\r\n\r\n")
		}
		if rest, _ := io.ReadAll(io.LimitReader(r.R, int64(len(body)))); string(rest) != body {
			h.Set("Wrong-Body", string(rest))
		}
		header <- h
		_, _ = io.WriteString(conn, answer)
		_, _ = io.Copy(io.Discard, conn)
	}()
	return "http://" + ln.Addr().String(), header
}

func TestSignedFieldsReachS3Unchanged(t *testing.T) {
	large := strings.Repeat("x", expectFrom)
	for _, c := range []struct {
		method, body, onWire string
		fields               []string
	}{
		{"GET", "", "", []string{"Content-Length", "0"}},
		{"GET", "", "", []string{"Connection", "close", "Te", "trailers", "Expect", "100-continue", "User-Agent", "a", "User-Agent", "b"}},
		{"HEAD", "", "", []string{"Content-Length", "0", "Connection", "keep-alive", "Keep-Alive", "timeout=5"}},
		{"DELETE", "", "", []string{"Content-Length", "0", "Idempotency-Key", "1"}},
		{"DELETE", "", "", nil},
		{"POST", "", "", []string{"Content-Length", "0"}},
		{"PUT", "", "", []string{"Content-Length", "0", "Expect", "100-continue"}},
		{"PUT", "text", "text", []string{"Content-Length", "4"}},
		{"PUT", large, large, []string{"Content-Length", "1048576", "Expect", "100-Continue"}},
		{"PUT", "text", "4\r\ntext\r\n0\r\n\r\n", []string{"Transfer-Encoding", "chunked", "Trailer", "x-a"}},
		{"DELETE", "", "0\r\n\r\n", []string{"Transfer-Encoding", "chunked"}},
	} {
		senders := []func(*Client, *object.Write) error{
			func(c *Client, w *object.Write) error { _, err := c.Write(within(t), w, Call{}); return err },
			func(c *Client, w *object.Write) error { _, err := c.Permit(within(t), w, Call{}); return err },
		}
		if c.method != "GET" && c.method != "HEAD" {
			senders = senders[:1]
		}
		for _, send := range senders {
			endpoint, got := rawS3(t, c.onWire, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
			w := signedWrite(c.method, c.fields...)
			w.Body, w.Length = strings.NewReader(c.body), int64(len(c.body))
			if err := send(connect(t, endpoint, nil), w); err != nil {
				t.Fatal(c.method, c.fields, err)
			}
			want := headerOf(w)
			want.Set("Host", "s3.test")
			if h := http.Header(<-got); !reflect.DeepEqual(h, want) {
				t.Errorf("%s: S3 got %.200v, want %v", c.method, h, want)
			}
		}
	}
}

func TestSignedFramingMustFitTheBody(t *testing.T) {
	ctx, cancel := context.WithCancel(within(t))
	defer cancel()
	s3 := newWriteLog(t, func(http.ResponseWriter, *http.Request) bool {
		cancel() // S3 would wait for a body that never comes
		return false
	})
	c := connect(t, s3.URL, nil)
	for _, fields := range [][]string{
		{"Content-Length", "5"},
		{"Content-Length", "0", "Content-Length", "0"},
		{"Content-Length", "0", "Transfer-Encoding", "chunked"},
		{"Transfer-Encoding", "gzip"},
	} {
		_, writeErr := c.Write(ctx, signedWrite(http.MethodDelete, fields...), Call{})
		_, permitErr := c.Permit(ctx, signedWrite(http.MethodGet, fields...), Call{})
		if !errors.Is(writeErr, errFraming) || !errors.Is(permitErr, errFraming) || s3.requests.Load() > 0 {
			t.Errorf("%q: %v, %v; S3 got %d requests", fields, writeErr, permitErr, s3.requests.Load())
		}
	}
}

func TestASignedUpgradeIsNoPermission(t *testing.T) {
	endpoint, _ := rawS3(t, "", "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\n")
	_, err := connect(t, endpoint, nil).Permit(within(t), signedWrite(http.MethodGet, "Connection", "Upgrade", "Upgrade", "h2c"), Call{})
	if !errors.Is(err, object.ErrBroken) {
		t.Error(err)
	}
}
