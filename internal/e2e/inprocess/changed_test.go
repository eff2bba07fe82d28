package inprocess

import (
	"fmt"
	"net/http"
	"strconv"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// putParts stores version n of an object with parts of these sizes.
func (c *testCluster) putParts(key string, n int, parts []int64) pattern.Object {
	o := pattern.Object{Bucket: bucket, Key: key, Version: strconv.Itoa(n)}
	for _, size := range parts {
		o.Size += size
	}
	c.S3.Put(o, s3test.Meta{ETag: fmt.Sprintf(`"v%d-%d"`, n, len(parts)), Parts: parts})
	return o
}

func (c *testCluster) part(i int, method, key string, n int, header http.Header) web.Response {
	u := c.target(i, key)
	u.RawQuery = "partNumber=" + strconv.Itoa(n)
	return c.do(i, method, u, header)
}

// An object whose first two parts are cached is replaced straight at S3, and the cluster shows the new version.
func TestPartsFollowTheirObject(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, fastGossip)
	list := func(c *testCluster, key string) {
		want := c.listMessages(0) + 2
		c.list(0, "list-type=2&prefix="+key)
		testkit.Until(c.T, "the other nodes have the list", func() bool { return c.listMessages(0) >= want })
	}
	newPart := func(c *testCluster, key string) { c.part(0, http.MethodHead, key, 3, nil) }
	two, three, old := []int64{400, 400}, []int64{500, 500, 500}, `"v1-2"`
	for name, row := range map[string]struct {
		before, after []int64 // nil: no object
		show          func(c *testCluster, key string)
		method        string
		part          int
		header        http.Header
		status        int
		contentRange  string
	}{
		"head":          {two, three, list, "HEAD", 1, nil, 206, "bytes 0-499/1500"},
		"get":           {two, three, list, "GET", 2, nil, 206, "bytes 500-999/1500"},
		"same-size":     {two, []int64{500, 300}, list, "HEAD", 1, nil, 206, "bytes 0-499/800"},
		"shrunk":        {two, []int64{100, 100}, list, "GET", 2, nil, 206, "bytes 100-199/200"},
		"part-is-gone":  {two, []int64{800}, list, "HEAD", 2, nil, 416, ""},
		"created":       {nil, three, list, "GET", 1, nil, 206, "bytes 0-499/1500"},
		"if-none-match": {two, three, list, "GET", 1, http.Header{"If-None-Match": {old}}, 206, "bytes 0-499/1500"},
		"if-match-old":  {two, three, list, "HEAD", 1, http.Header{"If-Match": {old}}, 412, ""},
		"if-match-new":  {two, three, nil, "GET", 1, http.Header{"If-Match": {`"v2-3"`}}, 206, "bytes 0-499/1500"},
		"grown":         {two, three, nil, "GET", 3, nil, 206, "bytes 1000-1499/1500"},
		"after-a-part":  {two, three, newPart, "HEAD", 1, nil, 206, "bytes 0-499/1500"},
	} {
		t.Run(name, func(t *testing.T) {
			c := c.in(t)
			if row.before != nil {
				c.putParts(name, 1, row.before)
			}
			for n := 1; n <= 2; n++ {
				c.part(n, http.MethodGet, name, n, nil)
			}
			o := c.putParts(name, 2, row.after)
			if row.show != nil {
				row.show(c, name)
			}
			for i := range c.Nodes {
				got := c.part(i, row.method, name, row.part, row.header)
				if got.Status != row.status || got.Header.Get("Content-Range") != row.contentRange {
					t.Fatalf("rook-%d: %v", i, got)
				}
				if err := o.Check(got.Body, int64(row.part-1)*row.after[0]); err != nil {
					t.Error(err)
				}
			}
		})
	}
}

// A client has the ETag of a version that the cluster has not seen.
func TestConditionsThatNameTheCurrentVersion(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, fastGossip)
	const size, current = 3 * mib, `"current"`
	ifRange := func(r string) http.Header { return http.Header{"Range": {r}, "If-Range": {current}} }
	ifMatch := http.Header{"If-Match": {current}}
	for name, row := range map[string]struct {
		cached int64 // the first bytes of the old version
		header http.Header
		status int
		from   int64
	}{
		"cold-range":     {0, ifRange("bytes=3000000-3145727"), 206, 3000000},
		"uncached-range": {100, ifRange("bytes=3000000-"), 206, 3000000},
		"cached-range":   {size, ifRange("bytes=3000000-"), 206, 3000000},
		"all-as-a-range": {size, ifRange("bytes=0-"), 206, 0},
		"partly-cached":  {100, ifRange("bytes=10-"), 206, 10},
		"cold-whole":     {0, ifMatch, 200, 0},
		"cached-whole":   {size, ifMatch, 200, 0},
		"partly-whole":   {100, ifMatch, 200, 0},
	} {
		t.Run(name, func(t *testing.T) {
			c := c.in(t)
			if old := c.put(name, size, s3test.Meta{}); row.cached > 0 {
				if _, err := c.fetch(0, old, 0, row.cached); err != nil {
					t.Fatal(err)
				}
			}
			o := pattern.Object{Bucket: bucket, Key: name, Version: "2", Size: size}
			c.S3.Put(o, s3test.Meta{ETag: current, LastModified: s3test.LastModified.Add(time.Minute)})
			got := c.do(1, http.MethodGet, c.target(1, name), row.header)
			err := o.Check(got.Body, row.from)
			if got.Status != row.status || int64(len(got.Body)) != size-row.from || err != nil {
				t.Errorf("%s, %d bytes: %v", got, len(got.Body), err)
			}
			if row.cached == 0 {
				c.requests(name, 0, 1)
			}
		})
	}
}
