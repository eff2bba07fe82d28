package config

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

// refusal is a file and its errors without the file's name.
type refusal struct{ text, want string }

// oneBucket completes a file without buckets.
const oneBucket = "\nbuckets: [{name: b, s3: {bucket: o}, auth: {enabled: false}, cache: {ttl: 1h}}]\n"

// ttlLine ends a file, and states the freshness of all its buckets.
const ttlLine = "\ncache: {ttl: 1h}\n"

func thisHost() (string, error) { return "this-host-0", nil }

func isUnstated(e *Error) bool { return strings.Contains(e.Message, "say who may read") }

// checkRefusals parses each text followed by rest. A text may leave out who may read its buckets, which
// TestABucketSaysWhoMayRead covers.
func checkRefusals(t *testing.T, rest string, all []refusal) {
	t.Helper()
	getenv := environment("EMPTY", "", "PORT", "8080", "WORD", "abc", "KEY16", "MDEyMzQ1Njc4OWFiY2RlZg==")
	for _, c := range all {
		_, _, err := parse("f", []byte(c.text+rest), getenv, thisHost)
		errs, _ := errors.AsType[Errors](err)
		got := "accepted"
		if errs = slices.DeleteFunc(errs, isUnstated); len(errs) > 0 {
			got = strings.ReplaceAll(errs.Error(), "f:", "")
		}
		if got != c.want {
			t.Errorf("%s\n got %s\nwant %s", c.text, got, c.want)
		}
	}
}
