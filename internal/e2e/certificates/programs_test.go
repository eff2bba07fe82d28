package certificates

import (
	"bufio"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/ports"
)

// deployment is a node in a process of its own, with certificates of rookery certs.
type deployment struct {
	*world
	program string
}

const ownCAs = "client_ca: DIR/client-ca.crt, client_crl: DIR/client-ca.crl"

func deploy(t *testing.T, server string) *deployment {
	t.Helper()
	program := testkit.Env(t, "ROOKERY_CERTIFICATES", "test-certificates")
	port := ports.Port(t)
	admin := ports.Port(t)
	d := &deployment{program: program, world: prepare(t, fmt.Sprintf("port: %d, %s", port, server),
		inproc.Bucket("b", "writes: true", "audit: reads",
			`auth: {enabled: true, certificates: {claims: `+ofRender+`, write_claims: [{path: "/${cn}/**"}]}}`))}
	d.Address = fmt.Sprintf("127.0.0.1:%d", port)
	d.put("b/o.txt", "secret")
	d.write("servers.crt", certtest.PEM(d.servers))
	d.write("rookery.yaml", []byte(d.configuration(admin)))
	d.run(program, "certs", "--dir", d.Dir, "--ou", "render", "--client", "curl,rclone,boto,chromium,proxied")
	d.run(program, "certs", "--dir", d.Dir, "--ou", "web", "--client", "other")
	d.run(program, "check", "--config", "rookery.yaml")
	nodes.Background(t, d.command(program, "serve", "--config", "rookery.yaml"))
	d.await("the node", func() bool { return d.command("curl", "-fs", fmt.Sprintf("127.0.0.1:%d/ready", admin)).Run() == nil })
	return d
}

// command runs in the world's folder, which is also its home, and gets no proxies or credentials from the environment.
func (d *deployment) command(name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(d.T.Context(), name, args...)
	cmd.Dir, cmd.Stderr = d.Dir, &d.Log
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + d.Dir, "AWS_EC2_METADATA_DISABLED=true"}
	return cmd
}

func (d *deployment) run(name string, args ...string) string {
	d.T.Helper()
	out, err := d.command(name, args...).Output()
	if err != nil {
		d.T.Fatalf("%s %s: %v\n%s\n%s", name, args, err, out, d.Log.String())
	}
	return string(out)
}

// revoke returns when the node uses the new list.
func (d *deployment) revoke(name string) {
	d.T.Helper()
	reloads := func() int { return strings.Count(d.Log.String(), "changed files are in use") }
	before := reloads()
	d.run(d.program, "certs", "--dir", d.Dir, "--revoke", name)
	d.await("the new list", func() bool { return reloads() > before })
}

// curl returns the body, the status and the version of HTTP. name is the client's; "" for none.
func (d *deployment) curl(name string, args ...string) string {
	d.T.Helper()
	if name != "" {
		args = append(args, "--cert", name+".crt", "--key", name+".key")
	}
	return d.run("curl", append(args, "-sS", "--cacert", "servers.crt", "-w", " %{http_code} %{http_version}")...)
}

