package s3client

import (
	"context"
	"net/http"
	"strconv"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"rookery/internal/object"
	"rookery/internal/origin/roundtrip"
)

// read is a GET or a HEAD of an object. It holds all of the request's state, so that one allocation suffices.
type read struct {
	exchange
	object.Fetch // its Key is the key at S3, not the one that clients see
	method       string
	isUnsigned   bool         // send the request without the node's signature
	description  object.Reply // exchange.reply points here after describe
	readRoute                 // set if the sender is a *direct
	body         body
}

// beginRead starts the exchange of a read. Unlike begin, it starts no timer.
func (c *Client) beginRead(ctx context.Context, k kind, method string, f object.Fetch, call Call) *read {
	r := &read{Fetch: f, method: method}
	r.init(ctx, c, k, f.Key.Name, call)
	return r
}

// describe makes the exchange pass the read to Options.Explain. key is the object's key as clients see it.
func (r *read) describe(key object.Key) { r.description.Key, r.reply = key, &r.description }

// part returns the part number that the request asks for, or 0. A request with a range has none.
func (r *read) part() int {
	if r.IsWhole() {
		return r.Key.Part
	}
	return 0
}

// ranged returns the value of the Range header, or "" if the request is for the whole object.
func (r *read) ranged() string {
	switch {
	case r.Range.Kind != object.Whole:
		return r.Range.Header()
	case r.To == 0:
		return ""
	}
	first := strconv.AppendInt(append(make([]byte, 0, 48), "bytes="...), r.From, 10)
	return string(strconv.AppendInt(append(first, '-'), r.To-1, 10))
}

// sender signs and sends requests for objects. It returns S3's response unchanged. The caller closes its body.
type sender interface {
	send(r *read) (*response, error)
}

// bySDK signs and sends requests through the SDK's client. It is used for buckets that only the SDK can sign for:
// directory buckets, which need sessions, and buckets that are named by an ARN.
type bySDK struct {
	client *s3.Client
	bucket string
}

func (b bySDK) send(r *read) (*response, error) {
	return roundtrip.ViaNetHTTP(r.StartTimer(), func(ctx context.Context) (*http.Response, error) {
		return b.call(ctx, r)
	})
}

func (b bySDK) call(ctx context.Context, r *read) (*http.Response, error) {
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
