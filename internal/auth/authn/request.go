package authn

import (
	"fmt"
	"net/netip"
	"time"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// Header returns all values of a request header in their order. The name is in canonical form.
// http.Header implements it.
type Header interface {
	Values(name string) []string
}

// Request is a request as it was received, and what the gateway parsed from it. Nothing has
// been looked up yet. It is immutable.
type Request struct {
	Method string
	Target string // the raw request target, neither cleaned nor decoded
	Host   string // the Host header or :authority, with the port if there was one
	Header Header
	Remote netip.Addr // the client's address; the zero Addr if unknown
	Secure bool       // received over TLS
	// FromProxy says that the connection is that of a trusted proxy.
	FromProxy bool
	Handshake *Handshake // nil unless the connection has TLS
	// HasForeignHost says that a web page may have pointed Host to the node, so the client needs credentials.
	HasForeignHost bool

	Bucket string // the configured bucket
	Action s3api.Action
	// Name is the object's name, exactly as S3 stores it. For a List it is the prefix, "" for
	// the whole bucket. An action that changes the bucket itself has the name "" too.
	Name string
	// Operation says more exactly than Action what is done with Name. It is nil for a name that the node only reads in
	// order to answer the request, and for ListBuckets.
	Operation *s3api.Operation
	// Routed is the object that the host and the path name. It stays the same when further rights are checked.
	Routed Routed
	// LiteralNames says that the bucket's store uses each key as it is spelled. Otherwise the rules must also allow the
	// name's SecondReading.
	LiteralNames bool
	// Form has the fields of a form that uploads a file; nil for other requests. Its signature is the client's only
	// credential.
	Form Form
	// NamesFollow says that the body has the names of the objects. The guard then only refuses a client that no name
	// would help. A request for each name must follow.
	NamesFollow bool
	// PlusIsSpace says that a plus in the target's path stands for a space.
	PlusIsSpace bool
	// Received is set when the request of a stream is checked again. The date of a signature in the header is compared
	// with it, because that date limits when a request may arrive, and not how long it may last.
	Received time.Time
}

// Routed is a bucket and a name as routing has chosen them. Name is "" for a request that names no object.
type Routed struct{ Bucket, Name string }

// SecondReading returns the request with the name that a store reads if it takes keys for paths (see object.Resolve).
// It returns nil if the store reads no other name than Name.
func (r *Request) SecondReading() *Request {
	if r.LiteralNames {
		return nil
	}
	resolved := object.Resolve(r.Name)
	if resolved == r.Name {
		return nil
	}
	second := *r
	second.Name = resolved
	return &second
}

// OnlyValue returns the value of a header field or parameter that must occur once and not be empty.
func OnlyValue(name string, values []string) (string, error) {
	if len(values) != 1 || values[0] == "" {
		return "", fmt.Errorf("%s must occur exactly once", name)
	}
	return values[0], nil
}
