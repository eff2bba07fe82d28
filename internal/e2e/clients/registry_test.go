package clients

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/ports"
	"rookery/internal/testkit/web"
)

// registry is Debian's docker-registry, which keeps its images in a bucket.
type registry struct {
	t       *testing.T
	name    string
	address string
	client  *http.Client // follows the registry's redirects to presigned URLs
}

const registryConfig = `
version: 0.1
log: {level: warn, accesslog: {disabled: true}}
http: {addr: %q, secret: shared}
storage:
  delete: {enabled: true}
  s3: {regionendpoint: %q, region: %s, bucket: %s, accesskey: %s, secretkey: %s, secure: %t, rootdirectory: %s, chunksize: 5242880}
`

// startRegistry runs a registry that stores its data in a target.
func startRegistry(t *testing.T, p target, root string) *registry {
	t.Helper()
	address := ports.Address(t)
	file := filepath.Join(t.TempDir(), "config.yml")
	text := fmt.Sprintf(registryConfig, address, p.url(), region, written, p.keys.access, p.keys.secret, p.tls != nil, root)
	testkit.Must(t, os.WriteFile(file, []byte(text), 0o600))
	cmd := exec.Command("docker-registry", "serve", file)
	cmd.Env = []string{"PATH=/usr/bin:/bin"}
	if p.tls != nil {
		cmd.Env = append(cmd.Env, "SSL_CERT_FILE="+p.tls.Cert)
	}
	nodes.Background(t, cmd).AwaitListener(t, address)
	transport := &http.Transport{}
	t.Cleanup(transport.CloseIdleConnections)
	if p.tls != nil {
		transport.TLSClientConfig = &tls.Config{RootCAs: p.tls.Pool(t)}
	}
	return &registry{t, p.name, address, &http.Client{Transport: transport}}
}

// do sends a request, and returns the answer's header and body.
func (r *registry) do(method, url string, body []byte, contentType string, want int) (http.Header, []byte) {
	r.t.Helper()
	if !strings.HasPrefix(url, "http") {
		url = "http://" + r.address + url
	}
	got := web.Try(testkit.Context(r.t), r.client.Do, method, url,
		web.Body(body), web.Header("Content-Type", contentType, "Accept", manifestType))
	if got.Status != want {
		r.t.Fatalf("registry at %s: %s %s: got %v, want %d", r.name, method, url, got, want)
	}
	return got.Header, got.Body
}

const manifestType = "application/vnd.docker.distribution.manifest.v2+json"

func digest(content []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(content)) }

// pushBlob uploads a layer in two pieces, as docker push does.
func (r *registry) pushBlob(content []byte) string {
	r.t.Helper()
	header, _ := r.do("POST", "/v2/app/blobs/uploads/", nil, "", http.StatusAccepted)
	for _, piece := range [][]byte{content[:len(content)/2], content[len(content)/2:]} {
		header, _ = r.do("PATCH", header.Get("Location"), piece, "application/octet-stream", http.StatusAccepted)
	}
	r.do("PUT", header.Get("Location")+"&digest="+digest(content), nil, "", http.StatusCreated)
	return digest(content)
}

// push uploads an image with one layer, and tags it.
func (r *registry) push(tag string, layer []byte) {
	r.t.Helper()
	config := []byte(`{"architecture": "amd64", "os": "linux"}`)
	manifest := fmt.Sprintf(`{"schemaVersion": 2, "mediaType": %q,
"config": {"mediaType": "application/vnd.docker.container.image.v1+json", "size": %d, "digest": %q},
"layers": [{"mediaType": "application/vnd.docker.image.rootfs.diff.tar.gzip", "size": %d, "digest": %q}]}`,
		manifestType, len(config), r.pushBlob(config), len(layer), r.pushBlob(layer))
	r.do("PUT", "/v2/app/manifests/"+tag, []byte(manifest), manifestType, http.StatusCreated)
}

// pull checks that a tag names an image with this layer.
func (r *registry) pull(tag string, layer []byte) {
	r.t.Helper()
	if _, manifest := r.do("GET", "/v2/app/manifests/"+tag, nil, "", http.StatusOK); !bytes.Contains(manifest, []byte(digest(layer))) {
		r.t.Errorf("registry at %s: %s is an old image: %s", r.name, tag, manifest)
	}
	if _, got := r.do("GET", "/v2/app/blobs/"+digest(layer), nil, "", http.StatusOK); !bytes.Equal(got, layer) {
		r.t.Errorf("registry at %s: the layer of %s has %d other bytes, want %d", r.name, tag, len(got), len(layer))
	}
}

// TestDockerRegistry pushes images through each node and pulls them through all. The tag is the same each time, so that
// a registry that reads an old object returns the wrong image.
func TestDockerRegistry(t *testing.T) {
	w := newWorld(t)
	all := make([]*registry, len(w.nodes))
	for i, node := range w.nodes {
		node.keys = keysOfWriters
		all[i] = startRegistry(t, node, "/images")
	}
	straight := startRegistry(t, w.direct, "/straight")
	for i, r := range all {
		layer := bytes.Repeat([]byte{byte('a' + i)}, 12*mib+i)
		straight.push("latest", layer)
		straight.pull("latest", layer)
		r.push("latest", layer)
		for _, other := range all {
			other.pull("latest", layer)
		}
	}
}
