package gateway_test

import (
	"context"
	"strings"
	"testing"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

// ofNews allows everything in the bucket news.
type ofNews struct{}

func (ofNews) Allow(_ context.Context, r *auth.Request, _ *auth.Identity) error {
	if r.Bucket == "news" {
		return nil
	}
	return &auth.Denied{Reason: auth.WrongAddress}
}

// The configured buckets come first, and access rules get the real names.
func TestRoutesOfEveryBucket(t *testing.T) {
	var failed error
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
		o.Policy.Domain = "s3.test"
		o.Policy.Routes = append(o.Policy.Routes,
			serve.Route{Bucket: "hidden", PathPrefix: "/shown", PrefixOnly: true},
			serve.Route{
				Bucket: object.Every, Guard: auth.NewGuard(true, nil, []auth.Rule{ofNews{}}),
				Buckets: func(context.Context) ([]string, error) { return []string{"hidden", "news", "public", "secret"}, failed },
			})
	})
	for _, bucket := range []string{"public", "hidden", "news", "secret"} {
		f.Node.Hold(object.Key{Bucket: bucket, Name: "k"}, "v", int64(len(bucket)))
	}
	for _, c := range []struct {
		target, host string
		status, size int
	}{
		{"/public/k", "", 200, 6},
		{"/news/k", "", 200, 4},
		{"/shown/k", "", 200, 6},
		{"/hidden/k", "", 404, 0}, // selected by its path alone
		{"/secret/k", "", 403, 0},
		{"/nosuch/k", "", 403, 0}, // as if it existed
		{"/n@ws/k", "", 404, 0},
		{"/*/k", "", 404, 0},
		{"/k", "news.s3.test", 200, 4},
		{"/k", "hidden.s3.test", 200, 6},
		{"/k", "a_b.s3.test", 404, 0},
	} {
		got := f.Do("GET", c.target, "Host", c.host)
		if got.Status != c.status || c.size > 0 && len(got.Body) != c.size {
			t.Errorf("%s at %q: %d %s", c.target, c.host, got.Status, got.Body)
		}
	}
	all := f.Do("GET", "/")
	if text := string(all.Body); strings.Count(text, "<Name>") != 3 || strings.Contains(text, "secret") || strings.Contains(text, "*") {
		t.Errorf("the buckets: %s", text)
	}
	failed = &object.OriginError{Status: 503}
	if got := f.Do("GET", "/"); got.Status != 503 {
		t.Errorf("S3 fails: %d %s", got.Status, got.Body)
	}
}
