package serve

import (
	"cmp"
	"context"
	"errors"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

// oldVersion is the reason for which a client with a token or a certificate is refused a version.
const oldVersion = "old_version"

var errOldVersion = withHint(s3api.ErrAccessDenied,
	" The credentials are valid, but old versions need token_versions: true in the bucket.")

// refusesVersions reports whether the bucket keeps old versions from a client. The holder of a key gets them, and so
// does the holder of a URL that a key has signed with its versionId.
func (b *Bucket) refusesVersions(who *auth.Identity) bool {
	if who.Anonymous() {
		return b.NoAnonymousVersions
	}
	return b.NoTokenVersions && !who.ApprovesQuery()
}

func usesVersions(op *s3api.Operation) bool { return op.Version != "" || op.Kind == s3api.ListVersions }

// needsCredentials reports whether the bucket refuses an operation to a client that its guard has let in without any.
func (b *Bucket) needsCredentials(op *s3api.Operation) bool {
	if op.Right.Action == auth.List && !b.AnonymousLists {
		return true
	}
	readsDetails := op.Kind == s3api.GetTagging || op.Kind == s3api.GetAttributes
	return b.NoAnonymousVersions && (usesVersions(op) || readsDetails)
}

// admitOperation decides about the operation of a client that b's guard has let in. Any client may name the version
// that it would get anyway, because mc repeats the version ID of its HEAD in the GET. That does not hold for a
// deletion, which would bring back the version before.
func (a *Access) admitOperation(ctx context.Context, b *Bucket, op *s3api.Operation, who *auth.Identity) error {
	var denied *auth.Denied
	var mayNameCurrent bool
	switch {
	case who.Anonymous() && b.needsCredentials(op):
		denied, mayNameCurrent = &auth.Denied{Reason: auth.NoCredentials}, op.Kind == s3api.GetObject
	case usesVersions(op) && b.refusesVersions(who):
		denied = &auth.Denied{Reason: oldVersion, Who: who}
		mayNameCurrent = op.Name != "" && op.Right.Action != auth.Delete
	default:
		return nil
	}
	if mayNameCurrent {
		if isCurrent, err := a.namesCurrent(ctx, b, op); isCurrent || err != nil {
			return err
		}
	}
	return denied
}

// namesCurrent reports whether an operation names the version that a read without a version ID would give. The client
// may have the ID from S3 itself, so the object is rechecked if the cache has another version.
func (a *Access) namesCurrent(ctx context.Context, b *Bucket, op *s3api.Operation) (bool, error) {
	read := object.ReadRequest{Key: object.Key{Bucket: b.Bucket, Name: op.Name}, HeadOnly: true, AcceptsPartial: true}
	if b != a.bucket() { // the request's reader revalidates only the objects of its own bucket
		read.CacheControl = read.CacheControl.WithNoCache()
		return a.findsVersion(ctx, read, op.Version)
	}
	isCurrent, err := a.findsVersion(ctx, read, op.Version)
	if isCurrent || err != nil || b.freshness(op.Name).IsStronglyConsistent() {
		return isCurrent, err
	}
	read.Purpose = object.ToRecheck
	return a.findsVersion(ctx, read, op.Version)
}

// findsVersion reports whether a read gives the version with an ID. Stores may omit the ID "null" from a response.
func (a *Access) findsVersion(ctx context.Context, read object.ReadRequest, id string) (bool, error) {
	found, err := a.unchecked.LookUp(ctx, &read)
	if refusal, ok := errors.AsType[*object.OriginError](err); ok && !refusal.Temporary() {
		return false, nil
	}
	return err == nil && cmp.Or(found.Get(object.VersionIDField), "null") == id, err
}
