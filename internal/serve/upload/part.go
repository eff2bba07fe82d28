package upload

import (
	"context"
	"fmt"
	"io"
	"net/http"

	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

const (
	// maxHeldPart is the size of S3's largest part.
	maxHeldPart = 5 << 30
	// maxPartInMemory replaces it in a bucket without the disk. A request that needs more than the budget for
	// requests gets that budget to itself, so this also bounds the excess.
	maxPartInMemory = 64 << 20
)

// offerHold sets Write.Hold. The caller calls release when S3 has answered.
func (s *Sender) offerHold(ctx context.Context, x *serve.Exchange, w *object.Write) (release func()) {
	var held room
	w.Hold = func(body io.Reader) (_ io.Reader, err error) {
		if err := checkHeldSize(x.Bucket, w.Length); err != nil {
			return nil, err
		}
		r, err := s.roomFor(ctx, x, w.Length)
		if err != nil {
			return nil, err
		}
		held = r
		body, _, err = r.fill(body, func(err error) error { return fmt.Errorf("%w: %w", object.ErrUpload, err) })
		return body, err
	}
	return func() { held.release() }
}

func checkHeldSize(b *serve.Bucket, size int64) error {
	limit := int64(maxHeldPart)
	if b.NoDisk {
		limit = maxPartInMemory
	}
	if size <= limit {
		return nil
	}
	const text = "A part with a trailing checksum has at most %d MiB, unless s3.upload_trailers is set."
	return &s3api.Error{Status: http.StatusBadRequest, Code: "EntityTooLarge", Message: fmt.Sprintf(text, limit>>20)}
}
