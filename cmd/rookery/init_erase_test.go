package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"rookery/internal/testkit"
	"rookery/internal/testkit/stores"
)

func TestRealMinIOErasesOnlyWithTheFlagOfInit(t *testing.T) {
	const secret = "rookery-test-secret"
	minio := stores.Options{Program: stores.MinIO, AccessKey: "root", SecretKey: secret, Policies: map[string]string{}}
	for user, flag := range map[string]string{"writer": "--writes", "eraser": "--allow-erase"} {
		dir := initFollowed(t, flag+" --bucket acme --endpoint http://127.0.0.1:1")
		minio.Policies[user] = string(testkit.ReadFile(t, filepath.Join(dir, "iam-policy.json")))
	}
	ctx, endpoint, bucket := t.Context(), "http://"+stores.Start(t, minio), new("acme")
	as := func(user string) *s3.Client {
		return s3.New(s3.Options{
			BaseEndpoint: &endpoint, Region: "us-east-1", UsePathStyle: true,
			Credentials: credentials.NewStaticCredentialsProvider(user, secret, ""),
		})
	}
	_, err := as("root").CreateBucket(ctx, &s3.CreateBucketInput{Bucket: bucket, ObjectLockEnabledForBucket: new(true)})
	testkit.Must(t, err)

	for user, want := range map[string]bool{"writer": false, "eraser": true} {
		c, key := as(user), &user
		put := func() *string {
			out, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: bucket, Key: key, Body: strings.NewReader("a")})
			testkit.Must(t, err)
			return out.VersionId
		}
		first, second := put(), put()
		_, err := c.PutObjectLegalHold(ctx, &s3.PutObjectLegalHoldInput{
			Bucket: bucket, Key: key, LegalHold: &types.ObjectLockLegalHold{Status: types.ObjectLockLegalHoldStatusOff},
		})
		if (err == nil) != want {
			t.Errorf("%s lifts a legal hold: got %v, want success: %t", user, err, want)
		}
		_, err = c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: bucket, Key: key})
		testkit.Must(t, err)
		_, _ = c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: bucket, Key: key, VersionId: first})
		_, _ = c.DeleteObjects(ctx, &s3.DeleteObjectsInput{
			Bucket: bucket, Delete: &types.Delete{Objects: []types.ObjectIdentifier{{Key: key, VersionId: second}}},
		})
		for name, version := range map[string]*string{"DeleteObject": first, "DeleteObjects": second} {
			if _, err := c.HeadObject(ctx, &s3.HeadObjectInput{Bucket: bucket, Key: key, VersionId: version}); (err != nil) != want {
				t.Errorf("%s, after %s of a version: got %v, want it erased: %t", user, name, err, want)
			}
		}
	}
}
