package inprocess

import (
	"io"
	"net/http"
	"testing"

	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit/web"
)

// TestARedirectedUploadIsPaidFor needs the node's memory budget for the body, and s3.requester_pays at both addresses.
func TestARedirectedUploadIsPaidFor(t *testing.T) {
	s3 := web.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		switch {
		case r.Header.Get("X-Amz-Request-Payer") != "requester":
			w.WriteHeader(http.StatusForbidden)
		case r.URL.Path != "/moved/k":
			http.Redirect(w, r, "/moved/k", http.StatusTemporaryRedirect)
		case err != nil || string(body) != "text":
			w.WriteHeader(http.StatusBadRequest)
		}
	}))
	c := newCluster(t, 1, func(cfg *config.Config, _ *run.Options) {
		b := &cfg.Buckets[0]
		b.Writes, b.S3.Endpoint, b.S3.RequesterPays = true, s3.URL, true
		b.Auth = config.BucketAuth{
			Enabled: true, SigV4: []config.SigV4Key{{AccessKey: "AKIDPROXY", SecretKey: signingSecret, Actions: []string{"write"}}},
		}
	})
	c.sendSigned(http.MethodPut, 0, pattern.Object{Key: "k"}, []byte("text"))
}
