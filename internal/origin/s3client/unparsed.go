package s3client

import (
	"context"
	"net/http"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// unparsed calls an operation of the SDK, and returns S3's response as it is. The caller closes its body.
//
// The SDK's parser fails on malformed headers, and reads error documents of any length. For the same reasons, unparsed
// removes the SDK's check for an error document in a 200; checkQuery makes that check instead.
func unparsed[In, Out any](
	ctx context.Context, operation func(context.Context, *In, ...func(*s3.Options)) (*Out, error), in *In,
	with ...func(*s3.Options),
) (res *http.Response, err error) {
	defer noPanic(&err)
	keep := middleware.DeserializeMiddlewareFunc("OperationDeserializer", func(
		ctx context.Context, in middleware.DeserializeInput, next middleware.DeserializeHandler,
	) (middleware.DeserializeOutput, middleware.Metadata, error) {
		out, metadata, err := next.HandleDeserialize(ctx, in)
		if out.Result = new(Out); err == nil {
			res = out.RawResponse.(*smithyhttp.Response).Response
		}
		return out, metadata, err
	})
	with = append(with, s3.WithAPIOptions(func(stack *middleware.Stack) error {
		_, _ = stack.Deserialize.Remove("S3:ProcessResponseFor200Error") // it fails if the operation has no such check
		_, err := stack.Deserialize.Swap(keep.ID(), keep)
		return err
	}))
	if _, err := operation(ctx, in, with...); err != nil {
		return sessionRefusal(err)
	}
	return res, nil
}
