package inprocess

import (
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

var compressible = strings.Repeat("<p>All work and no play.</p>\n", 400)

func withCompression(cfg *config.Config, _ *run.Options) {
	cfg.Buckets[0].Compress = config.Compress{Enabled: true, Encodings: []string{"br", "gzip"}, MinSize: 100, MaxSize: 1 << 20}
	cfg.Buckets[0].IndexDocument = "index.html"
}

// putText stores the compressible text with a type, and further names and values of its header.
func (c *testCluster) putText(key, contentType string, more ...string) {
	c.put(key, int64(len(compressible)), s3test.Meta{Text: compressible, Header: web.Fields(append(more, "Content-Type", contentType)...)})
}

// wantCoding gets a key and compares the status, the encoding and whether the response varies by it, as in
// "200 gzip varies". The body of a 200 must be the compressible text.
func (c *testCluster) wantCoding(i int, key, want string, header ...string) http.Header {
	c.T.Helper()
	response := c.do(i, http.MethodGet, c.target(i, key), web.Fields(header...))
	h, body := response.Header, response.Text()
	got := strings.TrimSpace(fmt.Sprint(response.Status, " ", h.Get("Content-Encoding")))
	if strings.Contains(strings.Join(h.Values("Vary"), ","), "Accept-Encoding") {
		got += " varies"
	}
	if got != want {
		c.T.Errorf("%s with %q: %s, want %s", key, header, got, want)
	}
	if h.Get("Content-Encoding") == "gzip" {
		r, err := gzip.NewReader(strings.NewReader(body))
		testkit.Must(c.T, err)
		text, _ := io.ReadAll(r)
		body = string(text)
	}
	if response.Status == http.StatusOK && h.Get("Content-Encoding") != "br" && body != compressible {
		c.T.Errorf("%s with %q: a wrong body of %d bytes", key, header, len(body))
	}
	return h
}

// deriveMetric returns the sum over all nodes of a metric whose name begins with rookery_derive_.
func (c *testCluster) deriveMetric(name string) (sum int) {
	for _, i := range c.Running() {
		page := c.operators(i, "/metrics", nil).Text()
		_, rest, _ := strings.Cut(page, "\nrookery_derive_"+name+" ")
		value, _, _ := strings.Cut(rest, "\n")
		n, err := strconv.Atoi(value)
		if err != nil {
			c.T.Fatalf("%s: %v", name, err)
		}
		sum += n
	}
	return sum
}

func TestCompressionOnceForTheCluster(t *testing.T) {
	c := newCluster(t, 2, withCompression)
	const accept = "Accept-Encoding"
	for n, key := range []string{"page.html", "no-extension"} {
		c.putText(key, "text/html")
		var etag string
		for i := range 2 {
			h := c.wantCoding(i, key, "200 gzip varies", accept, "gzip, deflate")
			etag = h.Get("ETag")
			head := c.do(i, http.MethodHead, c.target(i, key), web.Fields(accept, "gzip"))
			if h.Get("Content-Type") != "text/html" || head.Header.Get("Content-Length") != h.Get("Content-Length") {
				t.Errorf("GET %v, HEAD %v", h, head.Header)
			}
			c.wantCoding(i, key, "200 br varies", accept, "gzip", accept, "br")
		}
		if jobs := c.deriveMetric(`jobs_total{kind="compress",outcome="made"}`); jobs != 2*(n+1) {
			t.Errorf("%s: %d jobs", key, jobs)
		}
		plain := c.wantCoding(0, key, "200 varies").Get("ETag")
		c.wantCoding(0, key, "304 varies", accept, "gzip", "If-None-Match", etag)
		c.wantCoding(0, key, "200 gzip varies", accept, "gzip", "If-Match", etag)
		c.wantCoding(0, key, "200 gzip varies", accept, "gzip", "If-None-Match", plain)
		c.wantCoding(0, key, "304 varies", "If-None-Match", plain)
		c.wantCoding(0, key, "200 varies", "If-None-Match", etag)
		c.wantCoding(0, key, "206 varies", accept, "gzip", "Range", "bytes=0-9")
		c.wantCoding(0, key, "200 varies", accept, "gzip", "Range", "bytes=10-", "If-Range", etag)
		c.wantCoding(0, key, "200 varies", accept, "gzip", "Cache-Control", "no-transform")
		c.wantCoding(0, key, "200", accept, "gzip", "Authorization",
			"AWS4-HMAC-SHA256 Credential=k/20260101/eu-1/s3/aws4_request, SignedHeaders=host, Signature=00")
		if gets := c.S3.Count(http.MethodGet, bucket, key); gets != 1 {
			t.Errorf("%s: %d GETs", key, gets)
		}
	}
	c.putText("docs/index.html", "text/html")
	c.wantCoding(1, "docs/", "200 gzip varies", accept, "gzip")
	c.wantCoding(1, "absent.css", "404 varies", accept, "gzip")
}

func TestObjectsThatAreNotCompressedStartNoWorker(t *testing.T) {
	c := newCluster(t, 1, withCompression)
	c.putText("photo.jpg", "image/jpeg")
	c.putText("packed", "text/css", "Content-Encoding", "br")
	c.putText("fixed", "text/css", "Cache-Control", "max-age=60, no-transform")
	c.putText("binary.js", "application/octet-stream")
	c.putText("packed.css", "text/css", "Content-Encoding", "br")
	for key, want := range map[string]string{
		"photo.jpg": "200", "packed": "200 br", "fixed": "200", "binary.js": "200 varies", "packed.css": "200 br varies",
	} {
		c.wantCoding(0, key, want, "Accept-Encoding", "gzip")
		c.wantCoding(0, key, want, "Accept-Encoding", "gzip")
		c.requests(key, 0, 1)
	}
	c.putText("live", "application/json", "Cache-Control", "no-store")
	c.wantCoding(0, "live", "200 varies", "Accept-Encoding", "gzip")
	c.requests("live", 0, 1)
	if n := c.deriveMetric("worker_starts_total"); n != 0 {
		t.Errorf("%d workers were started", n)
	}
}

func TestSourceIsServedIfCompressionFails(t *testing.T) {
	for outcome, spoil := range map[string]func(*config.Derive){
		"refused": func(d *config.Derive) { d.MemoryBytes = 1 },
		"timeout": func(d *config.Derive) { d.Timeout = 1 },
		"busy":    func(d *config.Derive) { d.Workers, d.Queue = -1, 0 },
	} {
		c := newCluster(t, 1, func(cfg *config.Config, o *run.Options) {
			withCompression(cfg, o)
			spoil(&cfg.Derive)
		})
		for _, key := range []string{"page.html", "no-extension"} {
			c.putText(key, "text/html")
			c.wantCoding(0, key, "200 varies", "Accept-Encoding", "gzip")
		}
		if n := c.deriveMetric(`jobs_total{kind="compress",outcome="` + outcome + `"}`); n != 2 {
			t.Errorf("%d jobs have the outcome %s", n, outcome)
		}
	}
}
