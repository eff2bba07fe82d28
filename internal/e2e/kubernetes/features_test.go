package kubernetes

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"rookery/internal/lib/cafile"
	"rookery/internal/testkit"
	"rookery/internal/testkit/ports"
	"rookery/internal/testkit/reads"
	"rookery/internal/testkit/web"
)

const podIDs = "kubectl get pods -l app=rookery -o jsonpath='{.items[*].metadata.uid}'"

// Clients read over TLS from port 443. The machines are among the balancers of the PROXY protocol, so the probes need
// the admin port, which has TLS too. Then one upgrade is refused, and one needs no restart.
func TestTLSOnPort443(t *testing.T) {
	ctx := t.Context()
	w := newWorld(ctx, t, "tls")
	w.do(ctx, t, createSecret)
	w.must(ctx, t, "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=rookery -addext subjectAltName=DNS:rookery -keyout k -out c"+
		" && kubectl create secret tls tls --cert c --key k")
	writeValues(t, w, 1)
	w.write(t, "tls.yaml", `
extraVolumes: [{name: tls, secret: {secretName: tls}}]
extraVolumeMounts: [{name: tls, mountPath: /tls}]
config:
  server: {port: 443, tls: {cert: /tls/tls.crt, key: /tls/tls.key}}
  admin: {tls: {cert: /tls/tls.crt, key: /tls/tls.key}}
`)
	const withTLS = " -f tls.yaml"
	w.must(ctx, t, install+withTLS)
	w.do(ctx, t, rollout, status)
	roots, err := cafile.Read(filepath.Join(w.dir, "c"))
	testkit.Must(t, err)
	secure := &http.Client{Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: "rookery"}, DisableKeepAlives: true, DisableCompression: true,
	}}
	w.client.kept, w.client.fresh = secure, secure
	w.client.url = strings.Replace(w.client.url, "http", "https", 1) + ":" +
		w.must(ctx, t, "kubectl get service rookery -o jsonpath='{.spec.ports[?(@.port==443)].nodePort}'")
	w.fill(ctx, t, "secure")

	before := w.must(ctx, t, podIDs)
	if _, err := w.other(ctx, upgrade+withTLS+" --set config.server.tls.key=/tls/missing"); err == nil {
		t.Error("an upgrade with a missing file has succeeded")
	}
	if log := w.must(ctx, t, "kubectl logs job/rookery-check"); !strings.Contains(log, "/tls/missing") {
		t.Errorf("the check's log: %s", log)
	}
	w.must(ctx, t, upgrade+withTLS+" --set config.log.level=warn")
	if w.do(ctx, t, rollout); w.must(ctx, t, podIDs) != before {
		t.Error("pods were replaced")
	}
	w.must(ctx, t, upgrade+withTLS+" --set 'config.server.proxy_protocol={0.0.0.0/0}'")
	w.do(ctx, t, rollout)
}

// All pods are replaced and lose their disks. Their objects come from Redis, and purges still complete.
func TestRedisWithoutVolumes(t *testing.T) {
	ctx := t.Context()
	w := newWorld(ctx, t, "redis")
	redis := startRedis(t, w)
	w.do(ctx, t, createSecret)
	w.must(ctx, t, "kubectl create secret generic redis --from-literal=REDIS_SECRET=$(openssl rand -hex 32)")
	writeValues(t, w, 1)
	w.write(t, "redis.yaml", fmt.Sprintf(`
volume: {emptyDir: true}
envFrom: [{secretRef: {name: redis}}]
config: {cache: {redis: {url: "redis://%s", password: test, secret: "${REDIS_SECRET}", timeout: 2s}}}
`, redis))
	w.must(ctx, t, install+" -f redis.yaml")
	w.do(ctx, t, rollout)
	w.client.find(ctx, t, w)
	objects := reads.NewCatalogue("small", 20, 0, 1)
	objects.Put(w.s3)
	readAll := func() {
		for _, one := range reads.Sweep(ctx, w.client, objects.Everything()) {
			if one.Failed() {
				t.Fatalf("%v: %v", one.Class, one.Err)
			}
		}
	}
	readAll()
	w.must(ctx, t, "kubectl delete pod -l app=rookery")
	w.do(ctx, t, rollout)
	w.s3.Forget()
	readAll()
	if _, sent := w.s3.Bytes(reads.Bucket, ""); sent != 0 {
		t.Errorf("S3 has sent %d bytes again", sent)
	}
	w.do(ctx, t, restart, rollout)
	w.must(ctx, t, "kubectl exec rookery-0 -- /rookery purge --all")
	if claims := w.must(ctx, t, "kubectl get pvc -o name"); claims != "" {
		t.Errorf("claims: %s", claims)
	}
}

// startRedis starts a server beside the world's S3, and returns its address.
func startRedis(t *testing.T, w *world) string {
	t.Helper()
	if _, err := exec.LookPath("redis-server"); err != nil {
		t.Skip("redis-server is missing")
	}
	s3 := web.URL(t, w.s3.URL)
	free := ports.Address(t)
	_, port, _ := net.SplitHostPort(free)
	server := exec.CommandContext(t.Context(), "redis-server", "--bind", s3.Hostname(), "--port", port, "--requirepass", "test", "--save", "")
	testkit.Must(t, server.Start())
	t.Cleanup(func() { _ = server.Wait() }) // the test's context has ended it
	return net.JoinHostPort(s3.Hostname(), port)
}
