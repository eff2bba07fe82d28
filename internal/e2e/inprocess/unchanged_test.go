package inprocess

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
)

// TestStrangersCauseNoPurgeAndNoLedgerRow uses an S3 that answers every write with a 500. It still stores Alice's
// writes, and refuses Bob's reads.
func TestStrangersCauseNoPurgeAndNoLedgerRow(t *testing.T) {
	t.Parallel()
	var content atomic.Value
	var fetches atomic.Int64
	content.Store("old")
	store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		signer := r.Header.Get("Authorization")
		switch {
		case r.Method == http.MethodPut:
			if body, _ := io.ReadAll(r.Body); strings.Contains(signer, aliceKey) {
				content.Store(string(body))
			}
			w.WriteHeader(http.StatusInternalServerError)
		case strings.Contains(signer, bobKey):
			w.WriteHeader(http.StatusForbidden)
		default:
			if r.Method == http.MethodGet {
				fetches.Add(1)
			}
			w.Header().Set("ETag", `"`+content.Load().(string)+`"`)
			http.ServeContent(w, r, "", time.Unix(1e9, 0), strings.NewReader(content.Load().(string)))
		}
	}))
	defer store.Close()
	c := newCluster(t, 1, func(cfg *config.Config, _ *run.Options) {
		cfg.Buckets[0].S3.Endpoint = store.URL
		own := cfg.Buckets[0]
		cfg.Buckets[0].Name, cfg.Buckets[0].PathPrefix = "open", ""
		own.PathPrefix, own.Writes = "", true
		own.Auth = pathStyleAtS3()
		cfg.Buckets = append(cfg.Buckets, own)
	})
	testkit.Until(t, "the node has a lease", func() bool { _, lease := c.council(0); return lease.Held })
	address := c.Address(0)
	expect := func(text string, fetched int64) {
		t.Helper()
		target := c.target(0, "k")
		target.Path, target.RawPath = "/open/k", ""
		if got := c.do(0, http.MethodGet, target, nil).Text(); got != text || fetches.Load() != fetched {
			t.Errorf("%q after %d fetches, want %q after %d", got, fetches.Load(), text, fetched)
		}
	}
	write := func(access string) {
		t.Helper()
		_, err := clientAt(t, address, access, "secret", true).PutObject(t.Context(),
			&s3.PutObjectInput{Bucket: aws.String(bucket), Key: aws.String("k"), Body: strings.NewReader("new")})
		if err == nil {
			t.Error("no error")
		}
	}
	expect("old", 1)
	write(bobKey)
	expect("old", 1)
	write(aliceKey)
	expect("new", 2)

	_, err := clientAt(t, address, bobKey, "secret", true).GetObject(t.Context(),
		&s3.GetObjectInput{Bucket: aws.String(bucket), Key: aws.String("made-up/k")})
	if err == nil {
		t.Error("Bob may read")
	}
	res := c.operators(0, "/admin/savings?by=prefix", nil)
	if res.Status != http.StatusOK || !strings.Contains(res.Text(), "open") || strings.Contains(res.Text(), "made-up") {
		t.Errorf("%d %s", res.Status, res.Text())
	}
}
