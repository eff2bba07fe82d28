package upload

import (
	"context"

	"rookery/internal/s3api"
	"rookery/internal/serve"
)

var (
	bucketExists = &s3api.Error{
		Status: 409, Code: "BucketAlreadyOwnedByYou",
		Message: "Your previous request to create the named bucket succeeded and you already own it.",
	}
	bucketIsNew = &s3api.Error{
		Status: 405, Code: "MethodNotAllowed", Header: s3api.ErrMethodNotAllowed.Header,
		Message: "The bucket does not exist, and the cache creates none. Create it at S3.",
	}
)

// Refusal returns the response to a write that S3 does not get. The operator decides which buckets there are.
func Refusal(ctx context.Context, b *serve.Bucket, kind s3api.Kind) error {
	if kind == s3api.DeleteBucket {
		return s3api.ErrMethodNotAllowed
	}
	if kind != s3api.CreateBucket {
		return s3api.ErrNotImplemented
	}
	switch exists, err := b.Exists(ctx); {
	case err != nil:
		return err
	case !exists:
		return bucketIsNew
	}
	return bucketExists
}
