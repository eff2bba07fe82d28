package helm

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// notes returns the text that Helm prints after an installation. helm template omits it, so a copy of the chart
// renders it as a manifest.
func notes(t *testing.T, values ...string) string {
	t.Helper()
	chart := t.TempDir()
	if err := os.CopyFS(chart, os.DirFS("rookery")); err != nil {
		t.Fatal(err)
	}
	const manifest = `notes: {{ include "rookery/templates/NOTES.txt" . | quote }}`
	if err := os.WriteFile(filepath.Join(chart, "templates/printed.yaml"), []byte(manifest), 0o600); err != nil {
		t.Fatal(err)
	}
	text, err := renderChart(t, chart, append([]string{secret, bucket}, values...)...)
	if err != nil {
		t.Fatalf("%v: %v\n%s", values, err, text)
	}
	return templates(text)["printed"][0]
}

func TestChartWarnsOfExposedBuckets(t *testing.T) {
	const (
		balancer = `service.type="LoadBalancer"`
		limited  = `service.loadBalancerSourceRanges=["10.0.0.0/8"]`
		private  = `{"name": "private", "s3": {"bucket": "private"}, "auth": {"enabled": true}}`
		public   = `{"name": "public", "s3": {"bucket": "public"}, "auth": {"enabled": false}}`
	)
	for _, c := range []struct {
		values []string
		want   string
	}{
		{nil, ""},
		{[]string{balancer, limited}, ""},
		{[]string{balancer, "config.buckets=[" + private + "]"}, ""},
		{[]string{balancer}, "LoadBalancer and are public: products"},
		{[]string{balancer, "config.buckets=[" + private + "," + public + "]"}, "LoadBalancer and are public: public"},
		{[]string{balancer, `service.loadBalancerSourceRanges=["0.0.0.0/0"]`}, "LoadBalancer and are public: products"},
		{[]string{balancer, limited, "ingress.enabled=true"}, "Ingress and are public: products"},
		{[]string{route}, "HTTPRoute and are public: products"},
		{[]string{route, "config.buckets=[" + private + "]"}, ""},
		{[]string{`service.type="NodePort"`}, "NodePort and are public: products"},
	} {
		if got := strings.Join(matches(`WARNING: .*? behind the (.*?)\.`, notes(t, c.values...)), ""); got != c.want {
			t.Errorf("%v: the warning is %q, want %q", c.values, got, c.want)
		}
	}
}

func TestChartWarnsOfTheDefaultTag(t *testing.T) {
	for value, want := range map[string]bool{
		`image.tag=""`: true, `image.tag="1"`: true, `image.tag="0.6.1"`: false, `image.digest="` + digestA + `"`: false,
	} {
		if got := strings.Contains(notes(t, value), "its own image.tag"); got != want {
			t.Errorf("%s: warns %v, want %v", value, got, want)
		}
	}
}

func TestChartWarnsIfRecoveryCanLeaveTwoCouncils(t *testing.T) {
	const (
		writable = `config.buckets=[{"name": "a", "s3": {"bucket": "a"}}, ` +
			`{"name": "backups", "s3": {"bucket": "b"}, "writes": true}]`
		recovers = `config.cluster.recover_after="5m"`
		scales   = "autoscaling.enabled=true"
	)
	for _, c := range []struct {
		values []string
		want   string // the advised cluster.expect
	}{
		{[]string{writable, recovers, "replicas=3"}, ""},
		{[]string{writable, recovers, "replicas=4"}, ""},
		{[]string{writable, recovers, "replicas=6"}, ""},
		{[]string{writable, recovers, "replicas=7"}, "5"},
		{[]string{writable, recovers, "replicas=12"}, "10"},
		{[]string{writable, recovers, "replicas=7", "config.cluster.expect=5"}, ""},
		{[]string{writable, recovers, "replicas=4", "config.cluster.expect=2"}, "3"},
		{[]string{writable, recovers, scales, "autoscaling.maxReplicas=5"}, ""},
		{[]string{writable, recovers, scales, "autoscaling.maxReplicas=6"}, "4"},
		{[]string{writable, "replicas=7"}, ""},
		{[]string{recovers, "replicas=7"}, ""},
	} {
		got := matches(`writes to these buckets: backups\..*?Set config.cluster.expect to (\d+)`, notes(t, c.values...))
		if strings.Join(got, "") != c.want {
			t.Errorf("%v: the warning advises %q, want %q", c.values, got, c.want)
		}
	}
}

func TestChartNamesTheBucketsWithoutATTL(t *testing.T) {
	withCache := func(cache string) string {
		return `config.buckets=[{"name": "a", "s3": {"bucket": "a"}}, {"name": "b", "s3": {"bucket": "b"}, "cache": ` + cache + `}]`
	}
	for value, want := range map[string]string{
		withCache(`{"prefetch": true}`):                           "a, b",
		withCache(`{"freshness": {"max_size": "1GiB"}}`):          "a, b",
		withCache(`{"freshness": {"default": "1h"}}`):             "a",
		withCache(`{"freshness": {"override": {"fresh": "1h"}}}`): "a",
		withCache(`{"ttl": "1h"}`):                                "a",
		`config.cache.ttl="1h"`:                                   "",
		withCache(`{"profile": "lakehouse"}`):                     "a",
		`config.cache.freshness.default="1h"`:                     "",
	} {
		if got := strings.Join(matches(`revalidated at S3 in these buckets: (.*?)\.`, notes(t, value)), ""); got != want {
			t.Errorf("%s: the notes name %q, want %q", value, got, want)
		}
	}
}
