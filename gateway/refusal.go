package gateway

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

// refusals are the error answers for a guard's refusals, with S3's codes and messages (S3 API reference,
// "Error responses"). All others are accessDenied. None of them depends on the object.
var refusals = map[auth.Told]*problem{
	auth.WrongSignature:   {status: 403, code: "SignatureDoesNotMatch", message: "The request signature we calculated does not match the signature you provided. Check your key and signing method."},
	auth.WrongClock:       {status: 403, code: "RequestTimeTooSkewed", message: "The difference between the request time and the current time is too large."},
	auth.UnknownAccessKey: {status: 403, code: "InvalidAccessKeyId", message: "The AWS Access Key Id you provided does not exist in our records."},
	auth.WrongMechanism:   {status: 400, code: "InvalidRequest", message: "The authorization mechanism you have provided is not supported. Please use AWS4-HMAC-SHA256."},
	auth.BrokenHeader:     {status: 400, code: "AuthorizationHeaderMalformed", message: "The authorization header is malformed"},
	auth.BrokenQuery:      {status: 400, code: "AuthorizationQueryParametersError", message: "The query-string authentication is malformed"},
	auth.ExpiredURL:       {status: 403, code: "AccessDenied", message: "Request has expired"},
	auth.HeadersNotSigned: {status: 403, code: "AccessDenied", message: "There were headers present in the request which were not signed"},
	auth.WrongHash:        {status: 400, code: "InvalidArgument", message: "x-amz-content-sha256 must be UNSIGNED-PAYLOAD, STREAMING-UNSIGNED-PAYLOAD-TRAILER, STREAMING-AWS4-HMAC-SHA256-PAYLOAD, STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER, STREAMING-AWS4-ECDSA-P256-SHA256-PAYLOAD, STREAMING-AWS4-ECDSA-P256-SHA256-PAYLOAD-TRAILER or a valid sha256 value."},
	// 403 instead of S3's 400, because most clients with tokens only understand HTTP statuses.
	auth.ExpiredToken: {status: 403, code: "ExpiredToken", message: "The provided token has expired."},
	auth.BrokenForm:   {status: 400, code: "InvalidArgument", message: "The form's signature is malformed"},
	auth.BrokenPolicy: {status: 400, code: "InvalidPolicyDocument", message: "Invalid Policy"},
	auth.FailedPolicy: {status: 403, code: "AccessDenied", message: "Invalid according to Policy"},
	auth.SmallFile:    {status: 400, code: "EntityTooSmall", message: "Your proposed upload is smaller than the minimum allowed size"},
	auth.LargeFile:    {status: 400, code: "EntityTooLarge", message: "Your proposed upload exceeds the maximum allowed size"},
	auth.UnknownToken: {status: 400, code: "InvalidToken", message: "The provided token is malformed or otherwise invalid."},
}

// challenge returns the 401 for a client without a valid token, which asks for one (RFC 6750 §3). It returns
// nil for other refusals.
func challenge(denied *auth.Denied, bucket string) *problem {
	p := problem{status: 401, code: "AccessDenied", message: "Access Denied"}
	field := object.Field{Name: "WWW-Authenticate", Value: `Bearer realm="` + bucket + `"`}
	switch {
	case denied.Told == auth.ExpiredToken:
		p.code, p.message = "ExpiredToken", "The provided token has expired."
		field.Value += `, error="invalid_token", error_description="The token has expired"`
	case denied.Told == auth.InvalidToken:
		p.code, p.message = "InvalidToken", "The provided token is malformed or otherwise invalid."
		field.Value += `, error="invalid_token"`
	case denied.Reason != auth.NoCredentials:
		return nil
	}
	p.fields = []object.Field{field}
	return &p
}

// refusalOf returns the error answer for a refused request.
func refusalOf(denied *auth.Denied, now time.Time) *problem {
	known := refusals[denied.Told]
	if known == nil {
		return accessDenied
	}
	p := *known
	switch denied.Told {
	case auth.BrokenHeader, auth.BrokenQuery, auth.BrokenForm:
		if denied.Err != nil {
			p.message += "; " + denied.Err.Error()
		}
	case auth.BrokenPolicy, auth.FailedPolicy:
		if denied.Err != nil {
			p.message += ": " + denied.Err.Error()
		}
	case auth.HeadersNotSigned:
		if names, ok := errors.AsType[auth.UnsignedHeaders](denied.Err); ok {
			p.details = []object.Field{{Name: "HeadersNotSigned", Value: strings.Join(names, ", ")}}
		}
	case auth.WrongHash:
		if value, ok := errors.AsType[auth.InvalidHash](denied.Err); ok {
			p.details = s3api.InvalidArgument(p.message, "x-amz-content-sha256", string(value)).Details
		}
	case auth.WrongClock:
		p.details = []object.Field{
			{Name: "ServerTime", Value: now.UTC().Format(time.RFC3339)},
			{Name: "MaxAllowedSkewMilliseconds", Value: strconv.FormatInt(auth.MaxSkew.Milliseconds(), 10)},
		}
	}
	return &p
}
