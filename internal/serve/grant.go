package serve

import (
	"errors"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

// grant is the right that a request has been found to have. The zero grant allows nothing.
type grant struct {
	bucket *Bucket
	right  s3api.Right
	Permission
}

// Permission says on which terms a client may read.
type Permission struct {
	Who *auth.Identity
	// Revalidate says that S3 may have another version than the cache.
	Revalidate bool
	// Check returns an error if the client must not get this result of the node. nil allows all.
	Check func(found *object.Result) error
}

// errNotAuthorised is the fault of a handler, so the client gets a 500 and the log gets an error.
var errNotAuthorised = errors.New("the request was not authorised for its key")

// Permit is Authorize for a read that S3 has allowed. It fails for a bucket without S3Access.
func (x *Exchange) Permit(p Permission) error {
	if x.Bucket.S3Access == nil {
		return errNotAuthorised
	}
	x.setAuthorised()
	x.auditRead(x.Op.Right, p.Who)
	if err := x.countIdentity(p.Who); err != nil {
		return err
	}
	x.grant = grant{bucket: x.Bucket, right: x.Op.Right, Permission: p}
	return nil
}

// covers reports whether the grant allows an operation in a bucket. It derives the right from the names that the node
// will get, because a handler may have changed them and left op.Right as it was.
func (g *grant) covers(b *Bucket, op *s3api.Operation) bool {
	needed := s3api.Right{Action: auth.Buckets}
	switch {
	case op.Kind == s3api.ListObjects:
		needed = s3api.Right{Action: auth.List, Name: op.List.Prefix}
	case op.Name != "":
		needed = s3api.Right{Action: auth.Read, Name: op.Name}
	}
	return g.bucket == b && g.right == needed
}
