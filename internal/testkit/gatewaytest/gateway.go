package gatewaytest

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/gateway"
	"rookery/internal/serve"
	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
)

// The times of a test. Objects were modified and validated at the first two, and a Gateway's clock stands at Clock.
var (
	Modified  = time.Date(2026, 3, 1, 10, 0, 0, 0, time.UTC)
	Validated = Modified.Add(time.Hour)
	Clock     = Validated.Add(90 * time.Second)
)

// OnNetHTTP selects net/http alone. make test runs the packages that start a Gateway a second time, with
// ROOKERY_ENGINE=nethttp.
var OnNetHTTP = os.Getenv("ROOKERY_ENGINE") == "nethttp"

// Gateway is a gateway with a fake node on a real socket.
type Gateway struct {
	Node      *Node
	Metrics   *metrics.Set
	Core      *Core
	Server    *httptest.Server
	Client    *http.Client
	SecureURL string // the URL over TLS, if there is one
	Wait      func() // waits for requests that the closed server still answers

	t             *testing.T
	serverOptions gateway.ServerOptions
}

// Start runs a Gateway with the open bucket "public" until the test ends. change, if not nil, edits its options.
// The test fails if a body of the Node stays open.
func Start(t *testing.T, change func(*Options)) *Gateway {
	t.Helper()
	return StartBehind(t, gateway.ServerOptions{}, change)
}

// StartBehind is Start with the given server options, except TLS: see Secure.
func StartBehind(t *testing.T, options gateway.ServerOptions, change func(*Options)) *Gateway {
	t.Helper()
	f := &Gateway{t: t, Node: NewNode(), Metrics: metrics.NewSet(), serverOptions: options, Wait: func() {}}
	public := serve.Route{Bucket: "public", PathPrefix: "/public", AnonymousLists: true}
	o := Options{
		Reader:  f.Node,
		Policy:  serve.Policy{Routes: []serve.Route{public}},
		Metrics: f.Metrics,
		Log:     slog.New(slog.DiscardHandler),
		Now:     func() time.Time { return Clock },
	}
	if change != nil {
		change(&o)
	}
	core, err := NewCore(o)
	testkit.Must(t, err)
	f.Core = core
	f.Server = httptest.NewUnstartedServer(nil)
	f.Server.Config = gateway.NewServer(core.Handler(), options)
	if OnNetHTTP {
		f.Server.Listener = gateway.Listener(f.Server.Listener)
	} else {
		front := gateway.NewFront(core.Gateway, f.Server.Config, f.Server.Listener)
		f.Server.Listener, f.Wait = front.Listener(), front.Wait
	}
	f.Server.Start()
	f.Client = &http.Client{Transport: &http.Transport{DisableCompression: true}, Timeout: testkit.Patience}
	t.Cleanup(func() {
		f.Client.CloseIdleConnections()
		f.Server.Close()
		f.Wait()
		f.Node.WantBodiesClosed(t)
	})
	return f
}

// Secure adds a server with TLS, sets SecureURL, and returns a client for each protocol.
func (f *Gateway) Secure() (h1, h2 *http.Client) {
	t := f.t
	t.Helper()
	files := certtest.Write(t, t.TempDir(), 1, time.Now().Add(time.Hour))
	options := f.serverOptions
	options.TLS = Certified(t, &files)
	server := gateway.NewServer(f.Server.Config.Handler, options)
	ln := Listen(t)
	done := make(chan struct{})
	go func() { defer close(done); _ = ServeOn(f.Core, server, ln) }()
	client := func(protocol func(*http.Protocols)) *http.Client {
		transport := &http.Transport{
			TLSClientConfig:    &tls.Config{RootCAs: files.Pool(t)},
			DisableCompression: true, Protocols: new(http.Protocols),
		}
		protocol(transport.Protocols)
		t.Cleanup(transport.CloseIdleConnections)
		return &http.Client{Transport: transport, Timeout: testkit.Patience}
	}
	h1 = client(func(p *http.Protocols) { p.SetHTTP1(true) })
	h2 = client(func(p *http.Protocols) { p.SetHTTP2(true) })
	t.Cleanup(func() { _ = server.Close(); <-done })
	f.SecureURL = "https://" + ln.Addr().String()
	return h1, h2
}

// LimitHits returns the counter of a limit.
func (f *Gateway) LimitHits(name string) uint64 {
	return f.Metrics.GetOrCreateCounter(fmt.Sprintf("rookery_limits_hit_total{limit=%q}", name)).Get()
}

// Listen returns a listener on a free port.
func Listen(t testing.TB) net.Listener {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	return ln
}

// ServeOn runs a server with its Core on ln, on the selected engine, until it is closed.
func ServeOn(core *Core, s *http.Server, ln net.Listener) error {
	if OnNetHTTP {
		return ServeNetHTTP(s, gateway.Listener(ln))
	}
	return gateway.NewFront(core.Gateway, s, ln).Serve()
}

// Certified returns a server's TLS configuration with a certificate.
func Certified(t *testing.T, files *certtest.Files) *tls.Config {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	testkit.Must(t, err)
	return &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{pair}}
}

// ServeNetHTTP runs a server of gateway.NewServer on net/http alone, until it is closed.
func ServeNetHTTP(s *http.Server, ln net.Listener) error {
	if s.TLSConfig != nil {
		return s.ServeTLS(ln, "", "")
	}
	return s.Serve(ln)
}
