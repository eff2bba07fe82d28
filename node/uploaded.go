package node

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"rookery/internal/object"
)

// MaxUpload is the size of the largest object that StoreUpload accepts. The whole object is held in memory.
const MaxUpload = 16 << 20

// ReserveUpload reserves memory for keeping a copy of an upload's bytes. It returns false while clients need the memory
// for reads. The caller calls free when it has stored or dropped the copy.
func (n *Node) ReserveUpload(bucket string, size int64) (free func(), ok bool) {
	return n.parts.flights.Reserve(bucket, size)
}

// StoreUpload takes an object that a client has written, and caches it on the key's owner. etag is from S3's response
// to the write. All nodes must already have purged the object.
//
// StoreUpload reads the object as a client would, except that the GET is replaced with a HEAD. If the HEAD still
// returns etag, body is used as the object's bytes. The bytes are thus stored with this node's position in the purge
// log from just before the HEAD, so every later purge covers them.
func (n *Node) StoreUpload(ctx context.Context, key object.Key, etag string, body []byte) error {
	b := n.Buckets().set.Configured(key.Bucket)
	if b == nil {
		return object.ErrUnknownBucket
	}
	key.OriginID = b.OriginID
	n.parts.Store.Prewarm(key)
	uploaded, s3 := *b, *b.S3
	uploaded.Origin, uploaded.S3, uploaded.IsUpload = &upload{b.Origin, key, etag, body}, &s3, true
	s3.Origin = uploaded.Origin
	res, err := n.owner.read(ctx, &uploaded, &object.ReadRequest{Key: key})
	if err != nil {
		return fmt.Errorf("cache an upload: %w", err)
	}
	isUpload := res.Info.ETag == etag && res.Outcome != object.Bypass
	if isUpload && res.Body != nil {
		_, err = io.Copy(io.Discard, res.Body)
	}
	// Close the body before GiveToOwner, which waits for the object's fetches to finish. If the disk refuses a fetch's
	// chunks, that fetch waits for its readers, and so would wait for this body.
	res.CloseBody()
	if err != nil || !isUpload || n.parts.Rings.Owns(key, 0, res.Info.Size) {
		return err
	}
	err = n.parts.remote.GiveToOwner(ctx, key, &res.Info)
	// Drop this node's info, because only the key's owner learns of newer versions.
	n.parts.entries.DropInfo(key, res.Info.Version)
	return err
}

// KeepUpload takes the bytes of an object that a client has written, and stores them on the key's owner. It sends no
// request to S3. In a bucket with Writes.KeepsUploads, the first read then needs only a HEAD. etag is from S3's
// response to the write, and header is from the client's write request. All nodes must have purged the object before.
func (n *Node) KeepUpload(ctx context.Context, key object.Key, etag string, header []object.Field, body []byte) error {
	if n.Buckets().set.Configured(key.Bucket) == nil {
		return object.ErrUnknownBucket
	}
	return n.parts.uploads.Keep(ctx, n.WithOriginID(key), etag, header, body)
}

// BeginFill returns the function that caches S3's response to a request that a client has signed with its own S3
// credentials. BeginFill returns nil for an unknown bucket. Call it before the request is sent, because the response is
// stored with this node's position in the purge log at the time of this call.
func (s *Buckets) BeginFill(key object.Key) object.Fill {
	b := s.set.Configured(key.Bucket)
	if b == nil {
		return nil
	}
	key.OriginID = b.OriginID
	return s.router.fills.BeginFill(key.Clone())
}

// MayHaveByte reports whether the byte at offset, which lies beyond the object's first extent, is stored on this node
// or may be stored on the extent's owner.
func (s *Buckets) MayHaveByte(ctx context.Context, key object.Key, info *object.Info, offset int64) bool {
	b, r := s.set.Configured(key.Bucket), s.router
	if b == nil {
		return false
	}
	key.OriginID = b.OriginID
	return r.entries.HasBytes(key, info, offset, offset+1) || r.remote.IsElsewhere(ctx, key.Clone(), info, offset)
}

// upload wraps a bucket's Origin for the readers of an object that was just written. As long as S3 has the uploaded
// version, a GET of the whole object is served from body and costs only a HEAD.
type upload struct {
	Origin
	key  object.Key
	etag string
	body []byte
}

// Get implements Origin.
func (u *upload) Get(ctx context.Context, fetch object.Fetch, a object.Attempt) (*object.Fetched, error) {
	if fetch.Key != u.key || !fetch.IsWhole() {
		return u.Origin.Get(ctx, fetch, a)
	}
	head := a
	head.Motive = &object.Motive{Cause: object.CausePrewarm, Rules: new(object.Freshness)}
	info, err := u.Head(ctx, fetch.Key, head)
	if err != nil {
		return nil, err
	}
	// If the info does not match the upload, another write has replaced the object.
	if info.ETag != u.etag || !info.Strong() || info.Size != int64(len(u.body)) {
		return u.Origin.Get(ctx, fetch, a)
	}
	return &object.Fetched{
		Info: info, ETag: info.ETag, Length: info.Size, Size: info.Size, Body: io.NopCloser(bytes.NewReader(u.body)),
	}, nil
}
