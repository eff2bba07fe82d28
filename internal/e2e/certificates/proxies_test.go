package certificates

import (
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/ports"
)

const behindProxy = "trusted_proxies: [127.0.0.1], client_cert_header: true, "

// proxied starts a node without TLS of its own. It returns a free address, and the manual's configuration of a proxy
// at that address.
func proxied(t *testing.T, proxy, listen string) (d *deployment, address, configuration string) {
	t.Helper()
	d = deploy(t, behindProxy+"tls: {"+ownCAs+"}")
	address, err := ports.TakeAddress()
	testkit.Must(t, err)
	manual, err := os.ReadFile("../../../docs/features/certificates.md")
	testkit.Must(t, err)
	example := regexp.MustCompile("(?s)```" + proxy + "\n(.*?)```").FindSubmatch(manual)[1]
	return d, address, strings.NewReplacer(listen, address, "rook-0:8080", d.address, "/tls/", "").Replace(string(example))
}

// checkProxy reads through the proxy at an address, with and without a header that the client has made up.
func (d *deployment) checkProxy(address string) {
	t := d.t
	d.await("the proxy", func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
	url := "https://" + address + "/b/o.txt"
	made := "Client-Cert: :" + strings.Join(strings.Fields(strings.Split(d.run("cat", "proxied.crt"), "-----")[2]), "") + ":"
	expect(t, d.curl("proxied", url), "secret 200")
	expect(t, d.curl("other", url, "-H", made), " 403")
	expect(t, d.curl("", url, "-H", made), " 403")
	expect(t, d.curl("", "http://"+d.address+"/b/o.txt", "-H", made), "secret 200") // from the proxy's address
	expect(t, d.curl("", "http://"+d.address+"/b/o.txt", "-H", made, "--interface", "127.0.0.2"), " 403")
	d.revoke("proxied")
	expect(t, d.curl("proxied", url), " 403")
}

func TestHAProxy(t *testing.T) {
	d, address, configuration := proxied(t, "haproxy", ":443")
	d.write("haproxy.cfg", []byte(configuration))
	certificate, err := os.ReadFile(d.path("server.crt"))
	testkit.Must(t, err)
	key, err := os.ReadFile(d.path("server.key"))
	testkit.Must(t, err)
	d.write("server.pem", slices.Concat(certificate, key))
	nodes.Background(d.t, d.command("haproxy", "-db", "-f", "haproxy.cfg"))
	d.checkProxy(address)
}

func TestNginx(t *testing.T) {
	d, address, configuration := proxied(t, "nginx", "443")
	d.write("nginx.conf", []byte(`daemon off; master_process off; pid nginx.pid; events {}
http {
	access_log off; client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
`+configuration+"}"))
	nodes.Background(d.t, d.command("nginx", "-p", d.dir, "-c", d.path("nginx.conf"), "-e", "stderr"))
	d.checkProxy(address)
}

func TestOnlyTheNamedHeaderCounts(t *testing.T) {
	w := start(t, behindProxy+withTLS, bucket("b", anyone))
	w.put("b/o", "secret")
	proxy, standard := w.as(nil), header("Client-Cert", w.ann.Field())
	ofAWS := header("X-Amzn-Mtls-Clientcert", strings.NewReplacer(" ", "%20", "\n", "%0A").Replace(string(certtest.PEM(w.ann, w.ca))))
	proxy.get("/b/o", standard).is(200)
	proxy.get("/b/o", ofAWS).is(403)
	w.server += ", client_cert_header_name: x-amzn-mtls-clientcert"
	testkit.Must(t, w.node.Reload(t.Context()))
	proxy.get("/b/o", standard).is(403)
	proxy.get("/b/o", ofAWS).is(200, "secret").isPrivate()
}
