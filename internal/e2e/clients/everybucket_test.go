package clients

import (
	"slices"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"rookery/internal/testkit"
	"rookery/internal/testkit/stores"
)

// TestEveryBucket changes a bucket that the configuration does not name, and that was created in S3 after the
// nodes started.
func TestEveryBucket(t *testing.T) {
	w := newWorld(t, "  - {name: \"*\", writes: true, s3: {%s}, auth: %s}\n")
	all := make([]*s3.Client, len(w.nodes))
	for i, node := range w.nodes {
		node.keys = keysOfWriters
		all[i] = sdk(t, node, nil)
	}
	const unnamed = "un-named.bucket"
	stores.CreateBucket(t, sdk(t, w.direct, nil), unnamed)
	on := writer{t, all[0], all, unnamed}
	on.upload()
	on.copyAndDelete()
	on.conditions()
	buckets, err := all[1].ListBuckets(testkit.Context(t), &s3.ListBucketsInput{})
	if err != nil || !slices.ContainsFunc(buckets.Buckets, func(b types.Bucket) bool { return *b.Name == unnamed }) {
		t.Errorf("%+v %v", buckets, err)
	}
}
