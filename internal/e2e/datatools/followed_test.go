package datatools

import (
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit"
	meters "rookery/internal/testkit/meter"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/web"
)

// followedTools read their data with HEADs, ranges, lists and requests for missing objects.
var followedTools = []string{"duckdb", "deltalake", "pyarrow", "polars", "zarr", "s3fs", "s5cmd"}

func TestFollowed(t *testing.T) {
	const bucket = "followed"
	w := newStore(t)
	billed := meters.New(t, strings.TrimPrefix(w.s3, "http://"))
	w.nodes = nodes.Run(t, nodes.Options{
		Program: w.program, Nodes: 3, MemoryMiB: 256, NoTTL: true,
		Buckets: w.addBucket(t, bucket, web.Serve(t, billed).URL, "profile: followed"),
	})
	testkit.Wait{Every: time.Second}.Until(t, "a followed bucket", func() bool {
		return nodes.Sum(t, "rookery_bucket_followed", w.nodes...) == 3
	})
	for _, tool := range tools {
		if !slices.Contains(followedTools, tool.name) {
			continue
		}
		t.Run(tool.name, func(t *testing.T) {
			home, cluster := t.TempDir(), w.startBalancer(t)
			var all []dataset
			for _, layout := range tool.layouts {
				all = append(all, dataset{
					Path: bucket + "/" + tool.name + "/" + layout, Layout: layout, S3: w.s3, Cluster: cluster, Writer: w.s3,
				})
			}
			// run changes the data straight at S3 unless change is "", and then reads it in a new process.
			run := func(change string) ([]result, meters.Bill) {
				for i := range all {
					all[i].Change = change
				}
				if change != "" {
					w.runPhase(t, home, tool, "write", all)
					awaitQuietSecond(t)
				}
				billed.Take(bucket)
				results := w.runPhase(t, home, tool, "read", all)
				for i, r := range results {
					if r.Cluster != r.S3 {
						t.Errorf("%s after %q:\n got %s\nwant %s", all[i].Path, change, r.Cluster, r.S3)
					}
				}
				return results, billed.Take(bucket)
			}
			before, first := run("create")
			_, second := run("")
			t.Logf("first run %v; second run %v", first, second)
			for _, r := range second {
				if !r.Lists() {
					t.Errorf("the second run costs %s %s, want only lists", r.Method, r.Target)
				}
			}
			after, _ := run("overwrite")
			for i := range after {
				if after[i].S3 == before[i].S3 {
					t.Errorf("%s: the overwrite left the result at %s", all[i].Path, after[i].S3)
				}
			}
		})
	}
}
