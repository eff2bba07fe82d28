package hooks

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/web"
)

func TestMain(m *testing.M) { inproc.Main(m) }

const (
	secret = inproc.Secret
	region = "eu-central-1"
)

// recipeBuckets names the bucket of each recipe for which the manual shows only the lines within a bucket.
var recipeBuckets = map[string]string{
	"A site for each host":       "sites",
	"Security headers":           "site",
	"Cache-Control for browsers": "site",
	"Downloads with a file name": "files",
	"Restrict uploads":           "photos",
	"Transforms":                 "records",
}

// recipe returns the YAML below a heading of the manual, as a whole configuration.
func recipe(t *testing.T, heading string) string {
	t.Helper()
	page := testkit.ReadFile(t, "../../../docs/features/hooks.md")
	found := regexp.MustCompile("(?s)\n## " + heading + "\n\n```yaml\n(.*?)```").FindSubmatch(page)
	if found == nil {
		t.Fatalf("docs/features/hooks.md has no recipe %q", heading)
	}
	name, isPart := recipeBuckets[heading]
	if !isPart {
		return string(found[1])
	}
	return inBucket(name, string(found[1]))
}

// inBucket returns a configuration whose only bucket has the given lines. The bucket "photos" accepts uploads with an
// access key, and any other is public.
func inBucket(name, lines string) string {
	setting, auth := "cache: {ttl: 1h}", "{enabled: false}"
	if name == "photos" {
		setting = "writes: true"
		auth = `{enabled: true, sigv4: {keys: [` +
			`{access_key: UPLOADER, secret_key: "${UPLOAD_SECRET}", actions: [read, write, delete]}]}}`
	}
	var text strings.Builder
	fmt.Fprintf(&text, "buckets:\n  - name: %s\n    s3: {bucket: acme-%[1]s, region: %s}\n    %s\n", name, region, setting)
	for line := range strings.Lines(lines) {
		text.WriteString("    " + line)
	}
	return text.String() + "    auth: " + auth + "\n"
}

// world is a node, its S3, and a service that replaces digits.
type world struct {
	*inproc.World
	file string // the part of the configuration that the test has written

	writes       atomic.Int64 // that S3 has received
	calls        atomic.Int64 // of the service
	serviceFails atomic.Bool
}

// start starts a node. It adds the test's S3 to each region in the text, and replaces the address of the service.
func start(t *testing.T, text string) *world {
	t.Helper()
	w := &world{World: inproc.NewWorld(t, transport.RoundTrip), file: text}
	store, service := web.Serve(t, w.store()), web.Serve(t, http.HandlerFunc(w.redact))
	servers := strings.NewReplacer(
		"region: "+region, fmt.Sprintf("region: %s, endpoint: %q, access_key: NODE, secret_key: %s", region, store.URL, secret),
		"http://redact:8000", service.URL)
	w.Getenv = func(name string) (string, bool) { return secret, strings.HasSuffix(name, "_SECRET") }
	w.Start(func() string { return w.Config("", "", servers.Replace(w.file)) }, run.Options{})
	return w
}

// store passes reads on to w.S3, and counts and accepts every write.
func (w *world) store() http.HandlerFunc {
	to, _ := url.Parse(w.S3.URL)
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
	meta := s3test.Meta{Header: web.Fields(fields...)}
	meta.Header.Set("Content-Type", contentType)
	w.S3.PutText(path, body, meta)
}

// token returns a token with one claim.
func token(claim, value string) string {
	return web.Token(secret, web.Claims{"exp": time.Now().Add(time.Hour).Unix(), claim: value})
}

// request is what a client sends.
type request struct {
	method, target, body string
	fields               []string // name, value, name, value
	accessKey            string   // signs it, unless empty
}

var transport = &http.Transport{DisableCompression: true, DisableKeepAlives: true}

func (w *world) get(target string, fields ...string) web.Response {
	w.T.Helper()
	return w.do(request{method: http.MethodGet, target: target, fields: fields})
}

func (w *world) do(q request) web.Response {
	w.T.Helper()
	return send(w.T, w.Address, q)
}

func send(t *testing.T, address string, q request) web.Response {
	t.Helper()
	options := []web.Option{web.Body(q.body), web.AddHeader(q.fields...)}
	if q.accessKey != "" {
		options = append(options, sigtest.Signer{AccessKey: q.accessKey, Secret: secret, Region: region}.Sign)
	}
	return web.Do(t, transport.RoundTrip, q.method, "http://"+address+q.target, options...)
}
