// Package uploads keeps the bytes that clients upload to a bucket that is configured with "cache.on_write: lazy". The
// package sends no request to S3. It stores no headers, because only S3 has an object's actual headers. The first read
// gets the headers with a HEAD. If the HEAD returns the ETag and the size of the upload, the stored bytes belong to the
// current version.
package uploads

import (
	"cmp"
	"context"
	"fmt"

	"rookery/internal/object"
	"rookery/node/internal/entries"
	"rookery/node/internal/host"
	"rookery/node/internal/remote"
	"rookery/node/internal/validity"
)

// Bytes stores and finds the bytes of uploads. It has no state of its own. Safe for concurrent use.
type Bytes struct {
	host.Host
	validity *validity.Rules
	entries  *entries.Cache
	remote   *remote.Nodes
}

// New returns a node's Bytes.
func New(h host.Host, v *validity.Rules, e *entries.Cache, r *remote.Nodes) *Bytes {
	return &Bytes{h, v, e, r}
}

// Keep implements node.Node.KeepUpload. The key must have its origin ID set.
func (u *Bytes) Keep(ctx context.Context, key object.Key, etag string, header []object.Field, body []byte) error {
	size := int64(len(body))
	info := &object.Info{
		Version: object.VersionOf(etag, size), Size: size, ETag: etag, Header: header,
		PurgeIndex: u.validity.PurgeIndex(),
	}
	if !u.savesGet(key, info) {
		return nil
	}
	for chunk := range object.Chunks(size) {
		from := chunk * object.ChunkBytes
		err := u.Store.PutChunk(key, info.Version, size, chunk, info.PurgeIndex, body[from:object.ChunkEnd(from, size)])
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return fmt.Errorf("store an upload: %w", err)
		}
	}
	if u.Rings.Owns(key, 0, size) {
		return nil
	}
	return u.remote.GiveChunksToOwner(ctx, key, info)
}

// savesGet reports whether storing an upload's bytes would spare a later read its GET, so that the read needs only a
// HEAD to S3. If the stored bytes cannot be used, each read would need a GET in addition to that HEAD. savesGet returns
// false for the archive storage classes, because S3 answers a HEAD for an archived object but refuses a GET.
func (u *Bytes) savesGet(key object.Key, upload *object.Info) bool {
	class := upload.Get("X-Amz-Storage-Class")
	return upload.Strong() && u.validity.Lifetime(key, upload).Keep && class != "GLACIER" && class != "DEEP_ARCHIVE" &&
		!u.validity.Bucket(key).Tiers.NoDisk
}

// Find returns the version that was uploaded for the key. ok is true only if all bytes of the upload are stored and no
// purge has invalidated them.
func (u *Bytes) Find(key object.Key) (v object.Version, ok bool) {
	if !u.validity.Bucket(key).Writes.KeepsUploads || key.Part != 0 || u.entries.Unstorable.Has(key) {
		return v, false
	}
	if v, ok = u.Store.LastVersion(key); !ok {
		return v, false
	}
	first, err := u.Store.Chunk(key, v, 0)
	if err != nil {
		return v, false
	}
	info := &object.Info{Version: v, Size: first.Size()}
	return v, first.Close() == nil && u.entries.IsWhollyStored(key, info)
}
