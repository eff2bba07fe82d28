package acme

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
)

const month = 30 * 24 * time.Hour

func TestOneNode(t *testing.T) {
	s := newSite(t, month)
	s.options.Buckets = fmt.Sprintf(
		"  - {name: b, s3: {bucket: b, endpoint: %q, anonymous: true, path_style: true}, auth: {enabled: false}}\n", s.origin.URL)
	s.start(1, `min_version: "1.3", `+s.ca.keys("a.test", "b.test"))
	n := s.nodes[0]
	first := s.await("a.test", nil, n)
	if left := nodes.Sum(s.t, "rookery_server_certificate_expiry_seconds", n); left < (month-time.Hour).Seconds() ||
		nodes.Sum(s.t, "rookery_acme_order_due", n) != 0 || s.trusted(n, "b.test") == nil || s.trusted(n, "c.test") != nil {
		t.Errorf("a certificate for %v with %v s left", first.DNSNames, left)
	}

	// The connection of a challenge carries no requests (RFC 8737 §4).
	conn, err := tls.Dial("tcp", n.Client, &tls.Config{ServerName: "a.test", NextProtos: []string{"acme-tls/1"}, InsecureSkipVerify: true})
	testkit.Must(t, err)
	defer conn.Close()
	fmt.Fprint(conn, "GET /b/o HTTP/1.0\r\n\r\n")
	if answer, _ := io.ReadAll(conn); len(answer) > 0 {
		t.Errorf("the connection of a challenge got %.40q", answer)
	}

	testkit.Must(t, n.ReloadBuckets(t.Context(), s.options.Buckets+strings.Replace(s.options.Buckets, "name: b", "name: c", 1)))
	s.restart(n)
	if !first.Equal(s.trusted(n, "a.test")) {
		t.Error("a reload or a restart has changed the certificate")
	}
	s.wantOrders(1)

	s.edit(n, "b.test", "c.test")
	if err := n.ReloadBuckets(t.Context(), s.options.Buckets); !strings.Contains(fmt.Sprint(err), "server.tls") {
		t.Errorf("a reload with another name: %v", err)
	}
	s.restart(n)
	s.await("c.test", first, n)
	s.wantOrders(2)
}

func TestRenewalThroughThreeNodes(t *testing.T) {
	const lifetime = 45 * time.Second
	s, began := newSite(t, lifetime), time.Now()
	s.options.Cluster = "peer_encryption: none"
	s.start(3, s.ca.keys("a.test", "b.test"))
	first := s.await("a.test", nil, s.nodes...)
	at := -1
	patiently.Until(t, "the order is counted", func() bool {
		at = slices.IndexFunc(s.nodes, func(n *nodes.Process) bool { return nodes.Sum(s.t, "rookery_acme_orders_total", n) > 0 })
		return at >= 0
	})
	for i, n := range s.nodes {
		if s.passed[i].Load() == 0 {
			t.Errorf("no challenge has reached %s", n.Name)
		}
		t.Logf("%s: %d challenges, leader %v, orders %v", n.Name, s.passed[i].Load(),
			nodes.Sum(s.t, "rookery_council_leader", n), nodes.Sum(s.t, "rookery_acme_orders_total", n))
	}
	second := s.await("b.test", first, s.nodes...)

	testkit.Must(t, s.nodes[at].Kill())
	third := s.await("a.test", second, slices.Delete(slices.Clone(s.nodes), at, at+1)...)
	s.restart(s.nodes[at])
	s.await("a.test", second, s.nodes...)

	// Certificates have whole seconds, so a renewal may be early by one.
	most := 1 + int(time.Since(began)/(lifetime*2/3-2*time.Second))
	if got, accounts := s.ca.orders(), s.ca.count("accounts in memory"); got > most || accounts != 1 {
		t.Errorf("%d orders of %d accounts, want at most %d of one", got, accounts, most)
	}
	t.Logf("%d orders; certificates from %v, %v and %v", s.ca.orders(), first.NotBefore, second.NotBefore, third.NotBefore)
}

