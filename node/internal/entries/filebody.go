package entries

import (
	"bytes"
	"io"

	"rookery/internal/object"
	"rookery/store"
)

// Resumer supplies the rest of a response body after reading the cached file from the disk has failed. Resume returns
// the bytes [from, to) of the version that info describes. It may use any source that has the bytes.
type Resumer interface {
	Resume(key object.Key, info *object.Info, from, to int64) (io.ReadCloser, error)
}

// fileBody is the body of a whole small object or of a short range, which the kernel sends to the client directly from
// the store's file. It implements object.SpanReader.
type fileBody struct {
	key  object.Key
	hit  *store.Hit // nil after Close
	rest Resumer
	pos  int64 // the offset of the next byte in the object
	end  int64
	from io.ReadCloser // reads the bytes from pos to the end; nil before the first Read
	err  error         // the error that openRest has returned
}

func (b *fileBody) Span(most int64) object.Span {
	if b.hit.File == nil {
		return object.Span{}
	}
	return b.hit.File.Span(b.pos%object.ChunkBytes, min(most, b.end-b.pos))
}

func (b *fileBody) Skip(n int64) { b.pos += n }

// Read returns the bytes that the kernel has not already sent from the file. It loads them from the file if it can, and
// otherwise gets them from the Resumer. Loading fails if the file has changed, or if the store evicted the file's
// segment while the client paused.
func (b *fileBody) Read(p []byte) (int, error) {
	if b.from == nil && b.err == nil {
		b.from, b.err = b.openRest()
	}
	if b.err != nil {
		return 0, b.err
	}
	return b.from.Read(p)
}

// openRest returns a reader of the bytes that are left, or io.EOF if there are none.
func (b *fileBody) openRest() (io.ReadCloser, error) {
	if b.pos == b.end {
		return nil, io.EOF
	}
	if b.hit.Load() == nil {
		return io.NopCloser(bytes.NewReader(b.hit.Body[b.pos-b.hit.Offset:])), nil
	}
	return b.rest.Resume(b.key, &b.hit.Info, b.pos, b.end)
}

func (b *fileBody) Close() (err error) {
	if b.hit == nil {
		return nil
	}
	if b.from != nil {
		err = b.from.Close()
	}
	b.hit.Release()
	b.hit = nil
	return err
}
