package stores

import (
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"rookery/internal/testkit"
)

// CreateBucket creates a bucket in the client's region, which must not be us-east-1. Like AWS, versitygw refuses a
// request for another region that does not name it.
func CreateBucket(t *testing.T, client *s3.Client, name string) {
	t.Helper()
	region := types.BucketLocationConstraint(client.Options().Region)
	_, err := client.CreateBucket(testkit.Context(t), &s3.CreateBucketInput{
		Bucket: &name, CreateBucketConfiguration: &types.CreateBucketConfiguration{LocationConstraint: region},
	})
	testkit.Must(t, err)
}
