package serve

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"sync/atomic"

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
	atS3     int // Route.S3Uploads; 0 for the node
}

// counts reports whether a request that waits is one of the limit's uploads.
func (u uploadLimit) counts(r *SlowReader) bool {
	isSame := func(other uploadLimit) bool { return other.underWay == u.underWay }
	return r.isSender && r.limits.isUpload && slices.ContainsFunc(r.limits.bucket().uploads, isSame)
}

var (
	uploadTooLarge = &s3api.Error{
		Status: 413, Code: "EntityTooLarge",
		Message: "Your proposed upload exceeds the maximum allowed size",
	}
	// errNoRoom is not object.ErrBusy, at which the node would end a read from S3.
	errNoRoom = &s3api.Error{
		Status: 503, Code: "SlowDown", RetryAfter: s3api.RetrySeconds,
		Message: "Please reduce your request rate.",
	}
)

// BeginUpload counts an upload. At a limit it takes the place of one that has stalled. The caller calls end when the
// request is over.
func (l *Limits) BeginUpload() (end func(), err error) {
	b := l.bucket()
	for _, u := range b.uploads {
		switch n := u.underWay.Add(1); {
		case err != nil:
		case u.MaxConcurrent > 0 && n > int64(u.MaxConcurrent) && !l.core.slow.makeRoom(u.counts):
			l.CountLimitHit(u.name)
			err = fmt.Errorf("%d uploads are under way: %w", u.MaxConcurrent, errNoRoom)
		case u.atS3 > 0 && n > int64(u.atS3): // it would wait for a connection to S3
			l.core.slow.makeRoom(u.counts)
		}
	}
	end = func() {
		for _, u := range b.uploads {
			u.underWay.Add(-1)
		}
	}
	if err != nil {
		end()
		return end, err
	}
	l.isUpload = true
	if l.body != nil {
		l.body.hold = nil // the handler passes the rest on, or holds memory for it
	}
	return end, nil
}

// CheckSize refuses an object or a part that is too large.
func (b *Bucket) CheckSize(bytes int64) error {
	for _, l := range b.uploads {
		if l.MaxBytes > 0 && bytes > l.MaxBytes {
			p := *uploadTooLarge
			p.Details = []object.Field{
				{Name: "ProposedSize", Value: strconv.FormatInt(bytes, 10)},
				{Name: "MaxSizeAllowed", Value: strconv.FormatInt(l.MaxBytes, 10)},
			}
			return &p
		}
	}
	return nil
}

// chargedBody is a body whose bytes are charged to the client's limits before they arrive.
type chargedBody struct {
	io.Reader
	left atomic.Int64 // bytes that have not arrived; another goroutine may still read when the response is sent
}

func (b *chargedBody) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	b.left.Add(-int64(n))
	return n, err
}

// ChargeBody charges the body of a request to the client's limits, and returns the reader to use for it. Bytes that
// do not arrive are refunded.
func (l *Limits) ChargeBody(body io.Reader, bytes int64) io.Reader {
	l.charge(l.event.Started, bytes)
	l.upload = &chargedBody{Reader: body}
	l.upload.left.Store(bytes)
	return l.upload
}
