// Package s3client sends single requests to one bucket at one S3, through aws-sdk-go-v2.
//
// The package owns the connections and the credentials, which never leave it. It checks every response: a response that
// contradicts its request becomes object.ErrBroken or object.ErrGone, and its bytes never reach a caller.
//
// The SDK chooses the endpoint and manages the credentials. This package encodes and signs reads itself
// (readrequest.go), and the SDK signs all other requests. Reads, queries and writes bypass the SDK's client
// (direct.go). The SDK's client sends all other requests, and all requests to buckets with special signing, such as
// directory buckets.
//
// On two cores, bypassing the SDK's client gives twice as many short listings per CPU second.
//
// This package checks all responses in one form, roundtrip.Response. It does not let the SDK parse them, because an
// object.Info keeps every header as S3 sent it.
//
// If the origin does not have the S3 API, a Dialect sends the requests for objects.
//
// If a bucket cannot be read, the package also finds out which setting is wrong (check.go, fault.go).
//
// The package does not retry a failed request at the same S3, follow redirects to other hosts, or resume, decode or
// verify a body. Package origin chooses between replicas and protects S3 from overload. (A read is repeated if a reused
// connection turns out to be closed before any response; S3 sees only one attempt.) A write is repeated only if S3
// cannot have carried it out (delivery.go).
//
// The SDK's own retries are off, because the callers retry.
//
// A role's credentials are renewed ten minutes before they expire, or halfway through their lifetime if that is later.
package s3client
