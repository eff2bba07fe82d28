package gateway_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"rookery/gateway"
	"rookery/internal/testkit"
)

// send writes a request to a new connection, and returns the connection.
func (d *door) send(head string) net.Conn {
	conn := d.dial("127.0.0.1")
	if d.trusted != nil {
		config := d.trusted.Clone()
		config.ServerName = "127.0.0.1"
		conn = tls.Client(conn, config)
	}
	_ = conn.SetDeadline(time.Now().Add(testkit.Patience))
	_, _ = io.WriteString(conn, head+"\r\nHost: h\r\n\r\n") // the response shows whether the connection is served
	return conn
}

// statusLine returns the beginning of a response, or nothing if the connection ends without one.
func statusLine(conn net.Conn) string {
	line := make([]byte, len("HTTP/1.1 200"))
	n, _ := io.ReadFull(conn, line)
	return string(line[:n])
}

// The server keeps the connection of a refused upload for half a second, also if its client has left.
func TestRefusedUploadsMakeRoomForTheirAddress(t *testing.T) {
	for name, field := range map[string]string{
		"keep-alive": "Connection: keep-alive", "close": "Connection: close", "Expect": "Expect: 100-continue",
	} {
		for _, secure := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", TLS ", secure), func(t *testing.T) {
				d := newDoor(t, secure, gateway.ConnectionBounds{PerAddress: 2})
				for i := range 10 {
					response, _ := io.ReadAll(d.send("PUT /o HTTP/1.1\r\nContent-Length: 9000000\r\n" + field))
					if !strings.HasPrefix(string(response), "HTTP/1.1 405") {
						t.Fatalf("upload %d: got %q, want 405", i+1, response)
					}
					if open := d.open("busy") + d.open("waiting"); open > 2 {
						t.Fatalf("got %d connections after upload %d, want at most 2", open, i+1)
					}
				}
				for i, want := range []string{"HTTP/1.1 200", "HTTP/1.1 200", ""} {
					if got := statusLine(d.send("GET /o HTTP/1.1")); got != want {
						t.Errorf("reader %d: got %q, want %q", i+1, got, want)
					}
				}
			})
		}
	}
}

// An HTTP/2 connection may have other requests under way, so a refused upload does not make it give way.
func TestARefusedStreamKeepsItsConnection(t *testing.T) {
	d := newDoor(t, true, gateway.ConnectionBounds{PerAddress: 1})
	v := d.visitor(true)
	response, err := v.client.Post(v.url+"/o", "text/plain", strings.NewReader(strings.Repeat("x", 1<<20)))
	testkit.Must(t, err)
	testkit.Must(t, response.Body.Close())
	testkit.Until(t, "the stream has ended", func() bool { return d.open("waiting") == 1 })
	if got := statusLine(d.send("GET /o HTTP/1.1")); got != "" {
		t.Errorf("a second connection got %q, want it closed", got)
	}
}
