package inprocess

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"rookery/internal/config"
	"rookery/internal/object"
	"rookery/internal/run"
	"rookery/internal/serve"
	"rookery/internal/testkit/s3test"
)

// gatedReader blocks reads that have passed a guard, until it is released.
type gatedReader struct {
	serve.Reader
	shut   *atomic.Bool
	passed chan struct{}
	goOn   chan struct{}
}

func (d *gatedReader) Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	if d.shut.Load() {
		d.passed <- struct{}{}
		<-d.goOn
	}
	return d.Reader.Open(ctx, req)
}

// TestReloadAppliesGuardAndBucketTogether reloads a bucket from open to closed, with another S3
// bucket. A request that passed the old guard reads from the old S3 bucket, never from the new
// one.
func TestReloadAppliesGuardAndBucketTogether(t *testing.T) {
	shut, passed, goOn := new(atomic.Bool), make(chan struct{}), make(chan struct{})
	r := &reloading{files: map[string]file{}}
	r.testCluster = newStoppedCluster(t, 1, func(cfg *config.Config, o *run.Options) {
		started := *cfg
		o.Load = func() (*config.Config, []config.Warning, error) { return r.load(&started) }
		o.WrapReader = func(behind serve.Reader) serve.Reader { return &gatedReader{behind, shut, passed, goOn} }
	})
	r.startAll()
	open := r.put("k", 3000, s3test.Meta{})
	r.putAt("secret", "k", 3000)
	for _, what := range []string{"cold", "cached"} {
		shut.Store(true)
		answers := make(chan string)
		go func() { answers <- r.getK(t) }()
		<-passed
		shut.Store(false)
		r.reload(0, changeBucket(func(b *config.Bucket) {
			b.S3.Bucket = "secret"
			b.Auth = config.BucketAuth{Enabled: true, SigV4: []config.SigV4Key{{AccessKey: "AKIDPROXY", SecretKey: signingSecret}}}
		}))
		if text := r.getK(t); !strings.Contains(text, "AccessDenied") {
			t.Errorf("%s: a request after the reload gets %.300s", what, text)
		}
		goOn <- struct{}{}
		if _, err := open.CheckReader(strings.NewReader(<-answers), 0, open.Size); err != nil {
			t.Errorf("%s: a request from before the reload: %v", what, err)
		}
		r.reload(0, func(*config.Config) error { return nil })
	}
	if n := r.S3.Count("", "secret", ""); n != 0 {
		t.Errorf("S3 received %d requests for the closed bucket", n)
	}
}

// getK reads the object k without credentials.
func (c *testCluster) getK(t *testing.T) string {
	u := &url.URL{Scheme: "http", Host: c.Address(0), Path: "/" + bucket + "/k"}
	response, err := c.send(t.Context(), 0, http.MethodGet, u, nil)
	if err != nil {
		t.Error(err)
		return ""
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Error(err)
	}
	return string(body)
}
