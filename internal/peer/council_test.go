package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
)

// echo answers a council connection with the caller's name and everything that it sends,
// until the caller closes it.
func echo(conn net.Conn, node string) {
	defer conn.Close()
	if _, err := io.WriteString(conn, node+":"); err == nil {
		_, _ = io.Copy(conn, conn)
	}
}

// converse sends a text and returns the response.
func converse(t *testing.T, conn net.Conn, say string) string {
	t.Helper()
	if _, err := io.WriteString(conn, say); err != nil {
		t.Fatal(err)
	}
	response := make([]byte, len("asker:")+len(say))
	if _, err := io.ReadFull(conn, response); err != nil {
		t.Fatal(err)
	}
	return string(response)
}

// inTime returns a context with a timeout for operations that must not hang.
func inTime(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	t.Cleanup(cancel)
	return ctx
}

// ended waits until the other side has closed the connection.
func ended(t *testing.T, conn net.Conn) {
	t.Helper()
	if err := conn.SetReadDeadline(time.Now().Add(20 * time.Second)); err != nil {
		t.Fatal(err)
	}
	if n, err := conn.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the connection is still open: read %d bytes, %v", n, err)
	}
}

// TestCouncilAndReadsShareAPort checks that council connections work between nodes that
// refuse to exchange objects, and with nodes that gossip does not list.
func TestCouncilAndReadsShareAPort(t *testing.T) {
	o := testObject(1000)
	s := startServer(t, ServerOptions{
		Handler: holder(o), Fingerprint: "ring-1", Council: echo, Member: func(node string) bool { return node == "asker" },
	})
	addr := s.Addr().String()
	council, err := DialCouncil(inTime(t), nil, identity(t, "asker"), "owner", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer council.Close()
	a, err := startClient(t, addr, ClientOptions{Fingerprint: "ring-1"}).Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
	if err != nil {
		t.Fatal(err)
	}
	checkResult(t, a, o, 0, o.Size)
	if got := converse(t, council, "hello"); got != "asker:hello" {
		t.Errorf("answer %q", got)
	}
	_, err = startClient(t, addr, ClientOptions{Fingerprint: "ring-2"}).Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
	checkRefused(t, err, refusedFingerprint)
	_, err = startClient(t, addr, ClientOptions{Self: "guest", Fingerprint: "ring-1"}).Open(t.Context(),
		"owner", &object.ReadRequest{Key: keyOf(o)})
	checkRefused(t, err, refusedStranger)
	guest, err := DialCouncil(inTime(t), nil, identity(t, "guest"), "owner", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer guest.Close()
	if got := converse(t, guest, "hello"); got != "guest:hello" {
		t.Errorf("answer %q", got)
	}
}

func TestCouncilRejectsStrangers(t *testing.T) {
	set := metrics.NewSet()
	s := startServer(t, ServerOptions{Council: func(conn net.Conn, node string) {
		t.Errorf("%q was accepted", node)
		conn.Close()
	}, Metrics: set})
	addr := s.Addr().String()
	if _, err := DialCouncil(inTime(t), nil, identity(t, "asker"), "third", addr); err == nil {
		t.Error("the owner was accepted as another node")
	}
	stranger, err := DeriveIdentity([][]byte{[]byte("another gossip key entirely")}, "", "asker", time.Now)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := DialCouncil(inTime(t), nil, stranger, "owner", addr); err == nil {
		t.Error("a node with another cluster's key was trusted")
	}
	liar := identity(t, "asker")
	liar.node = "owner" // its certificate contains "asker"
	conn, err := DialCouncil(inTime(t), nil, liar, "owner", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	ended(t, conn)
	if n := count(set, `rookery_peer_refused_total{role="server",reason="name"}`); n != 1 {
		t.Errorf("%d refusals for the name counted", n)
	}
	for name, begin := range map[string]string{"a long name": "\xff\xff" + strings.Repeat("n", 300), "half a name": "\x05\x00as"} {
		conn := speak(t, addr, councilALPN)
		if _, err := io.WriteString(conn, begin); err != nil {
			t.Fatal(name, err)
		}
		if err := conn.CloseWrite(); err != nil {
			t.Fatal(name, err)
		}
		ended(t, conn)
	}
	if err := s.Close(); err != nil { // waits for all connections
		t.Error(err)
	}
}

// speak connects as the node "asker" and offers the given protocols.
func speak(t *testing.T, addr string, protocols ...string) *tls.Conn {
	t.Helper()
	raw, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { raw.Close() })
	c := identity(t, "asker").ClientTLS("owner")
	c.NextProtos, c.VerifyConnection = protocols, nil
	return tls.Client(raw, c)
}

func TestNoOtherProtocol(t *testing.T) {
	s := startServer(t, ServerOptions{Handler: holder(testObject(1)), Council: echo})
	for _, protocols := range [][]string{nil, {"h2"}, {"rookery-council/2", "http/1.1"}} {
		conn := speak(t, s.Addr().String(), protocols...)
		err := conn.HandshakeContext(inTime(t))
		if err == nil { // in TLS 1.3 the server may refuse after the client's handshake has ended
			ended(t, conn)
		}
	}
	for _, protocol := range []string{alpn, councilALPN} {
		conn := speak(t, s.Addr().String(), "h2", protocol)
		if err := conn.HandshakeContext(inTime(t)); err != nil || conn.ConnectionState().NegotiatedProtocol != protocol {
			t.Errorf("%s: %v", protocol, err)
		}
	}
	none := startServer(t, ServerOptions{Handler: holder(testObject(1))})
	conn, err := DialCouncil(inTime(t), nil, identity(t, "asker"), "owner", none.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	ended(t, conn)
}

// TestOwnersWithoutTheCouncilProtocol dials owners that support only reads, or no ALPN
// protocol.
func TestOwnersWithoutTheCouncilProtocol(t *testing.T) {
	for _, protocols := range [][]string{{alpn}, nil} {
		c := identity(t, "owner").latest().server
		c.NextProtos, c.VerifyConnection = protocols, nil
		ln, err := tls.Listen("tcp", "127.0.0.1:0", c)
		if err != nil {
			t.Fatal(err)
		}
		defer ln.Close()
		var served sync.WaitGroup
		served.Go(func() {
			if conn, err := ln.Accept(); err == nil {
				_, _ = io.Copy(io.Discard, conn)
				conn.Close()
			}
		})
		if conn, err := DialCouncil(inTime(t), nil, identity(t, "asker"), "owner", ln.Addr().String()); err == nil {
			t.Errorf("DialCouncil succeeded with an owner that supports %q", protocols)
			conn.Close()
		}
		served.Wait()
	}
}

// TestACouncilKeepsItsConnections checks that a connection stays open after the council's
// function has returned and the server has shut down, and that the server closes one
// whose function has not returned.
func TestACouncilKeepsItsConnections(t *testing.T) {
	taken := make(chan net.Conn, 1)
	waiting := make(chan struct{})
	s := startServer(t, ServerOptions{Council: func(conn net.Conn, node string) {
		if node == "taker" {
			taken <- conn
			return
		}
		close(waiting)
		echo(conn, node)
	}})
	ours, err := DialCouncil(inTime(t), nil, identity(t, "taker"), "owner", s.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer ours.Close()
	held, err := DialCouncil(inTime(t), nil, identity(t, "asker"), "owner", s.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer held.Close()
	theirs := <-taken
	defer theirs.Close()
	<-waiting
	if got := converse(t, held, "x"); got != "asker:x" {
		t.Errorf("answer %q", got)
	}
	if err := s.Shutdown(inTime(t)); err != nil {
		t.Errorf("the server waits for the council: %v", err)
	}
	ended(t, held)
	for range 3 {
		if _, err := io.WriteString(theirs, "hello"); err != nil {
			t.Fatal(err)
		}
		response := make([]byte, 5)
		if _, err := io.ReadFull(ours, response); err != nil || string(response) != "hello" {
			t.Fatalf("%q, %v", response, err)
		}
	}
}

// TestACertificateOfSeveralNodes checks that the caller's name is the one that it sends.
func TestACertificateOfSeveralNodes(t *testing.T) {
	p := newPKI(t)
	cert, key, ca := p.issue("shared", unchanged, "asker", "owner", "third")
	load := func(node string) *Identity {
		id, err := p.load(cert, key, ca, node)
		if err != nil {
			t.Fatal(err)
		}
		return id
	}
	s := startServer(t, ServerOptions{Identity: load("owner"), Council: echo})
	for _, node := range []string{"asker", "third"} {
		conn, err := DialCouncil(inTime(t), nil, load(node), "owner", s.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if got := converse(t, conn, ""); got != (node + ":")[:len("asker:")] {
			t.Errorf("%s is called %q", node, got)
		}
	}
}

func TestDialCouncilTimesOut(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0") // accepts nothing
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	// The error is ctx's, or net's if that notices the deadline first.
	_, err = DialCouncil(ctx, nil, identity(t, "asker"), "owner", ln.Addr().String())
	if timeout, ok := errors.AsType[net.Error](err); !ok || !timeout.Timeout() {
		t.Errorf("error %v", err)
	}
}

// council is a council id that a test can change.
type council struct{ atomic.Pointer[[16]byte] }

func (c *council) set(id byte) { c.Store(&[16]byte{id}) }

func (c *council) id() [16]byte {
	if id := c.Load(); id != nil {
		return *id
	}
	return none
}

// TestCouncilsDoNotReadFromEachOther changes either side's council while a connection is
// idle.
func TestCouncilsDoNotReadFromEachOther(t *testing.T) {
	var ours, theirs council
	o := testObject(100)
	set := metrics.NewSet()
	s := startServer(t, ServerOptions{Handler: holder(o), CouncilID: theirs.id})
	var clock atomic.Int64
	client := startClient(t, s.Addr().String(), ClientOptions{
		CouncilID: ours.id, Metrics: set, Now: func() time.Time { return time.Unix(clock.Load(), 0) },
	})
	for n, stage := range []struct {
		ours, theirs byte
		reads        bool
		dials        int // so far
	}{
		{0, 0, true, 1},
		{0, 0, true, 1},
		{1, 0, true, 2}, // only the client has a council
		{1, 1, true, 3},
		{1, 1, true, 3},
		{2, 1, false, 4},
		{2, 2, true, 5},
		{2, 3, false, 6},
		{0, 3, true, 7},
		{3, 3, true, 8},
	} {
		ours.set(stage.ours)
		theirs.set(stage.theirs)
		clock.Add(int64(refusalMemory / time.Second))
		a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
		if err == nil {
			checkResult(t, a, o, 0, o.Size)
		}
		if stage.reads && err != nil {
			t.Errorf("step %d: %v", n, err)
		} else if !stage.reads {
			checkRefused(t, err, refusedCouncil)
		}
		if dials := count(set, "rookery_peer_dials_total"); dials != stage.dials {
			t.Errorf("step %d: %d connections tried, want %d", n, dials, stage.dials)
		}
		if open := client.pool.size(); stage.reads && open != 1 {
			t.Errorf("step %d: %d connections", n, open)
		}
	}
}

// TestAChangedCouncilInTheMiddleOfARead checks that the response in progress continues,
// because its purge index names the council, and that the connection is not reused.
func TestAChangedCouncilInTheMiddleOfARead(t *testing.T) {
	var ours council
	o := testObject(300_000)
	s := startServer(t, ServerOptions{Handler: holder(o)})
	client := startClient(t, s.Addr().String(), ClientOptions{CouncilID: ours.id})
	a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
	if err != nil {
		t.Fatal(err)
	}
	ours.set(1)
	checkResult(t, a, o, 0, o.Size)
	if n := client.pool.size(); n != 0 {
		t.Errorf("%d connections are kept", n)
	}
}
