package gateway_test

import (
	"crypto/tls"
	"log/slog"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/gateway"
	"rookery/internal/serve"
	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
	"rookery/internal/testkit/gatewaytest"
	"rookery/internal/testkit/memnet"
)

// site is a running gateway with a client of one protocol.
type site struct {
	node    *gatewaytest.Node
	metrics *metrics.Set
	client  *http.Client
	url     string
}

// inBubbles runs a test once for each protocol, with a simulated clock. net/http serves the requests, because a Front
// needs real sockets. The gateway has the open bucket "public", and change edits its options.
func inBubbles(t *testing.T, change func(*gatewaytest.Options), test func(*testing.T, *site)) {
	for _, protocol := range []string{"in clear", "TLS", "HTTP2"} {
		t.Run(protocol, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, simulate(t, protocol, change)) })
		})
	}
}

func simulate(t *testing.T, protocol string, change func(*gatewaytest.Options)) *site {
	const address = "127.0.0.1:8080"
	network := memnet.New()
	transport := &http.Transport{DialContext: network.Dial, DisableCompression: true, ForceAttemptHTTP2: protocol == "HTTP2"}
	s := &site{
		node: gatewaytest.NewNode(), metrics: metrics.NewSet(), client: &http.Client{Transport: transport}, url: "http://" + address,
	}
	o := gatewaytest.Options{
		Reader: s.node, Metrics: s.metrics, Log: slog.New(slog.DiscardHandler),
		Policy: serve.Policy{Routes: []serve.Route{{Bucket: "public", PathPrefix: "/public"}}},
	}
	change(&o)
	core, err := gatewaytest.NewCore(o)
	testkit.Must(t, err)
	options := gateway.ServerOptions{Timeouts: o.Timeouts, Uploads: o.Writer != nil}
	if protocol != "in clear" {
		files := certtest.Write(t, t.TempDir(), 1, time.Now().Add(time.Hour))
		options.TLS, transport.TLSClientConfig = gatewaytest.Certified(t, &files), &tls.Config{RootCAs: files.Pool(t)}
		s.url = "https://" + address
	}
	server, listener := gateway.NewServer(core.Handler(), options), network.Listen(address)
	var serving sync.WaitGroup
	serving.Go(func() { _ = gatewaytest.ServeNetHTTP(server, listener) })
	t.Cleanup(func() {
		transport.CloseIdleConnections()
		server.Close()
		serving.Wait()
		time.Sleep(time.Minute) // net/http ends some connections after a delay
		s.node.WantBodiesClosed(t)
	})
	return s
}

func (s *site) get(t *testing.T, path string) gatewaytest.Response {
	t.Helper()
	return gatewaytest.Send(t, s.client, requestWith(t.Context(), t, s.url+path))
}
