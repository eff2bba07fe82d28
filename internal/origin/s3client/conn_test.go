package s3client

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net"
	"net/http"
	"testing"

	"rookery/internal/object"
)

// TestRefusalsWhileABodyIsSent uploads to a server that refuses each request after a "100 Continue", and closes the
// connection without reading the body.
func TestRefusalsWhileABodyIsSent(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	go func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			if _, err := http.ReadRequest(bufio.NewReader(conn)); err == nil {
				_, _ = io.WriteString(conn, "HTTP/1.1 100 Continue\r\n\r\n")
				_, _ = io.CopyN(io.Discard, conn, 1<<20)
				_, _ = io.WriteString(conn,
					"HTTP/1.1 403 Forbidden\r\nConnection: close\r\nContent-Length: 40\r\n\r\n<Error><Code>AccessDenied</Code></Error>")
			}
			conn.Close()
		}
	}()
	c := connect(t, "http://"+ln.Addr().String(), nil)
	body := make([]byte, 8<<20)
	for range 50 {
		_, err := c.Write(within(t), &object.Write{
			Key: object.Key{Name: "k"}, Method: http.MethodPut, Body: bytes.NewReader(body),
			Length: int64(len(body)), Hash: "UNSIGNED-PAYLOAD",
		}, Call{})
		if refused, ok := errors.AsType[*object.OriginError](err); !ok || refused.Code != "AccessDenied" {
			t.Fatal(err)
		}
	}
}
