package apps

import (
	"bytes"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"rookery/internal/testkit"
	"rookery/internal/testkit/manual"
	"rookery/internal/testkit/meter"
	"rookery/internal/testkit/nodes"
)

const nginxBucket = "nginx"

// nginxMain surrounds the manual's blocks. It turns gzip on, as Debian's nginx.conf does.
const nginxMain = `daemon off; master_process off; pid nginx.pid;
events { worker_connections 1024; }
http {
  access_log off; gzip on;
  client_body_temp_path body; proxy_temp_path proxy;
  fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
  include rookery.conf;
}`

// proxyFile returns the manual's configuration of nginx or HAProxy.
func proxyFile(t *testing.T, proxy string) string {
	t.Helper()
	page, err := manual.Read("../../../docs/guide/proxies.md")
	testkit.Must(t, err)
	return codeBlock(t, page, proxy, strings.ToLower(proxy))
}

// startNginx runs the manual's blocks with other addresses and files. It adds a port without TLS.
func startNginx(t *testing.T, w *world, upstreams []string) {
	t.Helper()
	blocks := replace(t, proxyFile(t, "nginx"),
		"10.0.0.1:8080", upstreams[0], "10.0.0.2:8080", upstreams[1], "10.0.0.3:8080", upstreams[2],
		"listen 443 ssl;", "listen "+w.cluster.tls+" ssl; listen "+w.cluster.plain+";",
		"/tls/server.crt", w.certificate.Cert, "/tls/server.key", w.certificate.Key)
	dir := t.TempDir()
	main := filepath.Join(dir, "nginx.conf")
	testkit.Must(t, os.WriteFile(main, []byte(nginxMain), 0o600),
		os.WriteFile(filepath.Join(dir, "rookery.conf"), []byte(blocks), 0o600))
	nodes.Background(t, exec.Command("/usr/sbin/nginx", "-e", "stderr", "-p", dir, "-c", main)).AwaitListener(t, w.cluster.tls)
}

// checkNginx sends what the defaults of nginx would break: a large body, a key with escapes, metadata with an
// underscore and a dot, and a response that nginx would compress.
func checkNginx(t *testing.T, w *world) {
	bucket, key := aws.String(nginxBucket), aws.String("a b/c+d%2F=ü?.html")
	body := bytes.Repeat([]byte("<p>text</p>\n"), 200_000)
	client := w.client(w.cluster)
	put, err := client.PutObject(t.Context(), &s3.PutObjectInput{
		Bucket: bucket, Key: key, Body: bytes.NewReader(body), ContentType: aws.String("text/html"),
		Metadata: map[string]string{"file_id.v1": "7"},
	})
	testkit.Must(t, err)
	head, err := w.client(w.direct).HeadObject(t.Context(), &s3.HeadObjectInput{Bucket: bucket, Key: key})
	testkit.Must(t, err)
	if got := head.Metadata["file_id.v1"]; got != "7" {
		t.Errorf("MinIO has the metadata %q, want 7", got)
	}
	signed, err := s3.NewPresignClient(client).PresignGetObject(t.Context(), &s3.GetObjectInput{Bucket: bucket, Key: key})
	testkit.Must(t, err)
	response, err := w.https.Get(signed.URL) // accepts gzip
	testkit.Must(t, err)
	defer response.Body.Close()
	got, err := io.ReadAll(response.Body)
	testkit.Must(t, err)
	if response.StatusCode != http.StatusOK || !bytes.Equal(got, body) {
		t.Errorf("got %s with %d bytes, want the %d bytes of the upload", response.Status, len(got), len(body))
	}
	if got := response.Header.Get("ETag"); got != *put.ETag {
		t.Errorf("got the ETag %s, want %s", got, *put.ETag)
	}
}

// checkSlashes checks that nginx does not merge slashes, which would break the signature. MinIO stores no such key, so
// it is enough that the request reaches it.
func checkSlashes(t *testing.T, w *world) {
	_, err := w.client(w.cluster).GetObject(t.Context(), &s3.GetObjectInput{Bucket: aws.String(nginxBucket), Key: aws.String("a//b")},
		func(o *s3.Options) { o.RetryMaxAttempts = 1 })
	if got := w.meter.Take(nginxBucket); !slices.ContainsFunc(got, func(r meter.Request) bool { return r.Name == "a//b" }) {
		t.Errorf("MinIO got\n%swant a request for a//b. The client got: %v", got.Lines(), err)
	}
}

// replace replaces pairs of old and new text. It ends the test if the manual's text lacks an old one.
func replace(t *testing.T, text string, pairs ...string) string {
	t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		if !strings.Contains(text, pairs[i]) {
			t.Fatalf("the manual has\n%s\nwant %q in it", text, pairs[i])
		}
	}
	return strings.NewReplacer(pairs...).Replace(text)
}
