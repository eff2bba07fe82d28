package s3client

import (
	"bytes"
	"context"
	"encoding/xml"
	"io"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/middleware"
)

// sessions provides the sessions of directory buckets. The SDK's provider creates, caches and renews them, but it has
// two faults. It sends CreateSession with the context of one request, which usually ends before a background renewal
// does. The SDK also keeps only the text of a failure, so that S3's refusal looks like a missing response.
type sessions struct{ ofSDK s3.ExpressCredentialsProvider }

// withSessions returns an option that makes a client get its sessions through the client creator. timeout limits each
// CreateSession.
func withSessions(creator *s3.Client, timeout time.Duration) func(*s3.Options) {
	creator = s3.New(creator.Options(), s3.WithAPIOptions(detach(timeout)))
	return func(o *s3.Options) {
		o.ExpressCredentials = sessions{creator.Options().ExpressCredentials}
		o.APIOptions = append(o.APIOptions, keepSessionError)
	}
}

// sessionErrorKey is the context's key for the *error in which sessions.Retrieve stores its failure.
type sessionErrorKey struct{}

// withSessionError returns a context for one operation, and the place that gets the error of its CreateSession.
func withSessionError(ctx context.Context) (context.Context, *error) {
	if kept, ok := ctx.Value(sessionErrorKey{}).(*error); ok {
		return ctx, kept
	}
	kept := new(error)
	return context.WithValue(ctx, sessionErrorKey{}, kept), kept
}

// Retrieve implements s3.ExpressCredentialsProvider.
func (s sessions) Retrieve(ctx context.Context, bucket string) (aws.Credentials, error) {
	session, err := s.ofSDK.Retrieve(withoutValues{ctx}, bucket)
	if kept, ok := ctx.Value(sessionErrorKey{}).(*error); ok {
		*kept = err
	}
	return session, err
}

// withoutValues hides a request's values from CreateSession, which would otherwise report its connection and its span
// as those of the request, even after the request has ended.
type withoutValues struct{ context.Context }

func (withoutValues) Value(any) any { return nil }

// detach lets an operation outlive the request that has started it, for at most timeout.
func detach(timeout time.Duration) func(*middleware.Stack) error {
	return func(stack *middleware.Stack) error {
		return stack.Initialize.Add(middleware.InitializeMiddlewareFunc("Detach", func(
			ctx context.Context, in middleware.InitializeInput, next middleware.InitializeHandler,
		) (middleware.InitializeOutput, middleware.Metadata, error) {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
			defer cancel()
			return next.HandleInitialize(ctx, in)
		}), middleware.Before)
	}
}

// keepSessionError makes an operation that gets no session fail with the error of CreateSession itself.
func keepSessionError(stack *middleware.Stack) error {
	return stack.Initialize.Add(middleware.InitializeMiddlewareFunc("KeepSessionError", func(
		ctx context.Context, in middleware.InitializeInput, next middleware.InitializeHandler,
	) (middleware.InitializeOutput, middleware.Metadata, error) {
		ctx, kept := withSessionError(ctx)
		out, metadata, err := next.HandleInitialize(ctx, in)
		if *kept != nil {
			err = *kept
		}
		return out, metadata, err
	}), middleware.Before)
}

// sessionRefusal takes the error of an operation whose responses the SDK does not parse. If S3 has refused the
// operation's session, it returns that refusal as the operation's own response, so that each code has its usual
// meaning. Otherwise it returns err.
func sessionRefusal(err error) (*http.Response, error) {
	refused, fields := refusalInSDK(err)
	if refused == nil || refused.Status < http.StatusMultipleChoices || refused.Status == http.StatusNotModified {
		return nil, err
	}
	text, _ := xml.Marshal(errorDocument{Code: refused.Code, Message: refused.Message}) // strings always encode
	header := http.Header{}
	for _, f := range fields {
		header.Add(f.Name, f.Value)
	}
	header.Del("Content-Encoding")
	return &http.Response{StatusCode: refused.Status, Header: header, Body: io.NopCloser(bytes.NewReader(text))}, nil
}
