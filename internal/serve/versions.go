package serve

import (
	"rookery/internal/auth"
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
