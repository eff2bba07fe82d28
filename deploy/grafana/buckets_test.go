package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

// A metric without the label would have no data for a selected bucket, and one with it must not show all buckets.
func TestExactlyTheMetricsWithABucketAreLimited(t *testing.T) {
	manual, err := os.ReadFile("../../docs/reference/metrics.md")
	testkit.Must(t, err)
	for _, d := range []dashboard{costs(), reads(), s3()} {
		for _, p := range d.panels {
			for _, q := range p.queries {
				for _, found := range selector.FindAllStringSubmatch(q.expr, -1) {
					name := regexp.MustCompile(`_(bucket|count)$`).ReplaceAllString(found[1], "")
					_, row, _ := strings.Cut(string(manual), "\n| `"+name+"` |")
					if got, want := !slices.Contains(withoutBucket, name), strings.HasPrefix(row, " bucket"); got != want {
						t.Errorf("%s is limited to buckets: %v, want %v", name, got, want)
					}
				}
			}
		}
	}
}
