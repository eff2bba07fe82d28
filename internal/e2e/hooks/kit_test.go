package hooks

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/sigtest"
)

func TestMain(m *testing.M) {
	run.ServeIfWorker()
	m.Run()
}

const (
	secret = "0123456789abcdef0123456789abcdef"
	region = "eu-central-1"
)

// recipe returns the YAML below a heading of the manual.
func recipe(t *testing.T, heading string) string {
	t.Helper()
	page, err := os.ReadFile("../../../docs/features/hooks.md")
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile("(?s)\n## " + heading + "\n\n```yaml\n(.*?)```").FindSubmatch(page)
	if found == nil {
		t.Fatalf("docs/features/hooks.md has no recipe %q", heading)
	}
	return string(found[1])
}

// world is a node, its S3, and a service that replaces digits.
type world struct {
	t       *testing.T
	cfg     *config.Config
	s3      *s3test.Server
	node    *run.Node
	address string // the node's
	file    string // the part of the configuration that the test has written

	writes       atomic.Int64 // that S3 has received
	calls        atomic.Int64 // of the service
	serviceFails atomic.Bool
}

// start starts a node. It adds the test's S3 to each region in the text, and replaces the address of the service.
func start(t *testing.T, text string) *world {
	t.Helper()
	w := &world{t: t, s3: s3test.Start(t), file: text}
	store, service := httptest.NewServer(w.store()), httptest.NewServer(http.HandlerFunc(w.redact))
	t.Cleanup(store.Close)
	t.Cleanup(service.Close)
	servers := strings.NewReplacer(
		"region: "+region, fmt.Sprintf("region: %s, endpoint: %q, access_key: NODE, secret_key: %s", region, store.URL, secret),
		"http://redact:8000", service.URL)
	rest := fmt.Sprintf(`
node: {name: rook, data_dir: %q}
server: {address: 127.0.0.1, trusted_proxies: [127.0.0.1]}
admin: {address: 127.0.0.1}
cache: {memory: 128MiB, disk: 1GiB, freshness: {default: 1h}}
`, t.TempDir())
	load := func() (*config.Config, []config.Warning, error) {
		getenv := func(name string) (string, bool) { return secret, strings.HasSuffix(name, "_SECRET") }
		return inproc.Parse(servers.Replace(w.file)+rest, getenv)
	}
	var err error
	if w.cfg, _, err = load(); err != nil {
		t.Fatal(err)
	}
	w.node = inproc.Start(t, w.cfg, run.Options{Load: load})
	inproc.AwaitReady(t, w.node)
	w.address = w.node.PublicAddr().String()
	return w
}

// store passes reads on to w.s3, and counts and accepts every write.
func (w *world) store() http.HandlerFunc {
	to, _ := url.Parse(w.s3.URL)
	reads := httputil.NewSingleHostReverseProxy(to)
	reads.Transport = transport
	return func(answer http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet || r.Method == http.MethodHead {
			reads.ServeHTTP(answer, r)
			return
		}
		_, _ = io.Copy(io.Discard, r.Body)
		w.writes.Add(1)
		answer.Header().Set("ETag", `"new"`)
		switch {
		case r.Method == http.MethodDelete:
			answer.WriteHeader(http.StatusNoContent)
		case r.URL.Query().Has("uploads"):
			fmt.Fprint(answer, "<InitiateMultipartUploadResult><UploadId>7</UploadId></InitiateMultipartUploadResult>")
		case r.Method == http.MethodPost:
			fmt.Fprint(answer, "<CompleteMultipartUploadResult><ETag>new</ETag></CompleteMultipartUploadResult>")
		case r.Header.Get("X-Amz-Copy-Source") != "":
			fmt.Fprint(answer, "<CopyObjectResult><ETag>new</ETag></CopyObjectResult>")
		}
	}
}

func (w *world) redact(answer http.ResponseWriter, r *http.Request) {
	w.calls.Add(1)
	text, err := io.ReadAll(r.Body)
	if err != nil || w.serviceFails.Load() {
		answer.WriteHeader(http.StatusInternalServerError)
		_, _ = answer.Write(text)
		return
	}
	answer.Header().Set("Content-Type", "text/plain")
	_, _ = answer.Write(regexp.MustCompile(`\d`).ReplaceAll(text, []byte("#")))
}

// put stores BUCKET/KEY at S3, with further header fields as name, value, name, value.
func (w *world) put(path, contentType, body string, fields ...string) {
	bucket, key, _ := strings.Cut(path, "/")
	meta := s3test.Meta{Text: body, Header: headerOf(fields)}
	meta.Header.Set("Content-Type", contentType)
	w.s3.Put(pattern.Object{Bucket: bucket, Key: key, Version: body, Size: int64(len(body))}, meta)
}

func headerOf(fields []string) http.Header {
	header := http.Header{}
	for i := 0; i < len(fields); i += 2 {
		header.Add(fields[i], fields[i+1])
	}
	return header
}

// token returns a token with one claim.
func token(claim, value string) string {
	claims := jwt.MapClaims{"exp": time.Now().Add(time.Hour).Unix(), claim: value}
	text, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(secret)) // any key is valid
	return text
}

// request is what a client sends.
type request struct {
	method, target, body string
	fields               []string // name, value, name, value
	accessKey            string   // signs it, unless empty
}

type reply struct {
	t       *testing.T
	request string
	status  int
	header  http.Header
	body    string
}

var transport = &http.Transport{DisableCompression: true, DisableKeepAlives: true}

func (w *world) get(target string, fields ...string) *reply {
	w.t.Helper()
	return w.do(request{method: http.MethodGet, target: target, fields: fields})
}

func (w *world) do(q request) *reply {
	w.t.Helper()
	return send(w.t, w.address, q)
}

func send(t *testing.T, address string, q request) *reply {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), q.method, "http://"+address+q.target, strings.NewReader(q.body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header = headerOf(q.fields)
	if q.accessKey != "" {
		sigtest.Signer{AccessKey: q.accessKey, Secret: secret, Region: region}.Sign(r)
	}
	res, err := transport.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return &reply{t, fmt.Sprintf("%s %s %.40q", q.method, q.target, q.fields), res.StatusCode, res.Header, string(body)}
}

func (r *reply) is(status int) *reply {
	r.t.Helper()
	if r.status != status {
		r.t.Errorf("%s: %d with %.300q, want %d", r.request, r.status, r.body, status)
	}
	return r
}

func (r *reply) equals(body string) *reply {
	r.t.Helper()
	if r.status != http.StatusOK || r.body != body {
		r.t.Errorf("%s: %d with %.300q, want %q", r.request, r.status, r.body, body)
	}
	return r
}

func (r *reply) field(name string) string { return strings.Join(r.header.Values(name), ", ") }

func (r *reply) has(name, value string) *reply {
	r.t.Helper()
	if got := r.field(name); got != value {
		r.t.Errorf("%s: %s is %q, want %q", r.request, name, got, value)
	}
	return r
}
