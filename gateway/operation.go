package gateway

import (
	"context"
	"net/http"

	"rookery/internal/audit"
	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

// wanted is a request's operation in its bucket.
type wanted struct {
	s3api.Operation
	policy *policy   // in force when the request arrived
	form   auth.Form // nil if it is none
	isPage bool      // a browser reads a website
	// For buckets with S3Access: isChanged says that S3 may have another version than the cache, and isDecrypted that S3
	// has sent the client some of the object.
	isChanged, isDecrypted bool
}

// parseOperation returns the operation of a request in a bucket.
func (p *policy) parseOperation(r *Request, b *route, query string) wanted {
	w := wanted{policy: p}
	w.Operation = s3api.Parse(&s3api.Request{Method: r.Method, Name: r.name, Query: query, Tokens: b.Guard.TokenPlaces().Parameters})
	if w.Err == nil && p.refusesName(w.List.Prefix) {
		w.Err = s3api.ErrInvalidURI
	}
	return w
}

// refusesName reports whether a name must not reach S3, wherever the request has it.
func (p *policy) refusesName(name string) bool { return p.noParents && object.HasParent(name) }

// key returns the key of the object, without a part.
func (w *wanted) key(b *route) object.Key {
	return object.Key{Bucket: b.Bucket, Name: w.Name, Version: w.Version}
}

// entry returns the audit entry of a request that is refused.
func (w *wanted) entry(b *route) audit.Entry {
	return audit.Entry{Bucket: b.Bucket, Action: w.Right.Action.String(), Key: w.Right.Name, Version: w.Version}
}

// isWrite reports whether a method changes something.
func isWrite(method string) bool {
	return method == http.MethodPut || method == http.MethodPost || method == http.MethodDelete
}

// Passthrough says which other requests go to S3.
type Passthrough uint8

// The kinds of Passthrough.
const (
	NoPassthrough Passthrough = iota
	PassLists                 // ListObjectVersions and ListMultipartUploads
	PassAll                   // everything that S3 understands
)

// forwards reports whether the bucket sends an operation to S3 with the node's credentials. The bucket accepts writes
// if the request is one.
func (r *route) forwards(method string, kind s3api.Kind) bool {
	if method == http.MethodHead {
		return false
	}
	switch kind {
	case s3api.ChangeObject, s3api.DeleteObjects:
		return true
	case s3api.ListParts:
		return r.Writes || r.Passthrough == PassAll
	case s3api.ListUploads:
		return r.Writes || r.Passthrough != NoPassthrough
	case s3api.ListVersions:
		return r.Passthrough != NoPassthrough
	}
	return kind == s3api.Other && r.Passthrough == PassAll
}

// readRight returns the right for a GET or HEAD that the node cannot answer by itself.
func (r *route) readRight(w *wanted, isForwarded bool) s3api.Right {
	switch {
	case isForwarded && r.Passthrough == NoPassthrough: // only writers see uploads
		return w.Right
	case w.Name != "":
		return s3api.Right{Action: auth.Read, Name: w.Name}
	case isForwarded:
		return s3api.Right{Action: auth.List, Name: w.List.Prefix}
	}
	return s3api.Right{Action: auth.Buckets}
}

var (
	bucketExists = &s3api.Error{Status: 409, Code: "BucketAlreadyOwnedByYou", Message: "Your previous request to create the named bucket succeeded and you already own it."}
	bucketIsNew  = &s3api.Error{Status: 405, Code: "MethodNotAllowed", Message: "The bucket does not exist, and the cache creates none. Create it at S3.", Header: s3api.ErrMethodNotAllowed.Header}
)

// refusal returns the answer to a write that S3 does not get. The operator decides which buckets there are.
func (r *route) refusal(ctx context.Context, kind s3api.Kind) error {
	if kind == s3api.DeleteBucket {
		return s3api.ErrMethodNotAllowed
	}
	if kind != s3api.CreateBucket {
		return s3api.ErrNotImplemented
	}
	switch exists, err := r.exists(ctx); {
	case err != nil:
		return err
	case !exists:
		return bucketIsNew
	}
	return bucketExists
}
