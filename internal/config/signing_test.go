package config

import (
	"fmt"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

func TestRequestsThatCannotBePassedOnGiveAWarning(t *testing.T) {
	const (
		directory = "fast--use1-az4--x-s3"
		writer    = "auth: {enabled: true, sigv4: {keys: [{access_key: AKALL, secret_key: a-secret-that-is-long-enough, actions: [write]}]}}"
		writes    = "buckets[0].writes: all writes get 501"
	)
	for _, c := range []struct{ s3, keys, want string }{
		{directory, "writes: true, " + writer, writes},
		{"point--use1-az4--xa-s3", "writes: true, " + writer, writes},
		{`"arn:aws:s3:us-east-1:123456789012:accesspoint/a"`, "writes: true, " + writer, writes},
		{directory, "passthrough: list", "buckets[0].passthrough: these requests get 501"},
		{directory, "auth: {enabled: true, s3: {enabled: true}}", "buckets[0].auth: with auth.s3, all requests get 501"},
		{directory, writer, ""},
		{"plain, replicas: [{name: r, bucket: " + directory + "}]", "writes: true, " + writer, ""},
	} {
		name := "fast"
		if strings.Contains(c.keys, "s3: {enabled: true}") { // clients sign the name at S3
			name = directory
		}
		text := fmt.Sprintf("buckets: [{name: %s, s3: {region: us-east-1, bucket: %s}, %s}]", name, c.s3, testkit.Stated(c.keys))
		_, warnings, err := parse("f", []byte(text+ttlLine), environment(), thisHost)
		if got := fmt.Sprint(warnings); err != nil || !strings.Contains(got, c.want) || len(warnings) != min(1, len(c.want)) {
			t.Errorf("%s: %s, %v", text, got, err)
		}
	}
}

func TestANameLikeThatOfADirectoryBucketGivesAWarning(t *testing.T) {
	for _, c := range []struct {
		name, atS3 string
		want       int
	}{
		{"fast--use1-az4--x-s3", "fast--use1-az4--x-s3", 1},
		{"fast--x-s3", "plain", 1},
		{"point--use1-az4--xa-s3", "plain", 1},
		{"fast", "fast--use1-az4--x-s3", 0},
		{"fast-x-s3", "plain", 0},
		{"fast--x-s3-copy", "plain", 0},
	} {
		text := fmt.Sprintf("buckets: [{name: %s, s3: {region: us-east-1, bucket: %s}, auth: {enabled: false}}]", c.name, c.atS3)
		_, warnings, err := parse("f", []byte(text+ttlLine), environment(), thisHost)
		if got := strings.Count(fmt.Sprint(warnings), "buckets[0].name: AWS SDKs take"); err != nil || got != c.want {
			t.Errorf("%s: got %v, %v, want %d warnings about the name", text, warnings, err, c.want)
		}
	}
}
