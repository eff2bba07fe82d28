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

// A player that starts again reads from byte 0, and then seeks. A balancer may send each request to another node.
func TestClientThatBeginsAgainCanSeek(t *testing.T) {
	c := newCluster(t, 3, nil)
	old := c.put("film", 160*mib, s3test.Meta{})
	next := pattern.Object{Bucket: bucket, Key: old.Key, Version: "2", Size: old.Size}
	ask := func(i int, method, client string, from int64) *http.Response {
		header := http.Header{"X-Forwarded-For": {client}, "Range": {fmt.Sprintf("bytes=%d-", from)}}
		res, err := c.send(t.Context(), i, method, c.target(i, old.Key), header)
		if err != nil {
			t.Fatal(err)
		}
		return res
	}
	const player, other = "192.0.2.1", "192.0.2.2"
	cut := c.readUntilCut(ask(0, http.MethodGet, player, 0), func() { c.S3.Put(next, s3test.Meta{}) })
	expect := func(when string, from int64, want int) {
		for i := range c.Nodes {
			res := ask(i, http.MethodGet, player, from)
			res.Body.Close()
			if res.StatusCode != want {
				t.Errorf("%s, %d bytes before the cut at node %d: got %d, want %d", when, cut-from, i, res.StatusCode, want)
			}
		}
	}
	ask(1, http.MethodGet, other, 0).Body.Close()
	ask(1, http.MethodHead, player, 0).Body.Close()
	expect("after a HEAD and another client's read", cut-1, http.StatusPreconditionFailed)
	ask(1, http.MethodGet, player, 0).Body.Close()
	expect("after a new beginning", cut-1, http.StatusPartialContent)
	expect("after a new beginning", cut, http.StatusPreconditionFailed)
}

// downloadUntilCut reads an object from the first node, calls replace after the first byte, and returns how many bytes
// arrive.
func (c *testCluster) downloadUntilCut(o pattern.Object, replace func()) int64 {
	c.T.Helper()
	res, err := c.begin(c.T.Context(), 0, o)
	if err != nil {
		c.T.Fatal(err)
	}
	return c.readUntilCut(res, replace)
}

// readUntilCut reads and closes a response. It calls replace after the first byte, and returns how many bytes arrive.
func (c *testCluster) readUntilCut(res *http.Response, replace func()) int64 {
	c.T.Helper()
	defer res.Body.Close()
	if _, err := io.CopyN(io.Discard, res.Body, 1); err != nil {
		c.T.Fatal(err)
	}
	replace()
	n, err := io.Copy(io.Discard, res.Body)
	if err == nil {
		c.T.Fatal("the download is complete, want it cut")
	}
	return 1 + n
}
