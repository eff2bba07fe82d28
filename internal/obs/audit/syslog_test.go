package audit

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit/ports"
)

// rfc5424 has the parts of a message: priority, time, host, application, process, message id and JSON.
var rfc5424 = regexp.MustCompile(`^<(\d+)>1 (\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z) (\S+) rookery (\d+) (\S+) - (\{.*\})$`)

func checkMessage(t *testing.T, message, priority, event, key string) {
	t.Helper()
	part := rfc5424.FindStringSubmatch(message)
	if part == nil {
		t.Fatalf("%q is not a message as in RFC 5424", message)
	}
	var e Entry
	if err := json.Unmarshal([]byte(part[6]), &e); err != nil {
		t.Error(err)
	}
	if part[1] != priority || part[3] != "rook-0" || part[4] != fmt.Sprint(os.Getpid()) || part[5] != event || e.Key != key {
		t.Errorf("%q: want priority %s, event %s and key %s", message, priority, event, key)
	}
}

func syslogLog(network, address string, facility int) *Log {
	return New(Options{
		Node:    "rook-0",
		Outputs: []Output{{Name: "syslog", To: NewSyslog(SyslogOptions{Network: network, Address: address, Facility: facility})}},
	})
}

// TestSyslog checks the messages over UDP and a unix socket.
func TestSyslog(t *testing.T) {
	for network, address := range map[string]string{"udp": "127.0.0.1:0", "unixgram": filepath.Join(t.TempDir(), "log")} {
		server, err := net.ListenPacket(network, address)
		if err != nil {
			t.Fatal(err)
		}
		defer server.Close()
		l := syslogLog(network, server.LocalAddr().String(), 16)
		for _, e := range []Entry{{Event: Read, Key: "a b\n"}, {Event: Denied, Key: strings.Repeat("k", maxFieldBytes)}} {
			if err := l.Record(e); err != nil {
				t.Fatal(err)
			}
		}
		if err := l.Close(); err != nil {
			t.Error(err)
		}
		for _, want := range []Entry{{Event: "134", Key: "a b\n"}, {Event: "132", Key: strings.Repeat("k", maxFieldBytes)}} {
			message := make([]byte, maxDatagram)
			if err := server.SetReadDeadline(time.Now().Add(10 * time.Second)); err != nil {
				t.Fatal(err)
			}
			n, _, err := server.ReadFrom(message)
			if err != nil {
				t.Fatal(err)
			}
			event := map[string]string{"134": Read, "132": Denied}[want.Event]
			checkMessage(t, string(message[:n]), want.Event, event, want.Key)
		}
	}
}

// readFramed reads a message with its length before it (RFC 6587 §3.4.1).
func readFramed(t *testing.T, from *bufio.Reader) string {
	t.Helper()
	var length int
	if _, err := fmt.Fscanf(from, "%d ", &length); err != nil {
		t.Fatal(err)
	}
	message := make([]byte, length)
	if _, err := io.ReadFull(from, message); err != nil {
		t.Fatal(err)
	}
	return string(message)
}

// TestSyslogServerRestarts checks that messages over TCP arrive in order, also after the server has closed the
// connection, and that entries wait while there is no server.
func TestSyslogServerRestarts(t *testing.T) {
	server := ports.Listen(t)
	address := server.Addr().String()
	to := NewSyslog(SyslogOptions{Network: "tcp", Address: address, Facility: 23})
	accept := func() (net.Conn, *bufio.Reader) {
		conn, err := server.Accept()
		if err != nil {
			t.Fatal(err)
		}
		return conn, bufio.NewReader(conn)
	}
	write := func(key string) (int, error) {
		e := Entry{Event: Admin, Node: "rook-0", Key: key}
		return to.Write(e.line())
	}
	if _, err := write("0"); err != nil {
		t.Fatal(err)
	}
	conn, messages := accept()
	checkMessage(t, readFramed(t, messages), "190", Admin, "0")
	conn.Close()
	<-to.gone
	if _, err := write("1"); err != nil {
		t.Fatal(err)
	}
	conn, messages = accept()
	checkMessage(t, readFramed(t, messages), "190", Admin, "1")
	conn.Close()
	server.Close()
	<-to.gone
	if n, err := write("2"); err == nil || n != 0 {
		t.Errorf("without a server: %d, %v", n, err)
	}
	if err := to.Close(); err != nil {
		t.Error(err)
	}
}
