package s3event

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

// loggingSource returns a function that delivers an event about a bucket, and returns the source's log so far.
func loggingSource(t *testing.T, buckets Buckets) func(bucket string) string {
	var log testkit.Log
	source := NewSource(nil, slog.New(slog.NewTextHandler(&log, nil)))
	return func(bucket string) string {
		name, _ := json.Marshal(bucket)
		record := fmt.Appendf(nil, `{"eventName":"ObjectCreated:Put","s3":{"bucket":{"name":%s},"object":{"key":"a"}}}`, name)
		testkit.Must(t, source.NewBatch(buckets, "").Add([]json.RawMessage{record}))
		return log.String()
	}
}

func TestOnlyBucketsThatAreNotConfiguredAreLogged(t *testing.T) {
	acme := object.Views{{Name: "public", Bucket: "acme"}}
	for name, c := range map[string]struct {
		buckets  Buckets
		bucket   string
		isLogged bool
	}{
		"another bucket":        {Buckets{Views: acme}, "other", true},
		"the name for clients":  {Buckets{Views: acme}, "public", true},
		"the configured bucket": {Buckets{Views: acme}, "acme", false},
		"another prefix":        {Buckets{Views: object.Views{{Name: "public", Bucket: "acme", Prefix: "img/"}}}, "acme", false},
		"a wildcard":            {Buckets{Views: object.Views{{Name: object.Every, Prefix: "img/"}}}, "other", false},
		"another team's bucket": {Buckets{Views: acme, IsForeign: func(string) bool { return true }}, "acme", false},
	} {
		if log := loggingSource(t, c.buckets)(c.bucket); strings.Contains(log, `\"`+c.bucket+`\"`) != c.isLogged {
			t.Errorf("%s: got the log %q, want the quoted name in it: %v", name, log, c.isLogged)
		}
	}
}

func TestTheLogOfUnknownBucketsIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		deliver := loggingSource(t, Buckets{})
		expectLines := func(bucket string, want int) {
			t.Helper()
			if log := deliver(bucket); strings.Count(log, "\n") != want || len(log) > want*500 {
				t.Fatalf("after %.20q got %.2000q, want %d short lines", bucket, log, want)
			}
		}
		expectLines("a", 1)
		time.Sleep(59 * time.Minute)
		expectLines("a", 1)
		expectLines("b\nERROR forged"+strings.Repeat("x", 1e5), 2)
		time.Sleep(time.Minute)
		expectLines("a", 3)
		for i := range 100 {
			deliver(fmt.Sprint("many-", i))
		}
		expectLines("c", 1+maxUnknown)
	})
}
