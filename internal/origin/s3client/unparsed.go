package s3client

import (
	"context"
	"errors"
	"net/http"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// unparsed calls an operation of the SDK, and returns S3's response as it is. The caller closes its body.
//
// The SDK's handlers of responses fail on malformed headers, read error documents of any length, and invent codes for
// errors that have none. So unparsed keeps only the one that corrects the clock for signatures.
func unparsed[In, Out any](
	ctx context.Context, operation func(context.Context, *In, ...func(*s3.Options)) (*Out, error), in *In,
	with ...func(*s3.Options),
) (res *http.Response, err error) {
	defer noPanic(&err)
	keep := middleware.DeserializeMiddlewareFunc("Unparsed", func(
		ctx context.Context, in middleware.DeserializeInput, next middleware.DeserializeHandler,
	) (middleware.DeserializeOutput, middleware.Metadata, error) {
		out, metadata, err := next.HandleDeserialize(ctx, in)
		if out.Result = new(Out); err == nil {
			res = out.RawResponse.(*smithyhttp.Response).Response
		}
		return out, metadata, err
	})
	replace := s3.WithAPIOptions(func(stack *middleware.Stack) error {
		step := stack.Deserialize
		timing, _ := step.Get("RecordResponseTiming")
		step.Clear()
		return errors.Join(step.Add(keep, middleware.After), step.Add(timing, middleware.After))
	})
	if _, err := operation(ctx, in, append(with, replace)...); err != nil {
		return sessionRefusal(err)
	}
	return res, nil
}
