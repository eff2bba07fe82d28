package run

import (
	"context"
	"crypto/x509"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rookery/internal/config"
	"rookery/internal/testkit/certtest"
)

// everyPart configures all parts that add a step to the shutdown. DIR is a folder with the files, URL a server, and
// CERTIFICATE the source of the certificate for clients.
const everyPart = `
node: {name: rook-0, data_dir: DIR/data}
server: {address: 127.0.0.1, tls: {CERTIFICATE, client_ca: DIR/clients.crt}}
admin: {address: 127.0.0.1, tls: {cert: DIR/node.crt, key: DIR/node.key}}
cluster: {gossip_key_file: DIR/gossip, expect: 2, peer_tls: {cert: DIR/node.crt, key: DIR/node.key, ca: DIR/nodes.crt}}
cache: {memory: 128MiB, disk: 1GiB, ttl: 1h}
audit_log: {enabled: true, outputs: [s3], s3_export: {bucket: audit, endpoint: "URL", access_key: NODE, secret_key: secret}}
observability: {tracing: {enabled: true, endpoint: "URL"}}
buckets: [{name: data, s3: {bucket: data, endpoint: "URL", anonymous: true}, auth: {enabled: false}}]
`

// closingOrder has the steps of the shutdown of a drained node, from first to last.
var closingOrder = []string{
	"hand-over",
	"watch of files: client_ca",
	"watch of files: secrets",
	"reloads",
	"renewal of the certificate", // only with ACME
	"subscriptions to events",
	"queues",
	"membership in the ring",
	"sample of followed buckets", "watch of sick nodes", "watch of refused writes",
	"readers of events",
	"streams",
	"listener for clients",
	"watch of files: server_tls", // only without ACME
	"policy",
	"hand-over of the savings ledger", "hand-over of the clients ledger",
	"listener for operators",
	"watch of files: admin_tls",
	"histories", "sightings of nodes",
	"prewarming",
	"warming of writes",
	"writes",
	"record of exclusive buckets",
	"council",
	"events",
	"watch of files: peer_tls",
	"watch of files: gossip_keys",
	"cluster",
	"listener for other nodes",
	"listener for requests of other nodes",
	"prefetching",
	"probe of ffmpeg",
	"workers",
	"mirrors",
	"node",
	"connections to other nodes",
	"lists for other nodes",
	"Redis",
	"origins",
	"clients ledger", "savings ledger",
	"store (exclusive)",
	"operators (admin.address, admin.port)",
	"clients (server.address, server.port)",
	"traces (side channel)",
	"audit log (side channel)",
	"bucket of the audit log",
	"log of writes",
}

func TestOrderOfClosing(t *testing.T) {
	for _, c := range []struct{ certificate, without string }{
		{"cert: DIR/node.crt, key: DIR/node.key", "renewal of the certificate"},
		{`acme: {domains: [cdn.example.com], accept_terms: true, directory: "URL"}`, "watch of files: server_tls"},
	} {
		n := startEveryPart(t, c.certificate)
		n.Drain()
		var got []string
		for _, step := range slices.Backward(n.life.closers) {
			switch {
			case step.isExclusive:
				step.what += " (exclusive)"
			case step.isSideChannel:
				step.what += " (side channel)"
			}
			got = append(got, step.what)
		}
		want := slices.DeleteFunc(slices.Clone(closingOrder), func(what string) bool { return what == c.without })
		if !slices.Equal(got, want) {
			t.Errorf("with %s the order is\n%s", c.certificate, strings.Join(got, "\n"))
		}
		if err := n.Close(t.Context()); err != nil {
			t.Error(err)
		}
	}
}

func startEveryPart(t *testing.T, certificate string) *Node {
	dir, server := t.TempDir(), httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(server.Close)
	nodes := certtest.NewCA(t, "nodes")
	own := nodes.Issue(t, "rook-0", asNode)
	for name, text := range map[string][]byte{
		"clients.crt": certtest.PEM(certtest.NewCA(t, "clients")), "nodes.crt": certtest.PEM(nodes),
		"node.crt": certtest.PEM(own), "node.key": own.KeyPEM(t), "gossip": []byte("MDEyMzQ1Njc4OWFiY2RlZg==\n"),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	text := strings.NewReplacer("DIR", dir, "URL", server.URL).Replace(strings.Replace(everyPart, "CERTIFICATE", certificate, 1))
	cfg, _, err := config.Parse("test", []byte(text), func(string) (string, bool) { return "", false })
	if err != nil {
		t.Fatal(err)
	}
	cfg.Server.Port, cfg.Admin.Port, cfg.Cluster.Bind, cfg.Cluster.PeerBind = 0, 0, "127.0.0.1:0", "127.0.0.1:0"
	n, err := Start(t.Context(), cfg, Options{Log: slog.New(slog.DiscardHandler), Loopback: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = n.Close(context.Background()) })
	return n
}

func asNode(c *x509.Certificate) {
	c.DNSNames, c.ExtKeyUsage = []string{"rook-0"}, []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
}
