package readpath

import (
	"bufio"
	"bytes"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/testkit"
)

// fixedS3 responds to every request with the same object. It prepares its responses, so that it does not allocate.
type fixedS3 struct {
	url                     string
	get, head, notModified  []byte
	requests, fullResponses atomic.Int64
	paused                  sync.RWMutex // while a test holds the lock, S3 does not respond
}

func startS3(t *testing.T, size int) *fixedS3 {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	fields := "x-amz-id-2: " + strings.Repeat("a", 76) + "\r\nx-amz-request-id: 0123456789ABCDEF\r\n" +
		"Date: " + time.Now().UTC().Format(http.TimeFormat) + "\r\nLast-Modified: Mon, 01 Jan 2024 00:00:00 GMT\r\n" +
		"ETag: \"0123456789abcdef0123456789abcdef\"\r\nServer: AmazonS3\r\n"
	head := fmt.Sprintf("HTTP/1.1 200 OK\r\n%sx-amz-server-side-encryption: AES256\r\nAccept-Ranges: bytes\r\n"+
		"Content-Type: application/octet-stream\r\nContent-Length: %d\r\n\r\n", fields, size)
	s := &fixedS3{
		url: "http://" + ln.Addr().String(), head: []byte(head), get: []byte(head + strings.Repeat("x", size)),
		notModified: []byte("HTTP/1.1 304 Not Modified\r\n" + fields + "\r\n"),
	}
	var serving sync.WaitGroup
	serving.Go(func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			serving.Go(func() { s.serve(conn) })
		}
	})
	t.Cleanup(func() { // runs after the node has closed its connections
		ln.Close()
		serving.Wait()
	})
	return s
}

func (s *fixedS3) serve(conn net.Conn) {
	defer conn.Close()
	in := bufio.NewReader(conn)
	for {
		response, err := s.readRequest(in)
		if err != nil {
			return
		}
		s.requests.Add(1)
		s.paused.RLock()
		_, err = conn.Write(response)
		s.paused.RUnlock()
		if err != nil {
			return
		}
	}
}

// readRequest reads a request without a body, and returns the response to it.
func (s *fixedS3) readRequest(in *bufio.Reader) (response []byte, err error) {
	for {
		line, err := in.ReadSlice('\n')
		switch {
		case err != nil:
			return nil, err
		case hasPrefixFold(line, "HEAD /"):
			response = s.head
		case hasPrefixFold(line, "If-None-Match:"):
			response = s.notModified
		case len(line) > len("\r\n"): // any other line of the header
		case response != nil:
			return response, nil
		default:
			s.fullResponses.Add(1)
			return s.get, nil
		}
	}
}

func hasPrefixFold(line []byte, prefix string) bool {
	return len(line) >= len(prefix) && bytes.EqualFold(line[:len(prefix)], []byte(prefix))
}
