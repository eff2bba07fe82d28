package peer

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"math/big"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

// derived returns an identity for several gossip keys, one per letter. The first key
// signs.
func derived(t *testing.T, node, keys string) *Identity {
	t.Helper()
	var all [][]byte
	for _, letter := range keys {
		all = append(all, fmt.Appendf(nil, "%032c", letter))
	}
	id, err := DeriveIdentity(all, "", node, time.Now)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// signed returns an identity whose certificate is signed by the first PKI, and that
// trusts all of them.
func signed(t *testing.T, node string, all ...*pki) *Identity {
	t.Helper()
	cert, key, _ := all[0].issue(node, unchanged, node)
	pair, err := tls.LoadX509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	for _, p := range all {
		roots.AddCert(p.ca)
	}
	id, err := NewIdentity(pair, roots, "", node, time.Now)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// TestRotationUnderLoad replaces keys or CAs on one side after the other, in the order
// that the documentation gives. No read may fail.
func TestRotationUnderLoad(t *testing.T) {
	readsPerStep := int64(50)
	if testkit.RaceEnabled { // most reads need a handshake
		readsPerStep = 8
	}
	first, second := newPKI(t), newPKI(t)
	second.ca.Subject.CommonName = "another"
	for _, c := range []struct {
		name   string
		stages []func(node string) *Identity
	}{
		{"gossip keys", []func(string) *Identity{
			func(node string) *Identity { return derived(t, node, "a") },
			func(node string) *Identity { return derived(t, node, "ab") },
			func(node string) *Identity { return derived(t, node, "ba") },
			func(node string) *Identity { return derived(t, node, "b") },
			func(node string) *Identity { return derived(t, node, "bc") },
			func(node string) *Identity { return derived(t, node, "cb") },
			func(node string) *Identity { return derived(t, node, "c") },
		}},
		{"own CAs", []func(string) *Identity{
			func(node string) *Identity { return signed(t, node, first) },
			func(node string) *Identity { return signed(t, node, first, second) },
			func(node string) *Identity { return signed(t, node, second, first) },
			func(node string) *Identity { return signed(t, node, second) },
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := testObject(5000)
			owner, requester := c.stages[0]("owner"), c.stages[0]("asker")
			s := startServer(t, ServerOptions{Identity: owner, Handler: holder(o)})
			client := startClient(t, s.Addr().String(), ClientOptions{Identity: requester, MaxIdlePerNode: 2})
			var reads, over atomic.Int64
			var readers sync.WaitGroup
			var opening sync.RWMutex // keeps a handshake from lasting over two steps, which operators take minutes apart
			for range 4 {
				readers.Go(func() {
					for over.Load() == 0 {
						opening.RLock()
						a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
						opening.RUnlock()
						if err != nil {
							t.Error(err)
							return
						}
						checkResult(t, a, o, 0, o.Size)
						reads.Add(1)
					}
				})
			}
			flow := func() { // some reads on old connections and new ones
				opening.Lock()
				until := reads.Load() + readsPerStep
				opening.Unlock()
				for reads.Load() < until && !t.Failed() {
					conn, err := client.pool.get(t.Context(), "owner", false, false)
					if conn != nil {
						client.pool.drop(conn)
					} else if err == nil {
						client.pool.dialed("owner")
					}
				}
			}
			flow()
			for _, stage := range c.stages[1:] {
				owner.Adopt(stage("owner"))
				flow()
				requester.Adopt(stage("asker"))
				flow()
			}
			over.Store(1)
			readers.Wait()
			t.Logf("%d reads, none failed", reads.Load())
		})
	}
}

// TestARemovedCAIsNoLongerTrusted checks that sessions for resumption, open connections
// and council connections do not outlive the trust in their CA.
func TestARemovedCAIsNoLongerTrusted(t *testing.T) {
	old, ours := newPKI(t), newPKI(t)
	ours.ca.Subject.CommonName = "ours"
	o := testObject(100)
	both, without := signed(t, "owner", ours, old), signed(t, "owner", ours)
	s := startServer(t, ServerOptions{Identity: both, Handler: holder(o), Council: echo})
	client := startClient(t, s.Addr().String(), ClientOptions{Identity: signed(t, "asker", old, ours)})
	open := func() error {
		a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
		if err == nil {
			checkResult(t, a, o, 0, o.Size)
		}
		return err
	}
	if err := open(); err != nil {
		t.Fatal(err)
	}
	convened, err := DialCouncil(inTime(t), nil, signed(t, "asker", old, ours), "owner", s.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer convened.Close()
	if got := converse(t, convened, "hello"); got != "asker:hello" {
		t.Fatal(got)
	}
	client.pool.drop(idleTo(t, client)) // only its session ticket is left
	if err := open(); err != nil {
		t.Fatal(err)
	}
	if conn := idleTo(t, client); !conn.Conn.(*tls.Conn).ConnectionState().DidResume {
		t.Fatal("the session was not resumed")
	} else {
		client.pool.put(conn, time.Now())
	}
	both.Adopt(without)
	ended(t, convened)
	checkRefused(t, open(), refusedCertificate) // neither the open connection nor the ticket may be used
}

// TestClientDropsAnUntrustedOwner checks that a client does not reuse connections to an
// owner that it no longer trusts.
func TestClientDropsAnUntrustedOwner(t *testing.T) {
	old, ours := newPKI(t), newPKI(t)
	ours.ca.Subject.CommonName = "ours"
	o := testObject(100)
	s := startServer(t, ServerOptions{Identity: signed(t, "owner", old, ours), Handler: holder(o)})
	requester := signed(t, "asker", ours, old)
	client := startClient(t, s.Addr().String(), ClientOptions{Identity: requester})
	a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
	if err != nil {
		t.Fatal(err)
	}
	checkResult(t, a, o, 0, o.Size)
	requester.Adopt(signed(t, "asker", ours))
	_, err = client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
	checkRefused(t, err, refusedCertificate)
}

// TestExpiredCertificateOpensNoConnection lets a certificate expire while its node runs.
func TestExpiredCertificateOpensNoConnection(t *testing.T) {
	p := newPKI(t)
	o := testObject(100)
	var late atomic.Bool
	clock := func() time.Time {
		if late.Load() {
			return time.Now().Add(30 * time.Minute)
		}
		return time.Now()
	}
	cert, key, _ := p.issue("asker", func(c *x509.Certificate) { c.NotAfter = time.Now().Add(10 * time.Minute) }, "asker")
	requester, err := p.load(cert, key, p.dir+"/ca.pem", "asker")
	if err != nil {
		t.Fatal(err)
	}
	owner := signed(t, "owner", p)
	owner.now = clock
	owner.latest().server = owner.serverTLS(owner.latest())
	s := startServer(t, ServerOptions{Identity: owner, Handler: holder(o)})
	client := startClient(t, s.Addr().String(), ClientOptions{Identity: requester})
	a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
	if err != nil {
		t.Fatal(err)
	}
	checkResult(t, a, o, 0, o.Size)
	late.Store(true)
	if a, err = client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)}); err != nil {
		t.Fatalf("an open connection goes on: %v", err)
	}
	checkResult(t, a, o, 0, o.Size)
	client.pool.drop(idleTo(t, client))
	_, err = client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
	checkRefused(t, err, refusedCertificate)
}

