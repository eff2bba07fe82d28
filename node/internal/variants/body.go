package variants

import (
	"context"
	"errors"
	"fmt"
	"io"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
)

// ReadPinned serves a request that names one version of a variant (req.Pin), by adding the body to res. It makes the
// variant again if the bytes are not stored, or if they date from before the purge that the parameter mark identifies.
func (v *Reader) ReadPinned(
	ctx context.Context, b *buckets.Bucket, req *object.ReadRequest, mark object.PurgeIndex, res *object.Result,
) (*object.Result, error) {
	if v.openStored(ctx, b, req, mark, res) != nil {
		return v.remake(ctx, b, req.Key, res.Info.Version, res.Offset, res.Offset+res.Length)
	}
	v.entries.NameSource(req.Key, res)
	v.validity.Bucket(req.Key).Count.Result(res)
	return res, nil
}

// remake makes a variant again for a reader that has already begun to read one version of it. The error is
// object.ErrGone if the new job produces different bytes.
func (v *Reader) remake(
	ctx context.Context, b *buckets.Bucket, key object.Key, version object.Version, from, to int64,
) (*object.Result, error) {
	rest := object.Range{Kind: object.FromTo, First: from, Last: to - 1}
	res, err := v.make(ctx, b, &object.ReadRequest{Key: key, Range: rest}, evenIfStored)
	switch {
	case err == nil && res.Info.Version == version:
		return res, nil
	case err == nil:
		res.CloseBody()
	case !errors.Is(err, object.ErrUnsatisfiableRange):
		return nil, err
	}
	return nil, fmt.Errorf("%s has other bytes now: %w", key, object.ErrGone)
}

// openStored sets the body of res to the stored bytes in the range that res.Offset and res.Length describe. It never
// starts a fetch. Bytes that date from before the purge that the parameter mark identifies count as not stored.
func (v *Reader) openStored(
	ctx context.Context, b *buckets.Bucket, req *object.ReadRequest, mark object.PurgeIndex, res *object.Result,
) error {
	key, from, to := req.Key, res.Offset, res.Offset+res.Length
	stored, err := v.flights.Open(ctx, flight.Part{
		Key: key, Pin: res.Info.Pin(), PurgeMark: mark, From: from, To: to, OnlyStored: true,
	})
	switch {
	case err != nil:
		return err
	case req.OnlyStored():
		res.Body = stored
	default:
		res.Body = &body{
			reader: v, ctx: ctx, bucket: b, key: key, version: res.Info.Version, pos: from, end: to, stored: stored,
		}
	}
	return nil
}

// body reads a variant from the disk. If a chunk is evicted or damaged during the read, body makes the variant again
// and continues with the new bytes. Only one goroutine at a time may use it.
type body struct {
	reader   *Reader
	ctx      context.Context
	bucket   *buckets.Bucket
	key      object.Key
	version  object.Version
	pos, end int64
	stored   *flight.Body
	remade   io.ReadCloser // the body of the variant that was made again; nil until that happens
}

// Read implements io.Reader.
func (b *body) Read(p []byte) (int, error) {
	if b.remade != nil {
		return b.remade.Read(p)
	}
	n, err := b.stored.Read(p)
	b.pos += int64(n)
	if !errors.Is(err, object.ErrNotHeld) {
		return n, err
	}
	res, err := b.reader.remake(b.ctx, b.bucket, b.key, b.version, b.pos, b.end)
	if err != nil {
		return 0, err
	}
	b.remade = res.Body
	return b.remade.Read(p)
}

// Span implements object.SpanReader.
func (b *body) Span(most int64) object.Span {
	if b.remade != nil {
		return object.Span{}
	}
	return b.stored.Span(most)
}

// Blocks calls flight.Body.Blocks on the stored body. After the variant has been made again, it returns an empty span.
func (b *body) Blocks(most int64) (object.Span, []byte) {
	if b.remade != nil {
		return object.Span{}, nil
	}
	return b.stored.Blocks(most)
}

// Skip implements object.SpanReader.
func (b *body) Skip(n int64) {
	b.stored.Skip(n)
	b.pos += max(0, n)
}

// Close implements io.Closer.
func (b *body) Close() error {
	if b.remade != nil {
		b.remade.Close()
	}
	return b.stored.Close()
}
