package certificates

import (
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"strings"
	"testing"
	"time"

	"rookery/internal/peer"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/ports"
	"rookery/internal/testkit/web"
)

func TestRevocationReachesOpenAndResumedConnections(t *testing.T) {
	w := start(t, withTLS, inproc.Bucket("b", anyone, "audit: reads")+inproc.Bucket("open"))
	w.put("b/o", "secret")
	w.put("open/o", "public")
	lean, handedOver, h2, old := w.as(w.ann), w.as(w.ann), w.as(w.ann), w.as(w.ann)
	h2.ForceAttemptHTTP2, old.TLSClientConfig.MaxVersion = true, tls.VersionTLS12
	handedOver.Do(http.MethodOptions, "/b/o") // from here on net/http serves the connection
	all := []*client{lean, handedOver, h2, old}
	for _, c := range all {
		if r := c.Get("/b/o").StatusIs(200).BodyContains("secret").FirstHeaderIs("Cache-Control", "private"); (r.ProtoMajor == 2) != (c == h2) {
			t.Errorf("the protocol is HTTP/%d", r.ProtoMajor)
		}
	}
	w.revoke(w.ann)
	for i, c := range all {
		c.Get("/b/o").StatusIs(403).BodyContains("AccessDenied")
		c.Get("/open/o").StatusIs(200).FirstHeaderIs("Cache-Control", "")
		if n := c.dials.Load(); n != 1 {
			t.Errorf("client %d has used %d connections", i, n)
		}
		c.CloseIdleConnections()
		if !c.Get("/b/o").StatusIs(403).TLS.DidResume {
			t.Errorf("client %d has not resumed its session", i)
		}
	}
	w.as(w.bob).Get("/b/o").StatusIs(200)
	w.awaitLog(`"event":"read"`, `"scheme":"certificate"`, `"issuer":"CN=clients"`, `"subject":"ann"`)
	w.awaitLog(`"event":"denied"`, `"reason":"certificate_revoked"`, `"subject":"ann"`)
	if n := w.Count(`rookery_denied_total{bucket="b",reason="certificate_revoked"}`); n != 8 {
		t.Errorf("%d refusals were counted", n)
	}
}

func TestFilesChangeWhileTheNodeRuns(t *testing.T) {
	w := start(t, withTLS, inproc.Bucket("b", anyone))
	w.put("b/o", "secret")
	next := certtest.NewCA(t, "next")
	ann, eve := w.as(w.ann), w.as(next.Issue(t, "eve"))
	if eve.connects() {
		t.Error("a certificate of another CA has passed the handshake")
	}
	w.as(nil).Get("/ready").StatusIs(200)
	w.as(nil).Get("/b/o").StatusIs(403)
	w.change("clients.crt", certtest.PEM(w.ca, next))
	eve.Get("/b/o").StatusIs(200)

	w.change("clients.crl", w.ca.List(t, time.Now().Add(-time.Minute)))
	ann.Get("/b/o").StatusIs(403)
	eve.Get("/b/o").StatusIs(200)
	w.awaitLog(`"reason":"revocation_list_expired"`)
	if left := w.Metrics.GetOrCreateGauge("rookery_client_crl_expiry_seconds", nil).Get(); left >= 0 {
		t.Errorf("the list expires in %v s", left)
	}

	w.write("clients.crl", certtest.NewCA(t, "clients").List(t, tomorrow))
	w.awaitLog("previous ones stay in use", "is not signed by one of the clients' CAs")
	ann.Get("/b/o").StatusIs(403)
	w.change("clients.crl", next.List(t, tomorrow))
	ann.Get("/b/o").StatusIs(200)
	w.change("clients.crt", certtest.PEM(next))
	ann.Get("/b/o").StatusIs(403)
}

func TestCertificatesAreRequestedOnlyOnClientHosts(t *testing.T) {
	w := start(t, strings.Replace(withTLS, "}", ", client_hosts: [Inner.test]}", 1), inproc.Bucket("b", anyone)+inproc.Bucket("open"))
	w.put("b/o", "secret")
	w.put("open/o", "public")
	w.as(w.ann).Get("/b/o").StatusIs(200)
	outside := w.as(nil)
	outside.URL, outside.ForceAttemptHTTP2 = "https://outer.test", true
	outside.TLSClientConfig.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		t.Error("a certificate was requested")
		return w.ann.TLS(), nil
	}
	outside.Get("/b/o").StatusIs(403)
	coalesced := func(r *http.Request) { r.Host = "inner.test:443" }
	outside.Get("/b/o", coalesced).StatusIs(421)
	outside.Get("/open/o", coalesced).StatusIs(200)
}

