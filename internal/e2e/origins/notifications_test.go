package origins

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
	"rookery/internal/testkit/manual"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/ports"
	"rookery/internal/testkit/stores"
	"rookery/internal/testkit/web"
)

// TestRealCephNotifications changes objects straight at Ceph. The node's TTL is an hour, so only a purge shows a change.
func TestRealCephNotifications(t *testing.T) {
	t.Parallel()
	program := testkit.Env(t, "ROOKERY_ORIGINS", "test-real")
	ceph := stores.Options{
		Program: stores.Ceph, AccessKey: "AKROOT", SecretKey: secret, Tenants: map[string]string{"AKTENANT": "acme"},
		HTTPS: ports.Address(t), Certificate: certtest.Write(t, t.TempDir(), 1, time.Now().Add(24*time.Hour)),
	}
	address := stores.Start(t, ceph)
	for bucket, accessKey := range map[string]string{"data": "AKROOT", "acme:data": "AKTENANT"} {
		t.Run(accessKey, func(t *testing.T) {
			owner := server{address, accessKey}
			owner.createBucket(t, "data")
			env := []string{
				"PATH=/usr/bin:/bin", "HOME=" + t.TempDir(), "AWS_EC2_METADATA_DISABLED=true", "AWS_DEFAULT_REGION=us-east-1",
				"AWS_ACCESS_KEY_ID=" + accessKey, "AWS_SECRET_ACCESS_KEY=" + secret,
			}
			node, token := initNode(t, program, env, "--bucket", bucket, "--endpoint", "http://"+address)
			followRecipe(t, append(env, "AWS_CA_BUNDLE="+ceph.Certificate.Cert, "RGW=https://"+ceph.HTTPS, "BUCKET=data",
				"ADMIN="+node.Admin, "TOKEN="+token))

			read := func() web.Response {
				return web.Do(t, transport.RoundTrip, "GET", "http://"+node.Client+"/data/a%20b%2Bc")
			}
			for _, text := range []string{"first", "second"} {
				owner.send(t, "PUT", "data/a%20b%2Bc", web.Body(text)).RequireStatus(http.StatusOK)
				patiently.Until(t, "the node has cached the "+text+" version", func() bool {
					got := read()
					return got.Text() == text && got.Field("X-Cache") == "HIT"
				})
			}
			owner.send(t, "DELETE", "data/a%20b%2Bc").RequireStatus(http.StatusNoContent)
			patiently.Until(t, "the node answers 404", func() bool { return read().Status == http.StatusNotFound })
		})
	}
}

// initNode starts a node from the file of `rookery init`, on free ports of loopback. It also returns the admin token.
func initNode(t *testing.T, program string, env []string, args ...string) (*nodes.Process, string) {
	dir := t.TempDir()
	setup := exec.Command(program, append([]string{
		"init", "--public", "--ttl", "1h", "--dir", dir, "--data-dir", t.TempDir(),
		"--memory", "64MiB", "--disk", "512MiB",
	}, args...)...)
	setup.Env = env
	if out, err := setup.CombinedOutput(); err != nil {
		t.Fatalf("rookery init %q: %v: %s", args, err, out)
	}
	client, admin, file := ports.Port(t), ports.Port(t), filepath.Join(dir, "rookery.yaml")
	const listener = "address: 127.0.0.1\n  port: %d"
	text := strings.NewReplacer("port: 8080", fmt.Sprintf(listener, client), "port: 9080", fmt.Sprintf(listener, admin)).
		Replace(string(testkit.ReadFile(t, file)))
	testkit.Must(t, os.WriteFile(file, []byte(text), 0o600))
	node := nodes.Custom(t, "node", fmt.Sprint("127.0.0.1:", client), fmt.Sprint("127.0.0.1:", admin))
	serve := exec.Command(program, "serve", "--config", file)
	serve.Env = env
	testkit.Must(t, node.Exec(serve))
	node.Until(t, "the node is ready", func() bool { return node.TryAdmin(t.Context(), "GET", "/ready", "").Status == http.StatusOK })
	return node, regexp.MustCompile(`token: "(.*)"`).FindStringSubmatch(text)[1]
}

// followRecipe runs the manual's commands with Debian's aws-cli.
func followRecipe(t *testing.T, env []string) {
	page, err := manual.Read("../../../docs/guide/stores.md")
	testkit.Must(t, err)
	section, err := page.Section("Notifications of Ceph")
	testkit.Must(t, err)
	script := exec.Command("/bin/sh", "-euc", strings.Join(section.Commands(), "\n"))
	script.Env = env
	if out, err := script.CombinedOutput(); err != nil {
		t.Fatalf("the manual's commands: %v: %s", err, out)
	}
}