func TestNewDisksAndRestartsCauseNoOrder(t *testing.T) {
	s := newSite(t, month)
	s.start(3, s.ca.keys("a.test"))
	first := s.await("a.test", nil, s.nodes...)
	for _, n := range slices.Backward(s.nodes[1:]) {
		testkit.Must(t, n.Kill())
		testkit.Must(t, os.RemoveAll(filepath.Join(s.options.Dir, n.Name, "acme")))
		s.restart(n)
		if !first.Equal(s.trusted(n, "a.test")) {
			t.Errorf("%s is ready without the certificate", n.Name)
		}
	}
	testkit.Must(t, nodes.Stop(s.nodes))
	s.restart(s.nodes[2])
	if !first.Equal(s.trusted(s.nodes[2], "a.test")) {
		t.Error("the certificate was not stored")
	}
	s.wantOrders(1)
	ofClients := get(prober, "https://"+s.nodes[2].Client+"/acme/state").Text()
	if ofOperators := s.admin(s.nodes[2], "/acme/state").Text(); strings.Contains(ofClients+ofOperators, "PRIVATE KEY") {
		t.Error("the keys are served outside of the link between nodes")
	}
}

func TestFailedValidation(t *testing.T) {
	s, began := newSite(t, month), time.Now()
	s.closed.Store(true)
	s.start(1, s.ca.keys("a.test"))
	n := s.nodes[0]
	patiently.Until(t, "an order fails", func() bool { return nodes.Sum(s.t, "rookery_acme_orders_total", n) > 0 })
	s.restart(n)
	for _, path := range []string{"/health", "/ready"} {
		s.admin(n, path).In(t).StatusIs(http.StatusOK).BodyContains("the CA has issued no certificate yet", "a.test")
	}
	if status := get(prober, "https://"+n.Client+"/ready").Status; status != http.StatusOK || s.trusted(n, "a.test") != nil ||
		nodes.Sum(s.t, "rookery_acme_order_due", n) != 1 || nodes.Sum(s.t, "rookery_server_certificate_expiry_seconds", n) != 0 {
		t.Errorf("want a ready node without a certificate; /ready answers %d", status)
	}
	s.closed.Store(false)
	s.await("a.test", nil, n)
	if waited := time.Since(began); waited < time.Minute {
		t.Errorf("the second order was complete after %v, before the first wait could end", waited)
	}
	s.wantOrders(2)
}

func TestCheck(t *testing.T) {
	s := newSite(t, month)
	file, data := filepath.Join(s.options.Dir, "rookery.yaml"), filepath.Join(s.options.Dir, "data")
	good := s.ca.keys("a.test")
	for _, c := range []struct{ keys, flag, want string }{
		{good, "", s.ca.directory},
		{strings.Replace(good, s.ca.caFile, file, 1), "", "server.tls.acme: ca_file: " + file + ": no certificate found"},
		{good, "--connect", "server.tls.acme: ok"},
		{strings.Replace(good, "/dir", "/none", 1), "--connect", "the CA cannot be used"},
	} {
		testkit.Must(t, os.WriteFile(file, fmt.Appendf(nil, "node: {data_dir: %q}\nserver: {tls: {%s}}\n"+
			"cache: {ttl: 1h}\n"+
			"buckets: [{name: b, s3: {bucket: b, endpoint: %q, anonymous: true}, auth: {enabled: false}}]", data, c.keys, s.origin.URL), 0o600))
		before := s.ca.count("GET /dir")
		out, _ := exec.Command(s.options.Program, strings.Fields("check --config "+file+" "+c.flag)...).CombinedOutput()
		if !strings.Contains(string(out), c.want) || c.flag == "" && s.ca.count("GET /dir") != before {
			t.Errorf("check %s: want %q, and no request without --connect:\n%s", c.flag, c.want, out)
		}
	}
	if _, err := os.Stat(data); err == nil || s.ca.count("accounts in memory") > 0 {
		t.Error("check has created the data directory or an account")
	}
}