func TestLabelsKeepClustersApart(t *testing.T) {
	o := testObject(100)
	labelled := func(node, label string) *Identity {
		id, err := DeriveIdentity([][]byte{testKey}, label, node, time.Now)
		if err != nil {
			t.Fatal(err)
		}
		return id
	}
	s := startServer(t, ServerOptions{Identity: labelled("owner", "prod"), Handler: holder(o), Council: echo})
	for label, fits := range map[string]bool{"prod": true, "test": false, "": false} {
		client := startClient(t, s.Addr().String(), ClientOptions{Identity: labelled("asker", label)})
		a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
		if fits != (err == nil) {
			t.Errorf("label %q: %v", label, err)
		}
		if err == nil {
			checkResult(t, a, o, 0, o.Size)
		}
		conn, err := DialCouncil(inTime(t), nil, labelled("asker", label), "owner", s.Addr().String())
		if fits != (err == nil) {
			t.Errorf("council of label %q: %v", label, err)
		}
		if err == nil {
			conn.Close()
		}
	}
}

// TestStrangersReadNothing checks that clients without a valid certificate get no byte of
// a response, and that a thousand of them do not keep nodes out.
func TestStrangersReadNothing(t *testing.T) {
	o := testObject(100)
	set := metrics.NewSet()
	p := newPKI(t)
	asked := func(_ context.Context, req *object.ReadRequest) (*object.Result, error) {
		return holder(o)(t.Context(), req)
	}
	s := startServer(t, ServerOptions{
		Identity: signed(t, "owner", p), Handler: handlerFunc(asked), Metrics: set, Council: echo,
		MaxConns: 8, MaxHandshakes: 100, Member: func(node string) bool { return node == "asker" },
	})
	addr := s.Addr().String()
	var idle []net.Conn
	for range 1000 { // they send nothing, or part of a ClientHello
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if len(idle)%2 == 0 {
			if _, err := conn.Write([]byte{0x16, 3, 1}); err != nil {
				t.Log(err)
			}
		}
		idle = append(idle, conn)
	}
	good := startClient(t, addr, ClientOptions{Identity: signed(t, "asker", p)})
	read := func() {
		t.Helper()
		a, err := good.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
		if err != nil {
			t.Fatal(err)
		}
		checkResult(t, a, o, 0, o.Size)
	}
	read()
	if n := count(set, "rookery_peer_handshakes_dropped_total"); n < 800 {
		t.Errorf("%d handshakes dropped", n)
	}
	if n := count(set, "rookery_peer_connections_rejected_total"); n != 0 {
		t.Errorf("%d connections of nodes rejected", n)
	}
	stranger := newPKI(t)
	old := signed(t, "asker", p)
	older := old.ClientTLS("owner")
	older.MinVersion, older.MaxVersion = tls.VersionTLS12, tls.VersionTLS12
	naked := old.ClientTLS("owner")
	naked.Certificates = nil
	other := old.ClientTLS("owner")
	other.NextProtos, other.VerifyConnection = []string{"http/1.1"}, nil
	self := selfSigned(t, "asker").ClientTLS("owner")
	self.RootCAs = old.latest().roots
	foreign := signed(t, "asker", stranger, p).ClientTLS("owner")
	for name, c := range map[string]*tls.Config{
		"TLS 1.2": older, "no certificate": naked, "another protocol": other, "self-signed": self, "another CA": foreign,
	} {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		secure := tls.Client(conn, c)
		if err := secure.HandshakeContext(inTime(t)); err == nil {
			if n, err := secure.Read(make([]byte, 1)); n != 0 || err == nil {
				t.Errorf("%s: read %d bytes (%v)", name, n, err)
			}
		}
		conn.Close()
	}
	for _, garbage := range []string{"GET / HTTP/1.1\r\nHost: x\r\n\r\n", "\x00\x00\x00\x00", "RKRY"} {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(conn, garbage); err != nil {
			t.Fatal(err)
		}
		_ = conn.(*net.TCPConn).CloseWrite()
		if text, _ := io.ReadAll(conn); len(text) > 7 { // an alert at most
			t.Errorf("%q was answered with %q", garbage, text)
		}
		conn.Close()
	}
	reader := startClient(t, addr, ClientOptions{Self: "guest", Identity: signed(t, "guest", p)})
	_, err := reader.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
	checkRefused(t, err, refusedStranger)
	read()
	if n := count(set, `rookery_peer_requests_total{role="server"}`); n != 2 {
		t.Errorf("%d requests answered, want only the two of the valid client", n)
	}
}

// selfSigned returns an identity with a self-signed certificate.
func selfSigned(t *testing.T, node string) *Identity {
	t.Helper()
	p := newPKI(t)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(3), DNSNames: []string{node}, NotBefore: p.ca.NotBefore, NotAfter: p.ca.NotAfter,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	leaf := p.sign(template, template, p.key)
	roots := x509.NewCertPool()
	roots.AddCert(leaf)
	id, err := NewIdentity(tls.Certificate{Certificate: [][]byte{leaf.Raw}, PrivateKey: p.key, Leaf: leaf}, roots, "", node, time.Now)
	if err != nil {
		t.Fatal(err)
	}
	return id
}
