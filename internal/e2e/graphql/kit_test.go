package graphql

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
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

const secret = inproc.Secret

// open is a bucket that everybody may read and list.
const open = `
  - name: photos
    auth: {enabled: false}
    s3: {S3, bucket: photos}
    anonymous_lists: true
    anonymous_versions: true
    graphql: {enabled: true}`

// world is a node and its S3.
type world struct {
	*inproc.World
	buckets atomic.Value // the text that a reload reads
}

// start starts a node with a list of buckets, in which S3 stands for the keys that lead to the test's S3.
func start(t *testing.T, buckets string) *world {
	t.Helper()
	w := &world{World: inproc.NewWorld(t, http.DefaultTransport.RoundTrip)}
	w.Prepare = func(r *http.Request) {
		if r.Method == http.MethodPost {
			r.Header.Set("Content-Type", "application/json")
		}
	}
	w.S3.Accept(func(r *s3test.Request, body []byte) string { return w.put(r.Key, string(body), s3test.Meta{}) })
	w.buckets.Store(buckets)
	fill := strings.NewReplacer("AUDIT", filepath.Join(w.Dir, "audit"), "SECRET", secret)
	w.Start(func() string { return w.Config("", "", "buckets:"+fill.Replace(w.buckets.Load().(string))) }, run.Options{})
	t.Cleanup(http.DefaultClient.CloseIdleConnections)
	return w
}

// put stores an object in S3's bucket photos, and returns its ETag.
func (w *world) put(key, text string, meta s3test.Meta) string {
	return w.S3.PutText("photos/"+key, text, meta)
}

// putPictures stores n objects with metadata and tags.
func (w *world) putPictures(prefix string, n int) {
	for i := range n {
		w.putPicture(fmt.Sprintf("%s%04d.png", prefix, i))
	}
}

func (w *world) putPicture(key string) {
	w.put(key, "picture "+key, s3test.Meta{
		Header: http.Header{"Content-Type": {"image/png"}, "X-Amz-Meta-Title": {"<a title>"}, "X-Amz-Meta-Gps": {"1,2"}},
		Tags:   [][2]string{{"album", "a&b"}},
	})
}

// awaitAudit waits until the audit log has a line with all the texts.
func (w *world) awaitAudit(texts ...string) {
	w.T.Helper()
	read := func() string {
		log, _ := os.ReadFile(filepath.Join(w.Dir, "audit")) // it may not exist yet
		refusals, _ := os.ReadFile(filepath.Join(w.Dir, "audit.denied"))
		return string(log) + string(refusals)
	}
	testkit.Wait{Details: read}.Until(w.T, fmt.Sprint(texts), func() bool { return testkit.HasLine(read(), texts) })
}

func anonymous(*http.Request) {}

func bearer(subject string, expires time.Time) string {
	return "Bearer " + web.Token(secret, web.Claims{"sub": subject, "exp": expires.Unix()})
}

func token(subject string) web.Option {
	return web.Header("Authorization", bearer(subject, time.Now().Add(time.Hour)))
}

// signedFor signs a request, with the hash of that body.
func signedFor(accessKey, hash string) web.Option {
	return sigtest.Signer{AccessKey: accessKey, Secret: secret, Region: "eu-1", Payload: hash}.Sign
}

func bodyOf(query string) string { return encode(map[string]string{"query": query}) }

func encode(v any) string {
	text, _ := json.Marshal(v) // plain values
	return string(text)
}

// query posts a query to the bucket photos.
func (w *world) query(query string, options ...web.Option) web.Response {
	w.T.Helper()
	return w.Do(http.MethodPost, "/photos?graphql", web.Body(bodyOf(query)), web.All(options...))
}

type pair struct{ Name, Value string }

type object struct {
	Key, ETag, ContentType, Cache, URL string
	Size                               int64
	LastModified                       time.Time
	Metadata, Tags                     []pair
}

// result is the document of a GraphQL response.
type result struct {
	Data struct {
		Object  *object
		Objects struct {
			Nodes    []object
			Prefixes []string
			Next     string
		}
	}
	Errors []struct {
		Path       []any
		Extensions struct{ Status int }
	}
	Extensions struct{ Cost int }
}

func resultOf(r web.Response) (a result) {
	r.T.Helper()
	testkit.Must(r.T, json.Unmarshal(r.Body, &a))
	return a
}

// statusOf returns the status that a field has failed with, or that the whole request has; 200 for none.
func statusOf(r web.Response, field string) int {
	for _, e := range resultOf(r).Errors {
		if len(e.Path) == 0 || e.Path[len(e.Path)-1] == field {
			return e.Extensions.Status
		}
	}
	return http.StatusOK
}
