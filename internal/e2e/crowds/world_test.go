package crowds

import (
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"strings"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit/certtest"
	"rookery/internal/testkit/hubtest"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/videotest"
	"rookery/internal/testkit/web"
)

const (
	secret    = "0123456789abcdef0123456789abcdef"
	memoryMiB = 64
	// deletedNames is the number of names in each result of DeleteObjects.
	deletedNames = 300
)

var signer = sigtest.Signer{AccessKey: "ANN", Secret: secret}

// settings are a node's buckets, and the sections that follow them.
const settings = `
  - {name: plain, s3: {STORE, bucket: b}, auth: {enabled: false}, anonymous_versions: true,
     anonymous_lists: true, events: true, graphql: {enabled: true}, cache: {lists: 5m}}
  - name: hiding
    anonymous_versions: true
    auth: {enabled: false}
    s3: {STORE, bucket: b}
    anonymous_lists: true
    graphql: {enabled: true}
    cache: {lists: 5m}
    hooks: {request: [{match: "*.bak", deny: true, hide: true}]}
  - name: open
    s3: {STORE, bucket: written}
    writes: true
    passthrough: list
    auth: {enabled: true, jwt: {enabled: true},
      sigv4: {keys: [{access_key: ANN, secret_key: SECRET, actions: [read, list, write, delete]}]}}
  - {name: films, s3: {STORE, bucket: b}, video: {enabled: true}, auth: {enabled: true, sessions: true, jwt: {enabled: true}}}
  - {name: hf, huggingface: {endpoint: HUB}}
jwt: {enabled: true, issuer: tests, audience: rookery, algorithm: HS256, secret: SECRET, token_sources: [{type: query, name: token}]}
sessions: {keys: [{id: k1, secret: another-SECRET}]}
`

// world has the origins that all nodes share.
type world struct {
	program, settings string
	certificate       certtest.Files
	tls               *tls.Config // for clients
}

func newWorld(t *testing.T, program string) *world {
	t.Helper()
	store := fmt.Sprintf("region: us-east-1, endpoint: %q, access_key: NODE, secret_key: %s", startStore(t), secret)
	w := &world{program: program, certificate: certtest.Write(t, t.TempDir(), 1, time.Now().Add(time.Hour))}
	w.settings = strings.NewReplacer("STORE", store, "HUB", startHub(t), "SECRET", secret).Replace(settings)
	w.tls = &tls.Config{RootCAs: w.certificate.Pool(t), ServerName: "127.0.0.1"}
	return w
}

// start runs a node with the least memory, and the default limits for that.
func (w *world) start(t *testing.T, via protocol) *nodes.Process {
	t.Helper()
	server := func(int) string {
		if via == inClear {
			return ""
		}
		return fmt.Sprintf(", tls: {cert: %q, key: %q}", w.certificate.Cert, w.certificate.Key)
	}
	return nodes.Run(t, nodes.Options{
		Program: w.program, Nodes: 1, MemoryMiB: memoryMiB, DiskMiB: 512, Buckets: w.settings, Server: server,
	})[0]
}

func longName(i int) string { return fmt.Sprintf("%s/%04d", strings.Repeat("d", 900), i) }

// startStore returns the URL of an S3 whose list has 1 MiB.
func startStore(t *testing.T) string {
	t.Helper()
	s3 := s3test.Start(t)
	put := func(key string, size int, m s3test.Meta) {
		s3.Put(pattern.Object{Bucket: "b", Key: key, Size: int64(size)}, m)
	}
	tags, deleted := make([][2]string, 1000), "<DeleteResult>"
	for i := range 1000 {
		put(longName(i), 1, s3test.Meta{})
		s3.Put(pattern.Object{Bucket: "written", Key: longName(i), Size: 1}, s3test.Meta{})
		tags[i] = [2]string{longName(i), "v"}
	}
	for i := range deletedNames {
		deleted += "<Deleted><Key>gone/" + longName(i) + "</Key></Deleted>"
	}
	film := videotest.Film{Seconds: 3600, FrameBytes: 20, MoovFirst: true}.File().Bytes()
	put("film.mp4", len(film), s3test.Meta{Text: string(film)})
	put("small", 10, s3test.Meta{})
	put("medium", 255<<10, s3test.Meta{})
	put("large", 8<<20, s3test.Meta{})
	put("uncached", 8<<20, s3test.Meta{Header: http.Header{"Cache-Control": {"no-store"}}})
	put("annotated", 10, s3test.Meta{Header: http.Header{"X-Amz-Meta-Note": {strings.Repeat("x", 12<<10)}}})
	put("tagged", 10, s3test.Meta{Tags: tags})
	s3.Accept(func(*s3test.Request, []byte) string { return `"new"` })
	to := web.URL(t, s3.URL)
	proxy := httputil.NewSingleHostReverseProxy(to)
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	return web.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !r.URL.Query().Has("delete") {
			proxy.ServeHTTP(w, r)
			return
		}
		_, _ = io.Copy(io.Discard, r.Body) // the write fails too
		_, _ = io.WriteString(w, deleted+"</DeleteResult>")
	})).URL
}

// startHub returns the URL of a Hub that describes the path "long" with almost 1 MiB.
func startHub(t *testing.T) string {
	t.Helper()
	hub := hubtest.Start(t)
	hub.Commit("models/acme/tiny", "main", hubtest.Files{"a": {Text: "a"}})
	hub.Intercept(func(w http.ResponseWriter, r hubtest.Request) bool {
		if !strings.Contains(r.Target, "/paths-info/") {
			return false
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `[{"type": "file", "path": "long", "size": 1, "oid": %q}]`, strings.Repeat("0", 900<<10))
		return true
	})
	return hub.URL
}

// playlist is the target of a master playlist with a long token. The crowd gets the playlist that it names.
const playlist = "/films/film.mp4?hls&token="

func longToken() string {
	return web.Token(secret, web.Claims{"iss": "tests", "aud": "rookery", "exp": time.Now().Add(time.Hour).Unix(), "sub": blanks(2500)})
}

// signedFields returns the names and values with which a form may upload one object.
func signedFields() []string {
	s := signer
	s.At = time.Now()
	policy := base64.StdEncoding.EncodeToString(fmt.Appendf(nil, `{"expiration": "2099-01-01T00:00:00.000Z", "conditions": [
		{"bucket": "open"}, {"key": "posted"}, {"x-amz-algorithm": %q}, {"x-amz-credential": %q}, {"x-amz-date": %q}]}`,
		sigtest.Algorithm, s.Credential(), s.Date()))
	return []string{
		"key", "posted", "X-Amz-Algorithm", sigtest.Algorithm, "X-Amz-Credential", s.Credential(), "X-Amz-Date", s.Date(),
		"Policy", policy, "X-Amz-Signature", s.SignText(policy),
	}
}
