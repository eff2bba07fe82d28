package s3client

import (
	"bufio"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http/httptest"
	"strings"
	"testing"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

const usualFields = "x-amz-id-2: Zl3Tz0kQ1v8bS2oYq5mC7dXhJr9uWn4aEf6gPiLtB0yKcVxD\r\nx-amz-request-id: 4442587FB7D0A2F9\r\n" +
	"Date: Sat, 09 Jan 2027 18:33:59 GMT\r\nServer: AmazonS3\r\n"

const objectFields = usualFields + "Last-Modified: Fri, 08 Jan 2027 10:00:00 GMT\r\nETag: \"fba9dede5f27731c9771645a39863328\"\r\n" +
	"x-amz-server-side-encryption: AES256\r\nAccept-Ranges: bytes\r\nContent-Type: text/plain\r\nContent-Length: 2048\r\n"

// connectToCanned returns a client of a server that sends the same text for each request, and allocates nothing for it.
func connectToCanned(tb testing.TB, scheme, text string) *Client {
	tb.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(tb, err)
	tb.Cleanup(func() { ln.Close() })
	if scheme == "https" {
		certified := httptest.NewTLSServer(nil)
		certified.Close()
		ln = tls.NewListener(ln, &tls.Config{Certificates: certified.TLS.Certificates})
	}
	go func() {
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			go serveCanned(conn, []byte(text))
		}
	}()
	c, err := New(tb.Context(), Options{
		Name: "b", Bucket: "b", Endpoint: scheme + "://" + ln.Addr().String(), AccessKey: "AKID", SecretKey: "SECRET", PathStyle: true,
	})
	testkit.Must(tb, err)
	tb.Cleanup(c.Close)
	c.http.TLSClientConfig.InsecureSkipVerify = true
	return c
}

func serveCanned(conn net.Conn, text []byte) {
	defer conn.Close()
	for in := bufio.NewScanner(conn); in.Scan(); {
		if len(in.Bytes()) == 0 {
			_, _ = conn.Write(text) // after an error, the next read fails too
		}
	}
}

// BenchmarkRead measures the most common reads, together with a minimal server.
func BenchmarkRead(b *testing.B) {
	key, content := object.Key{Name: "dir/k"}, make([]byte, 2048)
	head := func(c *Client) error {
		_, err := c.Head(context.Background(), key, Call{})
		return err
	}
	get := func(c *Client) error {
		got, err := c.Get(context.Background(), object.Fetch{Key: key}, Call{})
		if err != nil {
			return err
		}
		defer got.Body.Close()
		_, err = io.ReadFull(got.Body, content)
		return err
	}
	for _, c := range []struct {
		name, text string
		read       func(*Client) error
	}{
		{"HEAD", "HTTP/1.1 200 OK\r\n" + objectFields + "\r\n", head},
		{"404", "HTTP/1.1 404 Not Found\r\n" + usualFields + "Content-Type: application/xml\r\nTransfer-Encoding: chunked\r\n\r\n", head},
		{"GET", "HTTP/1.1 200 OK\r\n" + objectFields + "\r\n" + strings.Repeat("x", len(content)), get},
	} {
		for _, scheme := range []string{"http", "https"} {
			b.Run(c.name+"/"+scheme, func(b *testing.B) {
				client := connectToCanned(b, scheme, c.text)
				b.ReportAllocs()
				for b.Loop() {
					if err := c.read(client); (err != nil) != (c.name == "404") {
						b.Fatal(err)
					}
				}
			})
		}
	}
}
