package inprocess

import (
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"testing"
	"time"

	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// s3Bucket is the bucket's name at S3, which clients must not see.
const s3Bucket = "acme-of-the-origin"

// otherS3Bucket gives the bucket another name at S3.
func otherS3Bucket(cfg *config.Config, o *run.Options) {
	longLeases(cfg, o)
	cfg.Buckets[0].S3.Bucket = s3Bucket
}

// listed is a page of a list, of either version of the API.
type listed struct {
	XMLName                             xml.Name
	Name, NextContinuationToken, Marker string
	NextMarker, Prefix, EncodingType    string
	KeyCount, MaxKeys                   int
	IsTruncated                         bool
	Contents                            []struct{ Key, ETag string }
	CommonPrefixes                      []struct{ Prefix string }
}

func (l *listed) keys() (keys []string) {
	for _, c := range l.Contents {
		keys = append(keys, c.Key)
	}
	return keys
}

func (c *testCluster) store(keys ...string) {
	for _, key := range keys {
		c.S3.Put(pattern.Object{Bucket: s3Bucket, Key: key, Size: 10}, s3test.Meta{})
	}
}

// list requests a page from node i.
func (c *testCluster) list(i int, query string) (l listed, res web.Response) {
	c.T.Helper()
	u := web.URL(c.T, "http://"+c.Address(i)+"/"+bucket+"?"+query)
	res = c.do(i, http.MethodGet, u, nil).RequireStatus(http.StatusOK)
	if err := xml.Unmarshal(res.Body, &l); err != nil {
		c.T.Fatalf("%s: %v in %s", query, err, res.Text())
	}
	if l.Name != bucket {
		c.T.Errorf("%s: the bucket is %q", query, l.Name)
	}
	return l, res
}

// TestLists reads all pages through every node. They are S3's own, except for the bucket's
// name.
func TestLists(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, otherS3Bucket)
	var keys []string
	for n := range 25 {
		keys = append(keys, fmt.Sprintf("dir/%02d", n))
	}
	c.store(append(keys, "a", "z", "other/1")...)
	var got []string
	for n, query := 0, ""; ; n++ {
		page, res := c.list(n%3, "list-type=2&prefix=dir/&max-keys=10"+query)
		got = append(got, page.keys()...)
		if page.KeyCount != len(page.Contents) || res.Header.Get("X-Cache") != "BYPASS" {
			t.Errorf("page %d: %+v, %v", n, page, res.Header)
		}
		query = "&continuation-token=" + url.QueryEscape(page.NextContinuationToken)
		if !page.IsTruncated {
			break
		}
	}
	if !slices.Equal(got, keys) {
		t.Errorf("%d names: %q", len(got), got)
	}
	top, _ := c.list(0, "delimiter=/")
	if len(top.CommonPrefixes) != 2 || !slices.Equal(top.keys(), []string{"a", "z"}) {
		t.Errorf("%+v", top)
	}
	if n := len(c.S3.Queries(s3Bucket)); n != 4 {
		t.Errorf("S3 was asked %d times, want 4", n)
	}
}

// TestPurgesRemoveCachedLists checks that a cached list costs the cluster one request to S3,
// until a purge through any node may cover a name with its prefix. After that, no
// node serves the old list.
func TestPurgesRemoveCachedLists(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, func(cfg *config.Config, o *run.Options) {
		otherS3Bucket(cfg, o)
		cfg.Buckets[0].Lists = 5 * time.Minute
	})
	everywhere := func(name, cache string) { // cache is for the first node
		t.Helper()
		for i := range c.Nodes {
			page, res := c.list(i, "list-type=2&prefix=dir/")
			if !slices.Equal(page.keys(), []string{name}) || res.Header.Get("X-Cache") != cache {
				t.Errorf("rook-%d lists %q, %s; want %s, %s", i, page.keys(), res.Header.Get("X-Cache"), name, cache)
			}
			cache = "HIT"
		}
	}
	for n, scope := range []string{
		`"key": "dir/1"`, `"key": "dir/none"`, `"keys": ["a", "dir/b"]`, `"prefix": "d"`,
		`"tags": ["t"]`, `"soft": false`, `"key": "dir/x", "soft": true`,
	} {
		c.S3.Delete(s3Bucket, fmt.Sprintf("dir/%d", n))
		name := fmt.Sprintf("dir/%d", n+1)
		c.store(name)
		c.purged(n%3, scope)
		c.S3.Forget()
		everywhere(name, "MISS")
		c.purged(n%3, `"keys": ["dir", "elsewhere/k"]`)
		everywhere(name, "HIT")
		if queries := c.S3.Queries(s3Bucket); len(queries) != 1 {
			t.Errorf("%s: S3 was asked %d times, want once", scope, len(queries))
		}
	}
}
