package node

import (
	"context"
	"errors"
	"fmt"
	"io"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/variants"
)

// readPinned answers with the bytes of a variant that a request with a Pin names. It makes the variant again if they
// are missing.
func (v *variantReader) readPinned(
	ctx context.Context, req *object.ReadRequest, wanted *versionRange,
) (*object.Result, error) {
	res := wanted.storedResult()
	if v.openStored(ctx, req, wanted.mark, res) != nil {
		return v.remake(ctx, req.Key, wanted.pin.Version, wanted.bytes)
	}
	v.entries.nameSource(req.Key, res)
	v.validity.bucket(req.Key).count.result(res)
	return res, nil
}

// remake makes a variant again for a reader that has begun with one version of it. The error is object.ErrGone if the
// job gives other bytes.
func (v *variantReader) remake(
	ctx context.Context, key object.Key, version object.Version, bytes interval,
) (*object.Result, error) {
	rest := object.Range{Kind: object.FromTo, First: bytes.from, Last: bytes.to - 1}
	res, err := v.make(ctx, &object.ReadRequest{Key: key, Range: rest}, variants.EvenIfStored)
	switch {
	case err == nil && res.Info.Version == version:
		return res, nil
	case err == nil:
		closeBody(res)
	case !errors.Is(err, object.ErrUnsatisfiableRange):
		return nil, err
	}
	return nil, fmt.Errorf("%s has other bytes now: %w", key, object.ErrGone)
}

// openStored opens a body for the result's Offset and Length. It never starts a fetch. Bytes with a purge index below
// mark are dead.
func (v *variantReader) openStored(
	ctx context.Context, req *object.ReadRequest, mark object.PurgeIndex, res *object.Result,
) error {
	bytes := interval{res.Offset, res.Offset + res.Length}
	stored, err := v.flights.Open(ctx, flight.Part{
		Key: req.Key, Pin: res.Info.Pin(), Floor: mark, From: bytes.from, To: bytes.to, OnlyStored: true,
	})
	switch {
	case err != nil:
		return err
	case req.OnlyStored():
		res.Body = stored
	default:
		res.Body = &variantBody{
			variants: v, ctx: ctx, key: req.Key, version: res.Info.Version, left: bytes, stored: stored,
		}
	}
	return nil
}

// variantBody reads a variant from the disk. If a chunk is evicted or damaged meanwhile, it continues with the bytes
// of a new job. Only one goroutine at a time may use it.
type variantBody struct {
	variants *variantReader
	ctx      context.Context
	key      object.Key
	version  object.Version
	left     interval
	stored   *flight.Body
	remade   io.ReadCloser // replaces stored; nil until then
}

// Read implements io.Reader.
func (b *variantBody) Read(p []byte) (int, error) {
	if b.remade != nil {
		return b.remade.Read(p)
	}
	n, err := b.stored.Read(p)
	b.left.from += int64(n)
	if !errors.Is(err, object.ErrNotHeld) {
		return n, err
	}
	res, err := b.variants.remake(b.ctx, b.key, b.version, b.left)
	if err != nil {
		return 0, err
	}
	b.remade = res.Body
	return b.remade.Read(p)
}

// Span implements object.SpanReader.
func (b *variantBody) Span(most int64) object.Span {
	if b.remade != nil {
		return object.Span{}
	}
	return b.stored.Span(most)
}

// Blocks is flight.Body.Blocks.
func (b *variantBody) Blocks(most int64) (object.Span, []byte) {
	if b.remade != nil {
		return object.Span{}, nil
	}
	return b.stored.Blocks(most)
}

// Skip implements object.SpanReader.
func (b *variantBody) Skip(n int64) {
	b.stored.Skip(n)
	b.left.from += max(0, n)
}

// Close implements io.Closer.
func (b *variantBody) Close() error {
	if b.remade != nil {
		b.remade.Close()
	}
	return b.stored.Close()
}
