package s3client

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"

	"rookery/internal/object"
)

// maxBuffered is the most bytes that the node buffers to measure a body that has no Content-Length.
const maxBuffered = 256 << 10

// sized gets an object's size with a further request, and sets the size in info. It is needed if the response to a HEAD
// did not give the size.
func (c *Client) sized(ctx context.Context, key object.Key, info *object.Info, call Call) (*object.Info, error) {
	size, err := c.size(ctx, key, info.ETag, call, http.MethodGet)
	if err != nil {
		return nil, err
	}
	setSize(info, size)
	return info, nil
}

func setSize(info *object.Info, size int64) {
	info.Size = size
	if info.Strong() {
		info.Version = object.VersionOf(info.ETag, size)
	}
}

// measure finds the object's size when the response to a GET does not give it. If the body is short, measure reads all
// of it to find its length. For a longer body it requests the size separately, and checks that the version is the same.
func (c *Client) measure(x *exchange, res *response, key object.Key, f *object.Fetched) error {
	whole := f.Info != nil
	// Measure the body only if it has chunked encoding. Without that encoding, a truncated body would look complete.
	if whole && res.IsChunked {
		text, err := x.readUpTo(res.Body, maxBuffered+1)
		if err != nil {
			return err
		}
		if len(text) <= maxBuffered {
			f.Size = int64(len(text))
		}
		res.Body = &rest{io.MultiReader(bytes.NewReader(text), res.Body), res.Body}
	}
	if f.Size < 0 && !object.StrongETag(f.ETag) {
		return fmt.Errorf("%w: neither a Content-Length nor a strong ETag", object.ErrBroken)
	}
	if f.Size < 0 {
		size, err := c.size(x.caller, key, f.ETag, x.call, http.MethodHead, http.MethodGet)
		if err != nil {
			return err
		}
		f.Size = size
	}
	switch {
	case whole:
		f.Length = f.Size
		setSize(f.Info, f.Size)
	case f.Offset+f.Length > f.Size:
		return fmt.Errorf("%w: bytes %d to %d of %d", object.ErrBroken, f.Offset, f.Offset+f.Length, f.Size)
	}
	return nil
}

// rest is a response body whose first bytes were already read into memory. Its Reader returns those bytes first, and
// then the rest of the body.
type rest struct {
	io.Reader
	io.Closer
}

// readUpTo reads until the body ends or it has read the given number of bytes.
func (x *exchange) readUpTo(from io.Reader, most int64) ([]byte, error) {
	x.silence.arm()
	defer x.silence.disarm()
	text, err := io.ReadAll(io.LimitReader(from, most))
	switch {
	case err == nil:
		return text, nil
	case x.caller.Err() != nil:
		return nil, x.caller.Err()
	}
	return nil, sendError(err, x.silenced(err))
}

// size finds the size of an object by trying each method in turn: a HEAD, or a GET of the first byte. It ignores
// responses whose ETag differs from etag.
func (c *Client) size(ctx context.Context, key object.Key, etag string, call Call, methods ...string) (int64, error) {
	for _, method := range methods {
		f, kind := object.Fetch{Key: key}, headKind
		if method == http.MethodGet {
			f.To, kind = 1, getKind
		}
		r := c.beginRead(ctx, kind, method, f, call)
		res, err := c.objects.send(r)
		if err != nil {
			return 0, r.unanswered(err)
		}
		drop(res)
		r.answered(nil)
		r.cancel(nil)
		contentRange := res.Header.Get("Content-Range")
		_, _, size, ranged := parseContentRange(contentRange)
		switch {
		case res.StatusCode == http.StatusRequestedRangeNotSatisfiable && contentRange == "bytes */0":
			return 0, nil // the object is empty
		case res.Header.Get("Etag") != etag:
			continue
		case res.StatusCode == http.StatusOK && res.ContentLength >= 0:
			return res.ContentLength, nil
		case res.StatusCode == http.StatusPartialContent && ranged && size >= 0:
			return size, nil
		}
	}
	return 0, fmt.Errorf("%w: S3 does not send the object's size", object.ErrBroken)
}
