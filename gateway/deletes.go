package gateway

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"time"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

// waitForMemory is how long DeleteObjects waits for the memory for its body.
const waitForMemory = 10 * time.Second

// hold reserves memory for a body. The caller calls free, also after an error.
func (c *Core) hold(ctx context.Context, size int64, wait time.Duration) (free func(), err error) {
	if c.holdBody == nil {
		return func() {}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	if free, err = c.holdBody(ctx, size); err != nil {
		return func() {}, fmt.Errorf("no memory for a body of %d bytes: %w", size, object.ErrBusy)
	}
	return free, nil
}

// readDeletes reads the body of DeleteObjects, and sets the write's Changes. The caller calls free when S3 has
// answered, also after an error.
func (c *Core) readDeletes(ctx context.Context, p *policy, w *object.Write) (free func(), err error) {
	if w.Length == 0 || w.Length > s3api.MaxDeletesBytes {
		return func() {}, s3api.ErrMalformedXML
	}
	size, read := min(w.Length, s3api.MaxDeletesMemory), readOwnDeletes
	if w.Signed != nil {
		size, read = size+w.Length, readSignedDeletes
	}
	if free, err = c.hold(ctx, size, waitForMemory); err != nil {
		return free, err
	}
	list, err := read(w)
	if err != nil {
		return free, fmt.Errorf("%w: %w", object.ErrUpload, err)
	}
	for _, o := range list.Objects {
		if p.refusesName(o.Key) {
			return free, s3api.ErrInvalidURI
		}
		w.Changes = append(w.Changes, o.Key)
	}
	return free, nil
}

// readOwnDeletes replaces the body by the list in it. S3 gets another text, so the node verifies the checksums.
func readOwnDeletes(w *object.Write) (list *object.Deletes, err error) {
	sums := s3api.NewChecksums(w)
	if list, err = s3api.ReadDeletes(io.TeeReader(w.Body, sums)); err != nil {
		return nil, err
	}
	w.Body, w.Deletes = nil, list
	return list, sums.Verify()
}

// readSignedDeletes keeps a copy of the body for S3, which verifies its signature.
func readSignedDeletes(w *object.Write) (*object.Deletes, error) {
	kept := bytes.NewBuffer(make([]byte, 0, w.Length))
	list, err := s3api.ReadDeletes(io.TeeReader(w.Body, kept))
	w.Body = kept
	return list, err
}

// admitDeletes asks the guard for each name of DeleteObjects. Unlike S3, it refuses the whole request if the client
// may not delete one of them.
func (c *Core) admitDeletes(ctx context.Context, r *Request, b *route, w *object.Write, a *Answer) error {
	for _, name := range w.Changes {
		if err := c.authorizeRight(ctx, r, b, s3api.Right{Action: auth.Delete, Name: name}, a); err != nil {
			return err
		}
	}
	if a.audited != nil {
		a.audited.names = w.Changes
	}
	return nil
}
