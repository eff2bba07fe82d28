package node

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"rookery/internal/object"
)

// MaxUpload is the size of the largest object that StoreUpload accepts. It is in memory meanwhile.
const MaxUpload = 16 << 20

// ReserveUpload reserves the memory for the copy of an upload. It returns false while clients need
// the memory for reads. The caller calls free when it has stored or dropped the copy.
func (n *Node) ReserveUpload(bucket string, size int64) (free func(), ok bool) {
	return n.parts.flights.Reserve(bucket, size)
}

// StoreUpload caches an object that a client has written, on the key's owner. etag is S3's answer to
// the write. All nodes must have purged the object before.
//
// It reads the object like any client. Only the GET is replaced: S3 gets a HEAD, and if it still has the
// ETag, the bytes are those of the upload. So they get the purge index from before that HEAD, and every later
// purge covers them.
func (n *Node) StoreUpload(ctx context.Context, key object.Key, etag string, body []byte) error {
	b := n.Buckets().set.Configured(key.Bucket)
	if b == nil {
		return object.ErrUnknownBucket
	}
	key.Place = b.Place
	n.parts.Store.Prewarm(key)
	uploaded, s3 := *b, *b.S3
	uploaded.Origin, uploaded.S3, uploaded.IsUpload = &upload{b.Origin, key, etag, body}, &s3, true
	s3.Getter = uploaded.Origin
	res, err := n.owner.read(uploaded.Within(ctx), &object.ReadRequest{Key: key})
	if err != nil {
		return fmt.Errorf("cache an upload: %w", err)
	}
	isUpload := res.Info.ETag == etag && res.Outcome != object.Bypass
	if isUpload && res.Body != nil {
		_, err = io.Copy(io.Discard, res.Body)
	}
	res.CloseBody() // before GiveToOwner: a fetch that the disk refuses waits for its readers
	if err != nil || !isUpload || n.parts.Rings.Owns(key, 0, res.Info.Size) {
		return err
	}
	err = n.parts.remote.GiveToOwner(ctx, key, &res.Info)
	n.parts.entries.DropInfo(key, res.Info.Version) // only the owner learns of newer versions
	return err
}

// KeepUpload stores the bytes of an object that a client has written, on the key's owner, and sends S3 no request. In a
// bucket with Writes.KeepsUploads, the first read then needs only a HEAD. etag is from S3's response to the write, and
// header from the request. All nodes must have purged the object before.
func (n *Node) KeepUpload(ctx context.Context, key object.Key, etag string, header []object.Field, body []byte) error {
	if n.Buckets().set.Configured(key.Bucket) == nil {
		return object.ErrUnknownBucket
	}
	return n.parts.uploads.Keep(ctx, n.Placed(key), etag, header, body)
}

// BeginFill returns the function that caches S3's response to a client's own request; nil for an unknown bucket.
// Call it before the request is sent, because the response gets the present purge index.
func (s *Buckets) BeginFill(key object.Key) object.Fill {
	b := s.set.Configured(key.Bucket)
	if b == nil {
		return nil
	}
	key.Place = b.Place
	return s.router.fills.BeginFill(key.Clone())
}

// MayHaveByte reports whether this node has a byte beyond an object's first extent, or the extent's owner may have it.
func (s *Buckets) MayHaveByte(ctx context.Context, key object.Key, info *object.Info, offset int64) bool {
	b, r := s.set.Configured(key.Bucket), s.router
	if b == nil {
		return false
	}
	key.Place = b.Place
	return r.entries.HasBytes(key, info, offset, offset+1) || r.remote.IsElsewhere(ctx, key.Clone(), info, offset)
}

// upload is a bucket's S3 for the readers of an object that was just written. As long as S3 has that
// version, the first GET costs a HEAD.
type upload struct {
	Origin
	key  object.Key
	etag string
	body []byte
}

// Get implements Origin.
func (u *upload) Get(ctx context.Context, fetch object.Fetch) (*object.Fetched, error) {
	if fetch.Key != u.key || !fetch.IsWhole() {
		return u.Origin.Get(ctx, fetch)
	}
	motive := &object.Motive{Cause: object.CausePrewarm, Rules: new(object.Freshness)}
	info, err := u.Head(object.WithMotive(ctx, motive), fetch.Key, "")
	if err != nil {
		return nil, err
	}
	if info.ETag != u.etag || !info.Strong() || info.Size != int64(len(u.body)) { // another write has replaced it
		return u.Origin.Get(ctx, fetch)
	}
	return &object.Fetched{
		Info: info, ETag: info.ETag, Length: info.Size, Size: info.Size, Body: io.NopCloser(bytes.NewReader(u.body)),
	}, nil
}
