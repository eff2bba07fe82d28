package admin_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"rookery/admin"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/purge/council"
	"rookery/internal/testkit"
	"rookery/internal/testkit/stores"
)

const (
	realKey    = "ROOKERYTESTKEY"
	realSecret = "rookery-test-secret"
)

// reportingCouncil sends each order that it accepts to took. It fails once for each error in
// refuses.
type reportingCouncil struct {
	*fakeCouncil
	took    chan purge.Order
	refuses chan error
}

func (c *reportingCouncil) PurgeMany(ctx context.Context, orders []purge.Order, wait time.Duration) ([]*council.Report, error) {
	select {
	case err := <-c.refuses:
		return nil, err
	default:
	}
	reports, err := c.fakeCouncil.PurgeMany(ctx, orders, wait)
	for _, o := range orders {
		c.took <- o
	}
	return reports, err
}

// await waits until each name has been purged as often as missing says.
func (c *reportingCouncil) await(ctx context.Context, t *testing.T, missing map[string]int) {
	t.Helper()
	for len(missing) > 0 {
		select {
		case o := <-c.took:
			for i, s := range o.Scopes {
				if o.DetailsOf(i).Cause == purge.Quiet { // another reading of the key
					continue
				}
				if missing[s.Name]--; s.Bucket != "public" || missing[s.Name] < 0 {
					t.Errorf("purged %+v", s)
				} else if missing[s.Name] == 0 {
					delete(missing, s.Name)
				}
			}
		case <-ctx.Done():
			t.Fatalf("not purged in time: %v", missing)
		}
	}
}

// startMinio starts MinIO with a webhook to a node's admin listener, and returns a client for
// it.
func startMinio(t *testing.T, events string) *s3.Client {
	address := stores.Start(t, stores.Options{Program: stores.MinIO, AccessKey: realKey, SecretKey: realSecret, Env: []string{
		"MINIO_NOTIFY_WEBHOOK_ENABLE_R=on", "MINIO_NOTIFY_WEBHOOK_ENDPOINT_R=" + events, "MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN_R=" + token,
		"MINIO_NOTIFY_WEBHOOK_QUEUE_DIR_R=" + t.TempDir(),
	}})
	transport := &http.Transport{}
	t.Cleanup(transport.CloseIdleConnections)
	endpoint := "http://" + address
	return s3.New(s3.Options{
		BaseEndpoint: &endpoint, UsePathStyle: true, Region: "us-east-1", HTTPClient: &http.Client{Transport: transport},
		Credentials: credentials.NewStaticCredentialsProvider(realKey, realSecret, ""), RetryMaxAttempts: 20,
	})
}

// Each event of a real MinIO purges its object, also if the key has special characters and if
// the node refused the event at first.
func TestRealMinioEvents(t *testing.T) {
	c := &reportingCouncil{newCouncil(), make(chan purge.Order, 100), make(chan error, 1)}
	client := startMinio(t, eventsURL(t, c, func(o *admin.Options) { o.Views = object.Views{{Name: "public", Bucket: "acme"}} }))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	bucket := aws.String("acme")
	if _, err := client.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: bucket}); err != nil {
		t.Fatal(err)
	}
	webhook := &s3.PutBucketNotificationConfigurationInput{
		Bucket: bucket, NotificationConfiguration: &types.NotificationConfiguration{QueueConfigurations: []types.QueueConfiguration{{
			QueueArn: aws.String("arn:minio:sqs::R:webhook"), Events: []types.Event{"s3:ObjectCreated:*", "s3:ObjectRemoved:*"},
		}}},
	}
	testkit.Until(t, "MinIO accepts its webhook, which it loads after it is ready", func() bool {
		_, err := client.PutBucketNotificationConfiguration(ctx, webhook)
		return err == nil
	})
	c.refuses <- errors.New("no quorum, and no disk to keep it on")
	missing := map[string]int{"plain": 2} // the tagging and the DELETE
	for _, key := range []string{"plain", "a b+c%2Fd/ä?x=1&y.txt", "%41", "+", "dir/€ 100%"} {
		for range 2 { // the second write of the same bytes is another event
			if _, err := client.PutObject(ctx, &s3.PutObjectInput{Bucket: bucket, Key: &key, Body: strings.NewReader("1")}); err != nil {
				t.Fatal(err)
			}
			missing[key]++
		}
	}
	tags := &types.Tagging{TagSet: []types.Tag{{Key: aws.String("a"), Value: aws.String("b")}}}
	if _, err := client.PutObjectTagging(ctx,
		&s3.PutObjectTaggingInput{Bucket: bucket, Key: aws.String("plain"), Tagging: tags}); err != nil {
		t.Fatal(err)
	}
	if _, err := client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: bucket, Key: aws.String("plain")}); err != nil {
		t.Fatal(err)
	}
	c.await(ctx, t, missing)
	if len(c.refuses) != 0 {
		t.Error("nothing was refused")
	}
}
