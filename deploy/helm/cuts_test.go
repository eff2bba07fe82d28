package helm

import (
	"testing"

	"github.com/goccy/go-yaml"

	"rookery/internal/testkit"
	"rookery/internal/testkit/cuts"
)

// Helm sorts keys, which puts auth before the rules that narrow a public bucket, and buckets before server.
func TestNoCutOpensTheChartsConfiguration(t *testing.T) {
	const buckets = `config.buckets=[{"name": "office", "auth": {"enabled": false}, "s3": {"bucket": "a", "prefix": "a&b<c/"},
		"ip_filter": {"allowlist": ["10.0.0.0/8"]}, "max_concurrent_requests": 1000000, "cache": {"ttl": "1h"}}]`
	text, err := render(t, secret, buckets, `config.server.trusted_proxies=["10.0.0.1"]`)
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	var file struct{ Data map[string]string }
	testkit.Must(t, yaml.Unmarshal([]byte(templates(text)["configmap"][0]), &file))
	if b := cuts.Check(t, "rookery.yaml", file.Data["rookery.yaml"]).Buckets[0]; b.S3.Prefix != "a&b<c/" {
		t.Errorf("got the prefix %q, want that of the values", b.S3.Prefix)
	}
}
