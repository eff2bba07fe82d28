package inprocess

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/auth"
	"rookery/internal/auth/sigv4"
	"rookery/internal/config"
	"rookery/internal/object"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// volume is a directory of files that change together, as Kubernetes mounts a Secret: each name is a
// link through ..data, which is replaced.
type volume struct {
	t        *testing.T
	dir      string
	versions int
}

func (v *volume) path(name string) string { return filepath.Join(v.dir, name) }

// set replaces all files.
func (v *volume) set(files map[string]string) {
	v.t.Helper()
	v.versions++
	version := fmt.Sprintf("..%d", v.versions)
	testkit.Must(v.t, os.Mkdir(v.path(version), 0o700))
	for name, text := range files {
		testkit.Must(v.t, os.WriteFile(filepath.Join(v.path(version), name), []byte(text), 0o600))
		if err := os.Symlink(filepath.Join("..data", name), v.path(name)); err != nil && !os.IsExist(err) {
			v.t.Fatal(err)
		}
	}
	testkit.Must(v.t, os.Symlink(version, v.path("..next")))
	testkit.Must(v.t, os.Rename(v.path("..next"), v.path("..data")))
}

// signedS3 verifies the signature of each request to an S3 test server.
type signedS3 struct {
	*httptest.Server
	t       *testing.T
	keys    atomic.Pointer[sigv4.Verifier]
	refused atomic.Int64
}

