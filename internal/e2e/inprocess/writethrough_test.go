package inprocess

import (
	"fmt"
	"net/http"
	"slices"
	"testing"

	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// sendSigned sends a request for an object through a node, with a signature that does not cover the
// body, and returns the body of the answer.
func (c *testCluster) sendSigned(method string, i int, o pattern.Object, body []byte) []byte {
	c.T.Helper()
	return web.Do(c.T, c.Client.Do, method, c.target(i, o.Key).String(), web.Body(body), proxySigner.Sign).RequireStatus(200).Body
}

// TestUploadsAreCached uploads objects through each node, and reads them through each.
func TestUploadsAreCached(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newCluster(t, 3, func(cfg *config.Config, _ *run.Options) {
		b := &cfg.Buckets[0]
		b.Writes, b.OnWrite = true, config.OnWriteEager
		b.Auth = config.BucketAuth{Enabled: true, SigV4: []config.SigV4Key{
			{AccessKey: "AKIDPROXY", SecretKey: signingSecret, Actions: []string{"read", "write"}},
		}}
	})
	c.S3.Accept(func(r *s3test.Request, body []byte) string {
		o := pattern.Object{Bucket: bucket, Key: r.Key, Version: "1", Size: int64(len(body))}
		c.S3.Put(o, s3test.Meta{})
		return s3test.ETag(o)
	})
	for i := range c.Nodes {
		for _, size := range []int64{10_000, 2*mib + 1} {
			o := pattern.Object{Bucket: bucket, Key: fmt.Sprintf("%d/%d", i, size), Version: "1", Size: size}
			c.sendSigned(http.MethodPut, i, o, o.Bytes(0, size))
			for k := range c.Nodes {
				if err := o.Check(c.sendSigned(http.MethodGet, k, o, nil), 0); err != nil {
					t.Error(err)
				}
			}
			if gets := c.S3.Count(http.MethodGet, bucket, o.Key); gets != 0 {
				t.Errorf("%s through rook-%d: S3 got %d GETs", o.Key, i, gets)
			}
		}
	}
}

// TestWritesAreWarmed uploads objects through one node, and reads them through another.
func TestWritesAreWarmed(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, func(cfg *config.Config, _ *run.Options) {
		b := &cfg.Buckets[0]
		b.Writes, b.OnWrite = true, config.OnWriteEager
		b.WarmWrites = []config.WarmWrite{{Match: "tail", MaxBytes: 99 * mib, TailBytes: mib}, {Match: "*", MaxBytes: 99 * mib}}
		b.Auth = config.BucketAuth{Enabled: true, SigV4: []config.SigV4Key{
			{AccessKey: "AKIDPROXY", SecretKey: signingSecret, Actions: []string{"read", "write"}},
		}}
	})
	c.S3.Accept(func(r *s3test.Request, body []byte) string {
		o := pattern.Object{Bucket: bucket, Key: r.Key, Version: "1", Size: int64(len(body))}
		c.S3.Put(o, s3test.Meta{})
		return s3test.ETag(o)
	})
	whole := pattern.Object{Bucket: bucket, Key: "whole", Version: "1", Size: 17 * mib}
	tail, small := whole, whole
	tail.Key, small.Key, small.Size = "tail", "small", 100
	for _, o := range []pattern.Object{small, whole, tail} {
		c.sendSigned(http.MethodPut, 0, o, o.Bytes(0, o.Size))
	}
	testkit.Until(t, "the queue is empty", func() bool { return c.metrics(0)["rookery_warm_writes_queued"] == 0 })
	if n := c.metrics(0)[`rookery_warm_writes_total{outcome="read"}`]; n != 2 {
		t.Errorf("%v objects were read back, want those two that on_write has not cached", n)
	}
	if chunks := c.S3.Fetches(bucket, tail.Key); !slices.Equal(chunks, append(make([]int, 16), 1)) {
		t.Errorf("the tail has cost the chunks %v", chunks)
	}
	gets := c.S3.Count(http.MethodGet, bucket, whole.Key)
	if err := whole.Check(c.sendSigned(http.MethodGet, 1, whole, nil), 0); err != nil {
		t.Error(err)
	}
	if more := c.S3.Count(http.MethodGet, bucket, whole.Key) - gets; more != 0 {
		t.Errorf("the first read has cost %d GETs", more)
	}
}
