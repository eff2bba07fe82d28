package inprocess

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// No line of the log, at any level, and no span has a query, a token or a signature, whatever becomes
// of the request.
func TestSecretsAreNeitherLoggedNorTraced(t *testing.T) {
	r, written := startReceiver(t), new(testkit.Log)
	c := newCluster(t, 2, func(cfg *config.Config, o *run.Options) {
		r.traced(1)(cfg, o)
		cfg.Log.Slow = 1
		cfg.Buckets[0].AnonymousVersions = true
		location := &cfg.Buckets[0].S3.Location
		location.Anonymous, location.AccessKey, location.SecretKey = false, "AKIA-s3cret", "node-s3cret"
		o.Log = slog.New(slog.NewJSONHandler(written, &slog.HandlerOptions{Level: slog.LevelDebug}))
	})
	o := c.put("o", 3*mib, s3test.Meta{})
	c.put("broken", 1000, s3test.Meta{})
	for range 20 {
		c.S3.Script(bucket, "broken", s3test.Stub{Status: 500, Code: "InternalError"})
	}
	signed := url.Values{
		"X-Amz-Algorithm":  {"AWS4-HMAC-SHA256"},
		"X-Amz-Credential": {"s3cret/20261223/eu-1/s3/aws4_request"}, "X-Amz-Date": {"20261223T120000Z"},
		"X-Amz-Expires": {"60"}, "X-Amz-SignedHeaders": {"host"}, "X-Amz-Signature": {"s3cret"}, "X-Amz-Security-Token": {"s3cret"},
	}
	requests := 0
	for _, key := range []string{o.Key, "absent", "broken", ""} {
		for _, query := range []string{signed.Encode(), "token=s3cret", "versionId=%zzs3cret", "acl&token=s3cret"} {
			for _, h := range []http.Header{
				{
					"Authorization": {
						"AWS4-HMAC-SHA256 Credential=s3cret/20261223/eu-1/s3/aws4_request, SignedHeaders=host, Signature=s3cret",
					}, "X-Amz-Security-Token": {"s3cret"},
				},
				{"Authorization": {"Bearer s3cret"}, "Cookie": {"token=s3cret"}, "X-Token": {"s3cret"}, "Tracestate": {"s3cret"}},
			} {
				u := c.target(requests%2, key)
				u.RawQuery = query
				c.do(requests%2, http.MethodGet, u, h)
				requests++
			}
		}
	}
	// These give the node's own requests to S3 a query. The node sends the first itself, and the second with the SDK.
	for _, query := range []string{"versionId=7", "tagging&versionId=8"} {
		versioned := c.target(0, o.Key)
		versioned.RawQuery = query
		c.do(0, http.MethodGet, versioned, nil)
		requests++
		isSent := func(r s3test.Request) bool { return strings.HasSuffix(query, "="+r.VersionID) }
		if !slices.ContainsFunc(c.S3.Requests(), isSent) {
			t.Errorf("S3 got no request for %s, want one", query)
		}
	}
	c.CloseAll()
	text := written.String()
	if slow := strings.Count(text, `"slow request"`); slow != requests {
		t.Errorf("%d slow requests are logged, want %d", slow, requests)
	}
	if len(r.spans) < requests {
		t.Errorf("%d spans for %d requests", len(r.spans), requests)
	}
	for _, s := range r.spans {
		text += fmt.Sprintf("%+v\n", s)
	}
	for line := range strings.Lines(text) {
		for _, secret := range []string{"s3cret", "Signature", "x-id=", "?versionId=", "&versionId="} {
			if strings.Contains(line, secret) {
				t.Errorf("%s is in %s", secret, line)
			}
		}
	}
}