func newSignedS3(t *testing.T, s3 string) *signedS3 {
	t.Helper()
	target := web.URL(t, s3)
	s, forward := &signedS3{t: t}, httputil.NewSingleHostReverseProxy(target)
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		who, err := s.keys.Load().Identify(r.Context(),
			&auth.Request{Method: r.Method, Target: r.RequestURI, Host: r.Host, Header: r.Header})
		if who == nil || err != nil {
			s.refused.Add(1)
			w.WriteHeader(http.StatusForbidden)
			fmt.Fprint(w, "<Error><Code>InvalidAccessKeyId</Code></Error>")
			return
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	return s
}

// accept makes these access keys the only ones. secretOf is the secret of each.
func (s *signedS3) accept(accessKeys ...string) {
	s.t.Helper()
	var all []sigv4.Key
	for _, key := range accessKeys {
		all = append(all, sigv4.Key{AccessKey: key, Secret: secretOf(key)})
	}
	keys, err := sigv4.New(all, nil)
	testkit.Must(s.t, err)
	s.keys.Store(keys)
}

func secretOf(accessKey string) string { return "secret/of+" + accessKey }

// secretsFor returns the files of a mounted Secret.
func secretsFor(accessKey, token string) map[string]string {
	return map[string]string{
		"credentials": fmt.Sprintf("[default]\r\naws_access_key_id = %s\r\naws_secret_access_key = %s\r\n",
			accessKey, secretOf(accessKey)), "token": token + "\n",
	}
}

// rotating is a cluster with an S3 that verifies signatures, and secrets in files.
type rotating struct {
	*testCluster
	signed  *signedS3
	secrets *volume
}

func newRotating(t *testing.T) *rotating {
	t.Helper()
	r := &rotating{secrets: &volume{t: t, dir: t.TempDir()}}
	r.secrets.set(secretsFor("OLD", token))
	r.testCluster = newStoppedCluster(t, 2, func(cfg *config.Config, o *run.Options) {
		o.Loopback = true
		o.FileInterval = 20 * time.Millisecond
		text := strings.NewReplacer("anonymous: true", fmt.Sprintf("credentials_file: %q", r.secrets.path("credentials")),
			"token: "+token, fmt.Sprintf("token_file: %q", r.secrets.path("token")), r.S3.URL, r.signed.URL).
			Replace(r.configText(int(cfg.Node.Name[len("rook-")] - '0')))
		path := filepath.Join(t.TempDir(), "rookery.yaml")
		writeFile(t, path, []byte(text))
		loaded, _, err := config.Load(path, os.LookupEnv)
		testkit.Must(t, err)
		*cfg = *loaded
	})
	r.signed = newSignedS3(t, r.S3.URL)
	r.signed.accept("OLD")
	r.startAll()
	return r
}

// admits returns the status of a request to node i's admin API with this token.
func (r *rotating) admits(i int, token string) int {
	r.T.Helper()
	return r.admin(i, http.MethodGet, "/admin/cluster", web.Bearer(token)).Status
}

// TestSecretsRotateUnderLoad replaces S3's credentials and the admin token, and then revokes the old
// credentials. No read fails, not even one that began before.
func TestSecretsRotateUnderLoad(t *testing.T) {
	c := newRotating(t)
	const from = object.ExtentBytes - 3*mib // the range is in two extents, each of which needs a GET
	large := c.put("large", object.ExtentBytes+3*mib, s3test.Meta{})
	early, err := c.send(t.Context(), 0, http.MethodGet, c.target(0, large.Key), http.Header{"Range": {fmt.Sprintf("bytes=%d-", from)}})
	testkit.Must(t, err)
	defer early.Body.Close()
	if _, err := large.CheckReader(io.LimitReader(early.Body, 1000), from, from+1000); err != nil {
		t.Fatal(err)
	}
	flow, stop := c.load()
	flow()
	c.signed.accept("OLD", "NEW")
	c.secrets.set(secretsFor("NEW", "new-token"))
	c.awaitFileReloads("secrets", 1)
	flow() // requests that were signed before the reload have arrived
	c.signed.accept("NEW")
	flow()
	if _, err := large.CheckReader(early.Body, from+1000, large.Size); err != nil {
		t.Error(err)
	}
	if keys := c.keysOf(large); keys["OLD"] == 0 || keys["NEW"] == 0 {
		t.Errorf("the read that began before was signed with %v, want both", keys)
	}
	for i := range c.Nodes {
		if was, is := c.admits(i, token), c.admits(i, "new-token"); was != 401 || is != 200 {
			t.Errorf("rook-%d: the old token gets %d, the new one %d", i, was, is)
		}
	}
	reads, failed := stop()
	t.Logf("%d reads, %d failed", reads, failed)
	if refused := c.signed.refused.Load(); refused != 0 {
		t.Errorf("S3 refused %d requests", refused)
	}
}

// TestUnusableSecretsKeepTheFormer replaces both files, one of them with invalid contents. The valid one is used.
func TestUnusableSecretsKeepTheFormer(t *testing.T) {
	c := newRotating(t)
	health := func(i int) string {
		return c.operators(i, "/health", nil).Text()
	}
	broken := secretsFor("NEW", "new-token")
	broken["credentials"] = "[default]\naws_access_key_id = NEW\n"
	c.secrets.set(broken)
	c.awaitFileReloads("secrets", 1)
	for i := range c.Nodes {
		testkit.Until(t, "the node is degraded", func() bool {
			return strings.Contains(health(i), "a changed file with secrets is refused, its former content stays in use: see ")
		})
		if was, is := c.admits(i, token), c.admits(i, "new-token"); was != 401 || is != 200 {
			t.Errorf("rook-%d: the old token gets %d, the new one %d", i, was, is)
		}
		c.read(i, c.put(fmt.Sprintf("with the old credentials/%d", i), 1000, s3test.Meta{}))
		logged := c.logged(i, "reloading changed files failed, the previous ones stay in use", map[string]any{"files": "secrets"})
		if len(logged) != 1 || !strings.Contains(fmt.Sprint(logged), "credentials: has no aws_secret_access_key") {
			t.Errorf("rook-%d logs %v", i, logged)
		}
	}
	c.secrets.set(secretsFor("OLD", "new-token"))
	for i := range c.Nodes {
		testkit.Until(t, "the node is healthy", func() bool { return strings.Contains(health(i), `"ok"`) })
	}
}
