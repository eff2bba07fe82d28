package upload

import (
	"errors"
	"fmt"
	"os"

	"rookery/internal/auth"
	"rookery/internal/auth/sigv4"
	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

var (
	incomplete = &s3api.Error{
		Status: 400, Code: "IncompleteBody", Message: "The request body terminated unexpectedly",
	}
	wrongTrailer = &s3api.Error{
		Status: 400, Code: "MalformedTrailerError",
		Message: "The request contained trailing data that was not well-formed or did not conform to our published" +
			" schema.",
	}
	uploadTooSlow = &s3api.Error{
		Status: 400, Code: "RequestTimeout",
		Message: "Your socket connection to the server was not read from or written to within the timeout period.",
	}
)

// bodyErrors are the responses to malformed bodies; the first match applies.
var bodyErrors = []struct{ is, response error }{
	{sigv4.ErrLength, s3api.ErrWrongLength},
	{sigv4.ErrTrailer, wrongTrailer},
	{sigv4.ErrBody, incomplete},
	{object.ErrUpload, incomplete},
}

// BodyError returns the error for the client if its body is at fault, and err otherwise.
func BodyError(x *serve.Exchange, err error) error {
	if denied, ok := errors.AsType[*auth.Denied](err); ok {
		return x.Access().DenyBody(denied)
	}
	if slow := slowUpload(x, err); slow != nil {
		return slow
	}
	if _, ok := errors.AsType[*s3api.Error](err); ok || errors.Is(err, object.ErrClientLeft) {
		return err
	}
	if errors.Is(err, sigv4.ErrChecksum) {
		message := "Value for " + x.Request.First("X-Amz-Trailer") + " trailing header is invalid."
		p := &s3api.Error{Status: 400, Code: "InvalidRequest", Message: message}
		return fmt.Errorf("%w (%w)", p, err)
	}
	for _, row := range bodyErrors {
		if errors.Is(err, row.is) {
			return fmt.Errorf("%w (%w)", row.response, err)
		}
	}
	return err
}

// slowUpload returns the error for a client that has sent too little for too long; nil if that is not the reason.
func slowUpload(x *serve.Exchange, err error) error {
	if !errors.Is(err, os.ErrDeadlineExceeded) || !errors.Is(err, object.ErrUpload) && !errors.Is(err, sigv4.ErrBody) {
		return nil
	}
	x.Limits().CountLimitHit("upload_rate")
	return fmt.Errorf("%w (%w)", uploadTooSlow, err)
}
