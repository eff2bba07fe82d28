package serve

import (
	"context"
	"errors"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

// refusesVersion reports whether the bucket refuses a client because it has named a version. id may be "".
func (b *Bucket) refusesVersion(id string, who *auth.Identity) bool {
	return id != "" && b.NoAnonymousVersions && who.Anonymous()
}

// needsCredentials reports whether the bucket refuses an operation to a client that its guard has let in without any.
func (b *Bucket) needsCredentials(op *s3api.Operation) bool {
	if op.Right.Action == auth.List && !b.AnonymousLists {
		return true
	}
	readsVersions := op.Version != "" || op.Kind == s3api.ListVersions
	readsDetails := op.Kind == s3api.GetTagging || op.Kind == s3api.GetAttributes
	return b.NoAnonymousVersions && (readsVersions || readsDetails)
}

// admitStranger decides about a client that the guard has let in without credentials. It may name the version that it
// would get anyway, because mc repeats the version ID of its HEAD in the GET.
func (a *Access) admitStranger(ctx context.Context, op *s3api.Operation) error {
	b := a.bucket()
	if !b.needsCredentials(op) {
		return nil
	}
	if op.Kind == s3api.GetObject {
		key := object.Key{Bucket: b.Bucket, Name: op.Name}
		current, err := a.unchecked.LookUp(ctx, &object.ReadRequest{Key: key, HeadOnly: true, AcceptsPartial: true})
		if err == nil && current.Get("X-Amz-Version-Id") == op.Version {
			return nil
		}
		if refusal, ok := errors.AsType[*object.OriginError](err); err != nil && (!ok || refusal.Temporary()) {
			return err
		}
	}
	return &auth.Denied{Reason: auth.NoCredentials}
}