func TestHeaderCountsOnlyFromTrustedProxies(t *testing.T) {
	const trusted = "trusted_proxies: [127.0.0.1], client_cert_header: true, "
	w := start(t, trusted+withTLS, inproc.Bucket("b", `auth: {enabled: true, certificates: {claims: [{path: "/${cn}/**"}]}}`))
	w.put("b/ann/o", "ann's")
	w.put("b/bob/o", "bob's")
	proxy, forAnn := w.as(w.bob), web.AddHeader("Client-Cert", w.ann.Field())
	proxy.Get("/b/ann/o", forAnn).StatusIs(200).FirstHeaderIs("Cache-Control", "private")
	proxy.Get("/b/bob/o", forAnn).StatusIs(403)
	proxy.Get("/b/bob/o").StatusIs(403)
	proxy.Get("/b/ann/o", forAnn, web.AddHeader("Client-Cert", w.bob.Field())).StatusIs(403)
	proxy.Get("/b/ann/o", web.AddHeader("Client-Cert", certtest.NewCA(t, "clients").Issue(t, "ann").Field())).StatusIs(403)
	for _, server := range []string{"trusted_proxies: [192.0.2.1], client_cert_header: true, ", "trusted_proxies: [127.0.0.1], "} {
		w.server = server + withTLS
		w.Reload()
		proxy.Get("/b/ann/o", forAnn).StatusIs(403)
		proxy.Get("/b/ann/o", forAnn, web.AddHeader("X-Forwarded-For", "192.0.2.1")).StatusIs(403)
		proxy.Get("/b/bob/o", forAnn).StatusIs(200)
	}
}

func named(name string) certtest.Edit {
	return func(c *x509.Certificate) { c.DNSNames = []string{name} }
}

// joinCluster gives the node a certificate of the nodes' CA, and returns its address for other nodes.
func (w *world) joinCluster(nodes *certtest.Holder) string {
	gossip := ports.Address(w.T)
	address := ports.Address(w.T)
	w.writePair("rook", nodes.Issue(w.T, "rook", named("rook")))
	w.write("nodes.crt", certtest.PEM(nodes))
	w.buckets += "\ncluster: {gossip_key: MDEyMzQ1Njc4OWFiY2RlZg==, expect: 1, bind: " + gossip + ", peer_bind: " + address +
		", peer_tls: {cert: DIR/rook.crt, key: DIR/rook.key, ca: DIR/nodes.crt}}"
	return address
}

func TestCheckRefusesUnusableFiles(t *testing.T) {
	w, nodes := prepare(t, withTLS, inproc.Bucket("b", anyone)), certtest.NewCA(t, "nodes")
	w.joinCluster(nodes)
	cfg, _, err := w.load()
	testkit.Must(t, err)
	testkit.Must(t, run.Check(t.Context(), cfg))
	for want, cas := range map[string][]byte{
		`the nodes trust the clients' CA "CN=nodes"`: certtest.PEM(w.ca, nodes),
		`the nodes trust the clients' CA "CN=below"`: certtest.PEM(w.ca, nodes.Issue(t, "below", certtest.AsCA)),
		"client_crl: " + w.path("clients.crl"):       certtest.PEM(w.servers),
		"client_ca: " + w.path("clients.crt"):        nil,
	} {
		w.write("clients.crt", cas)
		if err := run.Check(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestNoClientActsAsANode(t *testing.T) {
	w, nodes := prepare(t, withTLS, inproc.Bucket("b", anyone)), certtest.NewCA(t, "nodes")
	address := w.joinCluster(nodes)
	w.listen()
	roots := x509.NewCertPool()
	roots.AddCert(nodes.Cert)
	isNode := func(h *certtest.Holder) bool {
		id, err := peer.NewIdentity(*h.TLS(), roots, "", "rook", time.Now)
		testkit.Must(t, err)
		own := id.ClientTLS("rook")
		conn, err := tls.Dial("tcp", address, own)
		testkit.Must(t, err)
		defer conn.Close()
		_ = conn.CloseWrite()               // the node may have closed already
		_, err = conn.Read(make([]byte, 1)) // in TLS 1.3 a refusal arrives after the handshake
		return err == nil || !strings.Contains(err.Error(), "bad certificate")
	}

	w.write("clients.crt", certtest.PEM(w.ca, nodes))
	w.awaitLog("previous ones stay in use", "files=client_ca", "must be separate CAs")
	if w.as(nodes.Issue(t, "eve")).connects() {
		t.Error("the nodes' CA is trusted for clients")
	}
	w.write("clients.crt", certtest.PEM(w.ca))
	w.write("nodes.crt", certtest.PEM(nodes, w.ca))
	w.awaitLog("previous ones stay in use", "files=peer_tls", "must be separate CAs")
	w.write("nodes.crt", certtest.PEM(nodes))

	// No file has the CA in the middle, so only the handshake shows the overlap.
	far := nodes.Issue(t, "middle", certtest.AsCA).Issue(t, "far", certtest.AsCA)
	impostor := far.Issue(t, "eve", named("rook"))
	if !isNode(impostor) {
		t.Error("a certificate below the nodes' CA is refused")
	}
	w.change("clients.crt", certtest.PEM(w.ca, far))
	if isNode(impostor) {
		t.Error("a client has passed for a node")
	}
}
