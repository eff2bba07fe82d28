package inprocess

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"strings"
	"testing"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// TestExpectedBucketOwner checks that a client that names another account as the bucket's owner
// receives nothing, not even a cached object.
func TestExpectedBucketOwner(t *testing.T) {
	var s3 http.Handler // without support for owners
	owned := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodHead || strings.Count(strings.Trim(r.URL.Path, "/"), "/") > 0 {
			s3.ServeHTTP(w, r)
			return
		}
		if account := r.Header.Get("X-Amz-Expected-Bucket-Owner"); account != "" && account != "111122223333" {
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	defer owned.Close()
	c := newCluster(t, 1, func(cfg *config.Config, _ *run.Options) {
		target := web.URL(t, cfg.Buckets[0].S3.Endpoint)
		s3 = httputil.NewSingleHostReverseProxy(target)
		cfg.Buckets[0].S3.Endpoint = owned.URL
	})
	o := c.put("o", 1000, s3test.Meta{})
	for range 2 {
		for account, status := range map[string]int{"": 200, "111122223333": 200, "444455556666": 403} {
			header := http.Header{}
			if account != "" {
				header.Set("X-Amz-Expected-Bucket-Owner", account)
			}
			response := c.do(0, http.MethodGet, c.target(0, o.Key), header)
			if response.Status != status || status == 200 && len(response.Body) != 1000 {
				t.Errorf("owned by %q: %s, %d bytes, want %d", account, response, len(response.Body), status)
			}
		}
	}
}
