package acme

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/web"
)

const objectSize = 1000

// site is a cluster behind a balancer, with its CA and its S3.
type site struct {
	t        *testing.T
	ca       *pebble
	origin   *nodes.Origin
	options  nodes.Options
	nodes    []*nodes.Process
	balancer net.Listener

	started chan struct{} // closed when nodes is set
	closed  atomic.Bool   // the balancer passes nothing on
	turn    atomic.Int32
	passed  [3]atomic.Int32 // connections of the CA, for each node
}

func newSite(t *testing.T, lifetime time.Duration) *site {
	t.Helper()
	program := testkit.Env(t, "ROOKERY_ACME", "test-acme")
	t.Parallel()
	s := &site{t: t, started: make(chan struct{})}
	var err error
	s.balancer, err = net.Listen("tcp", nodes.FreePort)
	testkit.Must(t, err)
	var running sync.WaitGroup
	t.Cleanup(func() { s.balancer.Close(); running.Wait() })
	running.Go(func() {
		for {
			conn, err := s.balancer.Accept()
			if err != nil {
				return
			}
			running.Go(func() { s.passOn(conn) })
		}
	})
	s.origin, err = nodes.StartOrigin("b", objectSize)
	testkit.Must(t, err)
	t.Cleanup(func() { s.origin.Close() })
	s.ca = startPebble(t, s.balancer.Addr().(*net.TCPAddr).Port, lifetime)
	s.options = nodes.Options{Program: program, Dir: t.TempDir(), OriginURL: s.origin.URL, Bucket: "b"}
	return s
}

// start starts nodes with these keys in server.tls.
func (s *site) start(count int, keys string) {
	s.t.Helper()
	s.options.Nodes, s.options.Server = count, func(int) string { return ", tls: {" + keys + "}" }
	s.nodes = nodes.Run(s.t, s.options)
	close(s.started)
}

// prober accepts any certificate, as balancers and kubelet do.
var prober = newClient(&tls.Config{InsecureSkipVerify: true})

// passOn gives a connection to the next node whose port for clients says that it is ready.
func (s *site) passOn(conn net.Conn) {
	defer conn.Close()
	select {
	case <-s.started:
	case <-s.t.Context().Done():
		return
	}
	first := int(s.turn.Add(1))
	for k := range s.nodes {
		i := (first + k) % len(s.nodes)
		if status := get(prober, "https://"+s.nodes[i].Client+"/ready").Status; status != http.StatusOK || s.closed.Load() {
			continue
		}
		if node, err := net.Dial("tcp", s.nodes[i].Client); err == nil {
			s.passed[i].Add(1)
			var upstream sync.WaitGroup
			upstream.Go(func() { _, _ = io.Copy(node, conn); node.Close() })
			_, _ = io.Copy(conn, node)
			conn.Close()
			upstream.Wait()
			return
		}
	}
}

// trusted returns the node's certificate if a client that trusts the CA accepts it for the name, and nil otherwise.
func (s *site) trusted(n *nodes.Process, name string) *x509.Certificate {
	conn, err := tls.Dial("tcp", n.Client, &tls.Config{RootCAs: s.ca.roots, ServerName: name})
	if err != nil {
		return nil
	}
	defer conn.Close()
	return conn.ConnectionState().PeerCertificates[0]
}

// await waits until these nodes serve an object with one certificate for the name, other than former.
func (s *site) await(name string, former *x509.Certificate, all ...*nodes.Process) (leaf *x509.Certificate) {
	s.t.Helper()
	patiently.Until(s.t, "a new certificate on all nodes", func() bool {
		leaf = s.trusted(all[0], name)
		return leaf != nil && !leaf.Equal(former) &&
			!slices.ContainsFunc(all, func(n *nodes.Process) bool { return !leaf.Equal(s.trusted(n, name)) })
	})
	want, err := io.ReadAll(s.origin.Object("o").Reader())
	testkit.Must(s.t, err)
	for _, n := range all {
		client := newClient(&tls.Config{RootCAs: s.ca.roots, ServerName: name})
		if got := get(client, "https://"+n.Client+"/b/o"); got.Status != http.StatusOK || !bytes.Equal(got.Body, want) {
			s.t.Fatalf("%s: %d %.200q", n.Name, got.Status, got.Body)
		}
	}
	return leaf
}

func (s *site) admin(n *nodes.Process, path string) web.Response {
	return get(prober, "http://"+n.Admin+path)
}

// edit replaces a text in a node's configuration.
func (s *site) edit(n *nodes.Process, from, to string) {
	s.t.Helper()
	text := testkit.ReadFile(s.t, n.ConfigFile())
	testkit.Must(s.t, os.WriteFile(n.ConfigFile(), bytes.Replace(text, []byte(from), []byte(to), 1), 0o600))
}

func (s *site) restart(n *nodes.Process) {
	s.t.Helper()
	_ = n.Kill() // it may have ended
	testkit.Must(s.t, n.Restart(s.t.Context()))
}

func (s *site) wantOrders(want int) {
	s.t.Helper()
	if got := s.ca.orders(); got != want {
		s.t.Fatalf("%d orders, want %d", got, want)
	}
}
