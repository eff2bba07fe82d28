package inprocess

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"rookery/internal/testkit/s3test"
)

// TestObjectsWithTooLargeHeadersAreRefused checks that an object whose headers are too large to
// store or send is always answered with 502, and does not cause repeated fetches.
func TestObjectsWithTooLargeHeadersAreRefused(t *testing.T) {
	c := newCluster(t, 2, nil)
	for name, h := range map[string]struct{ fields, bytes int }{"70 KB": {10, 7000}, "520 fields": {520, 10}} {
		header := http.Header{}
		for i := range h.fields {
			header.Set(fmt.Sprintf("X-Amz-Meta-Field-%d", i), strings.Repeat("v", h.bytes))
		}
		o := c.put(name, 100_000, s3test.Meta{Header: header})
		owner, others := c.owner(o.Key, 0)
		for _, i := range []int{owner, others[0]} {
			for _, req := range []struct{ method, byteRange string }{{"GET", ""}, {"GET", "bytes=10-19"}, {"HEAD", ""}} {
				reqHeader := http.Header{}
				if req.byteRange != "" {
					reqHeader.Set("Range", req.byteRange)
				}
				response := c.do(i, req.method, c.target(i, o.Key), reqHeader)
				if response.Status != http.StatusBadGateway ||
					req.method == "GET" && !strings.Contains(response.Text(), "<Code>InternalError</Code>") {
					t.Errorf("%s: %s %s at the owner=%v: %d %.200s", name, req.method, req.byteRange, i == owner, response.Status, response.Text())
				}
				if status := response.Header.Get("Cache-Status"); strings.Contains(status, "stored") {
					t.Errorf("%s: %s %s: Cache-Status %q", name, req.method, req.byteRange, status)
				}
			}
		}
	}
}
