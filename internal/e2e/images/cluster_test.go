package images

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"image/color"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/imagetest"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/web"
)

var writer = sigtest.Signer{AccessKey: "AKIDWRITER", Secret: "a-secret-that-is-long-enough", Region: "eu-1"}

func TestReadersOfANewVariantShareOneGetAndOneJob(t *testing.T) {
	c := start(t, 3, anyImage, "")
	for n, source := range [][]byte{
		imagetest.JPEG(imagetest.Photo(1, 320, 240), imagetest.JPEGOptions{}),
		imagetest.PNG(imagetest.Photo(2, 1600, 1200)), // the source and the variant have several chunks
	} {
		key, width := fmt.Sprint("photo", n), []int{200, 1500}[n]
		c.put(key, source)
		responses := make([]web.Response, 64)
		var readers sync.WaitGroup
		for i := range responses {
			readers.Go(func() { responses[i] = c.get(i, fmt.Sprintf("%s?w=%d", key, width)) })
		}
		readers.Wait()
		first := responses[0]
		for i, r := range responses {
			if r.Status != http.StatusOK || !bytes.Equal(r.Body, first.Body) || r.Header.Get("ETag") != first.Header.Get("ETag") {
				t.Fatalf("reader %d got %v, and the first %v", i, r, first)
			}
		}
		if h := imagetest.Header(first.Body); h.Width != width || h.Height != width*3/4 {
			t.Errorf("the variant is %+v", h)
		}
		gets, jobs := c.s3.Count(http.MethodGet, bucket, key), c.jobs()-n
		t.Logf("%d readers of a source of %d bytes: %d GET, %d job", len(responses), len(source), gets, jobs)
		if gets != 1 || jobs != 1 {
			t.Errorf("%d GETs and %d jobs: %v", gets, jobs, c.s3.Requests())
		}
	}
}

func TestAVariantHasRangesAndConditions(t *testing.T) {
	c := start(t, 3, anyImage, "")
	ofSource := c.put("photo", imagetest.PNG(imagetest.Photo(1, 600, 400)))
	const target = "photo?w=500"
	whole := c.get(0, target)
	etag := whole.Header.Get("ETag")
	if whole.Status != http.StatusOK || etag == "" || etag == ofSource {
		t.Fatal(whole)
	}
	for i := range c.nodes {
		part := c.get(i, target, "Range", "bytes=1000-1999")
		if part.Status != http.StatusPartialContent || !bytes.Equal(part.Body, whole.Body[1000:2000]) {
			t.Errorf("a range: %v", part)
		}
		c.get(i, target, "If-None-Match", etag).StatusIs(http.StatusNotModified)
		if r := c.get(i, target, "If-Match", ofSource); r.Status != http.StatusPreconditionFailed {
			t.Errorf("If-Match with the source's ETag: %v", r)
		}
		c.do(http.MethodHead, i, target).FirstHeaderIs("Content-Length", fmt.Sprint(len(whole.Body))).FirstHeaderIs("ETag", etag)
	}
	c.get(1, "missing?w=500").StatusIs(http.StatusNotFound)
	if jobs := c.jobs(); jobs != 1 {
		t.Errorf("%d jobs", jobs)
	}
}

// everyNodeShows reads two variants of dir/a through each node, often enough for the node to keep a copy.
func (c *cluster) everyNodeShows(colour color.Color) {
	c.t.Helper()
	for i := range 5 * len(c.nodes) {
		shows(c.t, c.get(i, "dir/a?w=40"), 40, colour)
		shows(c.t, c.get(i, "dir/a?w=60&fmt=webp"), 60, colour)
	}
}

func TestEveryKindOfPurgeEndsTheVariants(t *testing.T) {
	c := start(t, 3, anyImage+", cache: {freshness: {stale_while_revalidate: 0s}}", "")
	put := func(colour color.Color) { c.put("dir/a", solid(colour), "X-Amz-Meta-Cache-Tag", "red") }
	put(imagetest.White)
	c.everyNodeShows(imagetest.White)
	for n, scope := range []string{
		`"bucket": "b", "key": "dir/a"`, `"bucket": "b", "prefix": "dir/"`, `"bucket": "b", "tags": ["red"]`,
		`"bucket": "b"`, `"all": true`, `"bucket": "b", "key": "dir/a", "soft": true`,
	} {
		colour := color.NRGBA{uint8(40 * n), 100, 100, 255}
		put(colour)
		c.purge(n, scope)
		if c.everyNodeShows(colour); t.Failed() {
			t.Fatal("after the purge of ", scope)
		}
	}
	before := c.jobs()
	c.purge(0, `"bucket": "b", "key": "dir/a", "soft": true`)
	c.everyNodeShows(color.NRGBA{200, 100, 100, 255})
	if jobs := c.jobs() - before; jobs != 0 {
		t.Errorf("%d jobs after S3 confirmed the source", jobs)
	}
	c.s3.Delete(bucket, "dir/a")
	c.purge(1, `"bucket": "b", "key": "dir/a"`)
	for i := range c.nodes {
		if r := c.get(i, "dir/a?w=40"); r.Status != http.StatusNotFound {
			t.Errorf("a variant of a deleted source: %v", r)
		}
	}
}

