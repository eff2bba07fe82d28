package certificates

import (
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/ports"
	"rookery/internal/testkit/web"
)

const behindProxy = "trusted_proxies: [127.0.0.1], client_cert_header: true, "

// proxied starts a node without TLS of its own. It returns a free address, and the manual's configuration of a proxy
// at that address, with the settings for the client CA turned on.
func proxied(t *testing.T, proxy, listen string) (d *deployment, address, configuration string) {
	t.Helper()
	d = deploy(t, behindProxy+"tls: {"+ownCAs+"}")
	address = ports.Address(t)
	manual := testkit.ReadFile(t, "../../../docs/guide/proxies.md")
	example := regexp.MustCompile("(?s)```" + proxy + "\n(.*?)```").FindSubmatch(manual)[1]
	local := strings.NewReplacer(listen, address, "/tls/", "", "# ssl_", "ssl_", "# ca-file", "ca-file").Replace(string(example))
	return d, address, regexp.MustCompile(`10\.0\.0\.\d:8080`).ReplaceAllString(local, d.Address)
}

// checkProxy reads through the proxy at an address, with and without a header that the client has made up.
func (d *deployment) checkProxy(address string) {
	t := d.T
	d.await("the proxy", func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
	url := "https://" + address + "/b/o.txt"
	made := "Client-Cert: :" + strings.Join(strings.Fields(strings.Split(d.run("cat", "proxied.crt"), "-----")[2]), "") + ":"
	expect(t, d.curl("proxied", url), "secret 200")
	expect(t, d.curl("other", url, "-H", made), " 403")
	expect(t, d.curl("", url, "-H", made), " 403")
	expect(t, d.curl("", "http://"+d.Address+"/b/o.txt", "-H", made), "secret 200") // from the proxy's address
	expect(t, d.curl("", "http://"+d.Address+"/b/o.txt", "-H", made, "--interface", "127.0.0.2"), " 403")
	d.revoke("proxied")
	expect(t, d.curl("proxied", url), " 403")
}

func TestHAProxy(t *testing.T) {
	d, address, configuration := proxied(t, "haproxy", ":443")
	d.write("haproxy.cfg", []byte(configuration))
	certificate := testkit.ReadFile(t, d.path("server.crt"))
	key := testkit.ReadFile(t, d.path("server.key"))
	d.write("server.pem", slices.Concat(certificate, key))
	nodes.Background(d.T, d.command("haproxy", "-db", "-f", "haproxy.cfg"))
	d.checkProxy(address)
}

func TestNginx(t *testing.T) {
	d, address, configuration := proxied(t, "nginx", "443")
	d.write("nginx.conf", []byte(`daemon off; master_process off; pid nginx.pid; events {}
http {
	access_log off; client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
`+configuration+"}"))
	nodes.Background(d.T, d.command("nginx", "-p", d.Dir, "-c", d.path("nginx.conf"), "-e", "stderr"))
	d.checkProxy(address)
}

func TestOnlyTheNamedHeaderCounts(t *testing.T) {
	w := start(t, behindProxy+withTLS, inproc.Bucket("b", anyone))
	w.put("b/o", "secret")
	proxy, standard := w.as(nil), web.AddHeader("Client-Cert", w.ann.Field())
	ofAWS := web.AddHeader("X-Amzn-Mtls-Clientcert", strings.NewReplacer(" ", "%20", "\n", "%0A").Replace(string(certtest.PEM(w.ann, w.ca))))
	proxy.Get("/b/o", standard).StatusIs(200)
	proxy.Get("/b/o", ofAWS).StatusIs(403)
	w.server += ", client_cert_header_name: x-amzn-mtls-clientcert"
	w.Reload()
	proxy.Get("/b/o", standard).StatusIs(403)
	proxy.Get("/b/o", ofAWS).StatusIs(200).BodyContains("secret").FirstHeaderIs("Cache-Control", "private")
}