func expect(t *testing.T, got string, want ...string) {
	t.Helper()
	if !testkit.ContainsAll(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

const ownTLS = "tls: {cert: DIR/server.crt, key: DIR/server.key, " + ownCAs + "}"

func TestCurl(t *testing.T) {
	d := deploy(t, ownTLS)
	url := "https://" + d.Address + "/b/"
	expect(t, d.curl("curl", "--http1.1", url+"o.txt"), "secret 200 1.1")
	expect(t, d.curl("curl", "--http2", url+"o.txt"), "secret 200 2")
	expect(t, d.curl("curl", "-T", "servers.crt", url+"curl/new"), " 200")
	expect(t, d.curl("other", url+"o.txt"), " 403")
	expect(t, d.curl("", url+"o.txt"), " 403")
	d.revoke("curl")
	expect(t, d.curl("curl", url+"o.txt"), " 403")
	d.run("openssl", "crl", "-in", "client-ca.crl", "-CAfile", "client-ca.crt", "-noout")
}

func TestRclone(t *testing.T) {
	d := deploy(t, ownTLS)
	rclone := func(args ...string) []string {
		return append(args, "--client-cert", "rclone.crt", "--client-key", "rclone.key", "--ca-cert", "servers.crt",
			"--s3-provider", "Other", "--s3-endpoint", "https://"+d.Address, "--s3-no-check-bucket", "--s3-no-head",
			"--retries", "1", "--low-level-retries", "1")
	}
	d.write("new", []byte("from rclone"))
	d.run("rclone", rclone("copyto", "new", ":s3:b/rclone/new", "--ignore-checksum")...)
	expect(t, d.run("rclone", rclone("lsf", ":s3:b")...), "o.txt", "rclone/")
	expect(t, d.run("rclone", rclone("cat", ":s3:b/rclone/new")...), "from rclone")
	d.revoke("rclone")
	if out, err := d.command("rclone", rclone("cat", ":s3:b/o.txt")...).Output(); err == nil {
		t.Errorf("a revoked certificate reads %q", out)
	}
}

// The audit log's entries for the two reads have the same remote port, so the connection has stayed open.
func TestBoto3IsRevokedOnItsOpenConnection(t *testing.T) {
	d := deploy(t, ownTLS)
	script := testkit.ReadFile(t, "testdata/client.py")
	cmd := d.command("/usr/bin/python3", "-c", string(script), "https://"+d.Address, "servers.crt", "boto.crt", "boto.key")
	in, err := cmd.StdinPipe()
	testkit.Must(t, err)
	out, err := cmd.StdoutPipe()
	testkit.Must(t, err)
	nodes.Background(t, cmd)
	lines := bufio.NewScanner(out)
	read := func() string {
		_, _ = io.WriteString(in, "\n") // a failure shows in the output
		lines.Scan()
		return lines.Text()
	}
	lines.Scan()
	expect(t, lines.Text(), "boto/new")
	expect(t, read(), "from boto3")
	d.revoke("boto")
	expect(t, read(), "AccessDenied")
	d.awaitLog("certificate_revoked")
	remotes := regexp.MustCompile(`"remote":"[^"]*"`).FindAllString(d.Log.String(), -1)
	if n := len(remotes); n < 2 || remotes[n-1] != remotes[n-2] {
		t.Errorf("the connections are %v\n%s", remotes, d.Log.String())
	}
}

func TestChromium(t *testing.T) {
	d := deploy(t, ownTLS)
	d.put("b/page.html", `<body><script>(async () => {
		const read = await fetch('o.txt'), write = await fetch('chromium/new', {method: 'PUT', body: 'new'});
		document.body.textContent = ['read', await read.text(), read.headers.get('cache-control'), 'write', write.status].join();
	})()</script>`)
	const store = "sql:.pki/nssdb"
	testkit.Must(t, os.MkdirAll(d.path(".pki/nssdb"), 0o700))
	d.run("certutil", "-d", store, "-N", "--empty-password")
	d.run("certutil", "-d", store, "-A", "-t", "C,,", "-n", "servers", "-i", "servers.crt")
	d.run("openssl", "pkcs12", "-export", "-in", "chromium.crt", "-inkey", "chromium.key", "-out", "chromium.p12", "-passout", "pass:p")
	d.run("pk12util", "-d", store, "-i", "chromium.p12", "-W", "p")
	testkit.Must(t, os.MkdirAll(d.path("profile/Default"), 0o700))
	load := func() string {
		// This setting answers the dialog that asks for a certificate.
		d.write("profile/Default/Preferences", []byte(`{"profile": {"content_settings": {"exceptions":
			{"auto_select_certificate": {"https://`+d.Address+`,*": {"setting": {"filters": [{}]}}}}}}}`))
		return d.run("timeout", "120", "chromium", "--headless", "--no-sandbox", "--disable-gpu", "--user-data-dir=profile",
			"--disable-background-networking", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
			"--virtual-time-budget=10000", "--dump-dom", "https://"+d.Address+"/b/page.html?"+strings.ToLower(rand.Text()))
	}
	expect(t, load(), "read,secret,private,write,403")
	d.awaitLog(`"reason":"origin"`, `"subject":"chromium"`)
	d.revoke("chromium")
	expect(t, load(), "AccessDenied")
	d.awaitLog(`"reason":"certificate_revoked"`, `"subject":"chromium"`)
}
