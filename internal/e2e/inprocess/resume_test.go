package inprocess

import (
	"fmt"
	"io"
	"net/http"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit/s3test"
)

// TestCutDownloadCannotBeResumed replaces an object while a client has paused its download.
func TestCutDownloadCannotBeResumed(t *testing.T) {
	c := newCluster(t, 3, nil)
	for name, size := range map[string]int64{"as-long": 160 * mib, "shorter": mib} {
		old := c.put(name, 160*mib, s3test.Meta{})
		next := pattern.Object{Bucket: bucket, Key: name, Version: "2", Size: size}
		received := c.downloadUntilCut(old, func() { c.S3.Put(next, s3test.Meta{}) })
		rest := fmt.Sprintf("bytes=%d-", received)
		wantRest := http.StatusPartialContent
		if size < received {
			wantRest = http.StatusRequestedRangeNotSatisfiable
		}
		for _, read := range []struct {
			what   string
			header http.Header
			want   int
		}{
			{"the rest", http.Header{"Range": {rest}}, http.StatusPreconditionFailed},
			{"the rest as a closed range", http.Header{"Range": {fmt.Sprint(rest, old.Size-1)}}, http.StatusPreconditionFailed},
			{"the rest of the old version", http.Header{"Range": {rest}, "If-Range": {s3test.ETag(old)}}, http.StatusOK},
			{"the rest of the new version", http.Header{"Range": {rest}, "If-Match": {s3test.ETag(next)}}, wantRest},
			{"another program's rest", http.Header{"Range": {rest}, "User-Agent": {"other"}}, wantRest},
			{"a short range", http.Header{"Range": {fmt.Sprintf("%s%d", rest, received+9)}}, wantRest},
			{"a new beginning", http.Header{"Range": {"bytes=0-"}}, http.StatusPartialContent},
		} {
			for i := range c.Nodes {
				res, err := c.send(t.Context(), i, http.MethodGet, c.target(i, name), read.header)
				if err != nil {
					t.Fatal(err)
				}
				res.Body.Close()
				if res.StatusCode != read.want {
					t.Errorf("%s, %s at node %d: got %d, want %d", name, read.what, i, res.StatusCode, read.want)
				}
			}
		}
	}
}

// downloadUntilCut reads an object from the first node, calls replace after the first byte, and returns how many bytes
// arrive.
func (c *testCluster) downloadUntilCut(o pattern.Object, replace func()) int64 {
	c.T.Helper()
	res, err := c.begin(c.T.Context(), 0, o)
	if err != nil {
		c.T.Fatal(err)
	}
	defer res.Body.Close()
	if _, err := io.CopyN(io.Discard, res.Body, 1); err != nil {
		c.T.Fatal(err)
	}
	replace()
	n, err := io.Copy(io.Discard, res.Body)
	if err == nil {
		c.T.Fatalf("the download of %s is complete, want it cut", o.Key)
	}
	return 1 + n
}
