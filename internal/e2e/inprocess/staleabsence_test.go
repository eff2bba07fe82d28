package inprocess

import (
	"net/http"
	"testing"

	"rookery/internal/testkit/s3test"
)

func TestA404IsStaleOnlyInAnOutageThatTheFileAllows(t *testing.T) {
	t.Parallel()
	for keys, isServed := range map[string]bool{
		"": false,
		"profile: immutable, freshness: {negative_404: 0s}": false,
		"profile: exclusive, freshness: {negative_404: 0s}": false,
		"profile: strict":                                                false,
		"freshness: {stale_if_error: 1h}":                                false,
		"profile: strict, freshness: {stale_if_error: 1h}":               false,
		"ttl: 1h, freshness: {negative_404: 0s}":                         false,
		"ttl: 1h, freshness: {negative_404: 0s, stale_if_error: 1h}":     true,
		"profile: followed, freshness: {stale_if_error: 1h}":             true,
		"freshness: {default: 1h, negative_404: 0s, stale_if_error: 1h}": true,

		"profile: immutable, freshness: {negative_404: 0s, stale_if_error: 1h}": true,
		"profile: exclusive, freshness: {negative_404: 0s, stale_if_error: 1h}": true,
	} {
		t.Run(keys, func(t *testing.T) {
			t.Parallel()
			c := newWithoutTTL(t, 2, withKey+", cache: {"+keys+"}")
			c.put("other", 1, s3test.Meta{})
			c.request(0, http.MethodGet, "/k", signed).RequireStatus(http.StatusNotFound)
			c.S3.Everything(&s3test.Stub{Status: http.StatusInternalServerError})
			for i, method := range []string{http.MethodGet, http.MethodGet, http.MethodHead, http.MethodHead} {
				if got := c.request(i%2, method, "/k", signed); isServed {
					got.RequireStatus(http.StatusNotFound).HeaderIs("X-Cache", "STALE")
				} else if got.Status < 500 {
					t.Errorf("%s at node %d: got %d, want a 5xx", method, i%2, got.Status)
				}
			}
		})
	}
}