func TestAWriteEndsTheVariants(t *testing.T) {
	c := start(t, 3, anyImage+fmt.Sprintf(", writes: true, auth: {enabled: true, sigv4: {keys: [{access_key: %s, secret_key: %s, "+
		"actions: [read, write]}]}}", writer.AccessKey, writer.Secret), "")
	c.s3.Accept(func(r *s3test.Request, body []byte) string { return c.put(r.Key, body) })
	signed := func(method string, i int, target string, body []byte) web.Response {
		return c.do(method, i, target, web.Body(body), writer.Sign)
	}
	for n := range 6 {
		colour := color.NRGBA{uint8(40 * n), 100, 100, 255}
		if r := signed(http.MethodPut, n, "a", solid(colour)); r.Status != http.StatusOK {
			t.Fatal(r)
		}
		for i := range 5 * len(c.nodes) {
			shows(t, signed(http.MethodGet, i, "a?w=40", nil), 40, colour)
		}
		if r := signed(http.MethodGet, n, "a", nil); !bytes.Equal(r.Body, solid(colour)) {
			t.Errorf("a signed request without a parameter: %v", r)
		}
	}
	if r := c.get(0, "a?w=40"); r.Status != http.StatusForbidden {
		t.Errorf("a cached variant without credentials: %v", r)
	}
}

func TestVariantsSurviveARestart(t *testing.T) {
	c := start(t, 1, anyImage, "")
	c.put("a", solid(imagetest.Red), "Cache-Control", "max-age=3600")
	shows(t, c.get(0, "a?w=40"), 40, imagetest.Red)
	c.restart()
	shows(t, c.get(0, "a?w=40"), 40, imagetest.Red)
	if jobs, gets := c.jobs(), c.s3.Count(http.MethodGet, bucket, "a"); jobs != 0 || gets != 1 {
		t.Errorf("%d jobs after the restart, and %d GETs in all", jobs, gets)
	}
}

func TestAReloadThatAddsAWatermarkCoversCachedPictures(t *testing.T) {
	c := start(t, 3, anyImage, "")
	c.put("dir/a", solid(imagetest.White))
	c.put("logo", solid(imagetest.Blue))
	c.everyNodeShows(imagetest.White)
	shows(t, c.get(0, "dir/a"), 400, imagetest.White)
	marked := c.buckets(`images: {enabled: true, allow: any, watermarks: [{match: "dir/*", marks: [
      {type: image, source: "s3://b/logo", position: center, opacity: 1, scale: 0.5}]}]}`)
	for _, n := range c.nodes {
		testkit.Must(t, n.ReloadBuckets(t.Context(), marked))
	}
	c.everyNodeShows(imagetest.Blue)
	shows(t, c.get(0, "dir/a"), 400, imagetest.Blue)
	c.put("logo", solid(imagetest.Green))
	c.purge(0, `"bucket": "b", "key": "logo"`)
	c.everyNodeShows(imagetest.Green)
}

func TestTextIsCompressedOnceAndPurged(t *testing.T) {
	c := start(t, 3, anyImage+", compress: {enabled: true}", "")
	for n, word := range []string{"old ", "new "} {
		text := strings.Repeat(word, 10_000)
		c.put("a.txt", []byte(text))
		c.purge(n, `"bucket": "b", "key": "a.txt"`)
		for i := range 3 * len(c.nodes) {
			r := c.get(i, "a.txt", "Accept-Encoding", "gzip")
			unpacked, err := gzip.NewReader(bytes.NewReader(r.Body))
			if err != nil || r.Header.Get("Content-Encoding") != "gzip" || r.Header.Get("Vary") != "Accept-Encoding" {
				t.Fatal(err, r)
			}
			if got, err := io.ReadAll(unpacked); err != nil || string(got) != text {
				t.Errorf("%.20q, %v", got, err)
			}
			c.get(i, "a.txt").BodyIs(text)
		}
		if jobs := c.jobs(); jobs != n+1 {
			t.Errorf("%d jobs for %d versions", jobs, n+1)
		}
	}
}
