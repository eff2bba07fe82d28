package gateway

import (
	"rookery/internal/serve"
	"rookery/internal/serve/observe"
	"rookery/internal/serve/upload"
)

// The types of the packages below internal/serve that are part of this package's API. They are documented there.
type (
	// Policy is the part of the configuration that a reload replaces as a whole.
	Policy = serve.Policy
	// Prepared is a valid Policy, ready for Use.
	Prepared = serve.Prepared
	// Route says how clients reach a bucket, which clients may, and what they may do.
	Route = serve.Route
	// AccessFilter selects the requests that are in the access log.
	AccessFilter = serve.AccessFilter
	// CORSRule lets web pages of other origins read a bucket.
	CORSRule = serve.CORSRule
	// Passthrough says which other requests go to S3.
	Passthrough = serve.Passthrough
	// S3Access lets S3 decide who may do what in a bucket.
	S3Access = serve.S3Access
	// UploadLimits bound the uploads to a node or to a bucket.
	UploadLimits = serve.UploadLimits
	// Request is a request as an engine read it.
	Request = serve.Request
	// Header returns the values of a request's header fields.
	Header = serve.Header
	// Reader is the gateway's view of its node.
	Reader = serve.Reader
	// Writer sends requests that change buckets to S3.
	Writer = upload.Writer
	// AccessLog writes one line for each request.
	AccessLog = observe.AccessLog
	// Ledger adds up what clients read.
	Ledger = observe.Ledger
)

// The kinds of Passthrough.
const (
	NoPassthrough = serve.NoPassthrough
	PassLists     = serve.PassLists
	PassAll       = serve.PassAll
)

// ErrOwnerUnknown says that S3 does not reveal the account that owns a bucket.
var ErrOwnerUnknown = serve.ErrOwnerUnknown
