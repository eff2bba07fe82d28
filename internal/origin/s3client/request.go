package s3client

import (
	"context"
	"net/http"
	"strconv"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"rookery/internal/object"
)

// request is a GET or a HEAD of an object.
type request struct {
	method string
	object.Fetch
}

// part returns the part number that the request asks for, or 0. A request with a range has none.
func (r *request) part() int {
	if r.IsWhole() {
		return r.Key.Part
	}
	return 0
}

// ranged returns the value of the Range header, or "" if the request is for the whole object.
func (r *request) ranged() string {
	switch {
	case r.Range.Kind != object.Whole:
		return r.Range.Header()
	case r.To == 0:
		return ""
	}
	return "bytes=" + strconv.FormatInt(r.From, 10) + "-" + strconv.FormatInt(r.To-1, 10)
}

// sender signs and sends requests for objects. It returns S3's response unchanged. The caller closes its body.
type sender interface {
	send(ctx context.Context, r *request) (*http.Response, error)
}

// bySDK signs and sends requests through the SDK's client. It is used for buckets that only the SDK can sign for:
// directory buckets, which need sessions, and buckets that are named by an ARN.
type bySDK struct {
	client *s3.Client
	bucket string
}

func (b bySDK) send(ctx context.Context, r *request) (*http.Response, error) {
	// Set the checksum mode as a raw header. Setting ChecksumMode in the SDK's input would make the SDK verify the
	// body.
	var with []func(*s3.Options)
	if r.IsWhole() {
		with = append(with, s3.WithAPIOptions(smithyhttp.SetHeaderValue(checksumMode, enabled)))
	}
	var part *int32
	if r.part() != 0 {
		part = aws.Int32(int32(r.part()))
	}
	if r.method == http.MethodHead {
		return unparsed(ctx, b.client.HeadObject, &s3.HeadObjectInput{
			Bucket: &b.bucket, Key: &r.Key.Name, VersionId: optional(r.Key.Version),
			IfNoneMatch: optional(r.IfNoneMatch), PartNumber: part,
		}, with...)
	}
	return unparsed(ctx, b.client.GetObject, &s3.GetObjectInput{
		Bucket: &b.bucket, Key: &r.Key.Name, VersionId: optional(r.Key.Version),
		IfMatch: optional(r.IfMatch), IfNoneMatch: optional(r.IfNoneMatch), Range: optional(r.ranged()),
		PartNumber: part,
	}, with...)
}

// optional returns nil for "", so that the SDK omits the parameter.
func optional(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}
