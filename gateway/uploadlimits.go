package gateway

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

// UploadLimits bound the uploads to a node or to a bucket. 0 is no limit.
type UploadLimits struct {
	MaxBytes      int64 // of one object or part
	MaxConcurrent int   // requests with a body
}

// uploadLimit is the state of UploadLimits.
type uploadLimit struct {
	UploadLimits
	name     string // in the metrics
	underWay *atomic.Int64
}

var (
	uploadTooLarge = &s3api.Error{Status: 413, Code: "EntityTooLarge", Message: "Your proposed upload exceeds the maximum allowed size"}
	tooManyUploads = &s3api.Error{Status: 503, Code: "SlowDown", Message: "Please reduce your request rate.", RetryAfter: s3api.RetrySeconds}
	uploadTooSlow  = &s3api.Error{Status: 400, Code: "RequestTimeout", Message: "Your socket connection to the server was not read from or written to within the timeout period."}
)

// beginUpload counts an upload. The caller calls end when the request is over.
func (c *Core) beginUpload(b *route) (end func(), err error) {
	for _, l := range b.uploads {
		if n := l.underWay.Add(1); l.MaxConcurrent > 0 && n > int64(l.MaxConcurrent) && err == nil {
			c.limitHit(l.name)
			err = fmt.Errorf("%d uploads are under way: %w", l.MaxConcurrent, tooManyUploads)
		}
	}
	end = func() {
		for _, l := range b.uploads {
			l.underWay.Add(-1)
		}
	}
	if err != nil {
		end()
	}
	return end, err
}

// checkSize refuses an object or a part that is too large.
func (r *route) checkSize(bytes int64) error {
	for _, l := range r.uploads {
		if l.MaxBytes > 0 && bytes > l.MaxBytes {
			p := *uploadTooLarge
			p.Details = []object.Field{{Name: "ProposedSize", Value: strconv.FormatInt(bytes, 10)}, {Name: "MaxSizeAllowed", Value: strconv.FormatInt(l.MaxBytes, 10)}}
			return &p
		}
	}
	return nil
}

// chargedBody is a body whose bytes are charged to the client's limits before they arrive.
type chargedBody struct {
	io.Reader
	left atomic.Int64 // bytes that have not arrived; another goroutine may still read when the answer is sent
}

func (b *chargedBody) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	b.left.Add(-int64(n))
	return n, err
}

// chargeBody charges a body. settle refunds the bytes that did not arrive.
func (t *charges) chargeBody(now time.Time, body io.Reader, bytes int64) io.Reader {
	t.charge(now, bytes)
	t.upload = &chargedBody{Reader: body}
	t.upload.left.Store(bytes)
	return t.upload
}

// slowUpload returns the error for a client that has sent too little for too long; nil if that is not the reason.
func (c *Core) slowUpload(err error) error {
	if !errors.Is(err, os.ErrDeadlineExceeded) || !errors.Is(err, object.ErrUpload) && !errors.Is(err, auth.ErrBody) {
		return nil
	}
	c.limitHit("upload_rate")
	return fmt.Errorf("%w (%w)", uploadTooSlow, err)
}
