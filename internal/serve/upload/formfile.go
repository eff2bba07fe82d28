package upload

import (
	"bufio"
	"context"
	"io"
	"os"
	"time"

	"rookery/internal/auth/sigv4"
	"rookery/internal/object"
	"rookery/internal/serve"
)

// formWait is how long a form waits for Sender.HoldBody before its file goes to the disk.
const formWait = 50 * time.Millisecond

// roomFor returns the way to read a form's file. The size of a file is only certain at its end, so small files are
// read first: into memory, or into a file without a name if memory is not plentiful. In a bucket without the disk the
// form waits for memory instead. The caller calls release when S3 has answered.
func (s *Sender) roomFor(ctx context.Context, x *serve.Exchange, f *form) (
	open func() (io.Reader, int64, error), release func(),
) {
	if f.rest > maxHeldForm {
		return f.stream, func() {}
	}
	if x.Bucket.NoDisk {
		return s.waitForRoom(ctx, x, f)
	}
	if serve.LimitsOf(x).HoldIfPlenty(f.rest) {
		if free, err := s.holdBody(ctx, f.rest, formWait); err == nil {
			return f.hold, free
		}
	}
	file, err := os.CreateTemp(s.SpoolDir, "form-")
	if err != nil {
		s.Log.Warn("creating a file for a form failed", "err", err)
		return f.stream, func() {}
	}
	_ = os.Remove(file.Name()) // it was just created
	return func() (io.Reader, int64, error) { return f.spool(file) }, func() { file.Close() }
}

// waitForRoom is roomFor for a form that may not use the disk.
func (s *Sender) waitForRoom(ctx context.Context, x *serve.Exchange, f *form) (
	open func() (io.Reader, int64, error), release func(),
) {
	release = func() {}
	err := serve.LimitsOf(x).Hold(ctx, f.rest)
	if err == nil {
		release, err = s.holdBody(ctx, f.rest, waitForMemory)
	}
	if err != nil {
		return func() (io.Reader, int64, error) { return nil, 0, err }, release
	}
	return f.hold, release
}

// openFile sets the body of a write to the form's file. The caller calls release when S3 has answered.
func (s *Sender) openFile(ctx context.Context, x *serve.Exchange, f *form, w *object.Write) (
	release func(), err error,
) {
	f.source.from = bufio.NewReaderSize(f.source.from, fileBuffer)
	open, release := s.roomFor(ctx, x, f)
	var body io.Reader
	if body, w.Length, err = open(); err == nil {
		err = f.fields.CheckSize(w.Length)
	}
	if err == nil {
		err = x.Bucket.CheckSize(w.Length)
	}
	if err != nil {
		return release, err
	}
	w.Body = serve.LimitsOf(x).ChargeBody(body, w.Length)
	if w.Length == 0 {
		w.Hash = sigv4.EmptyPayload
	}
	return release, nil
}
