package upload

import (
	"bufio"
	"context"
	"io"

	"rookery/internal/auth/sigv4"
	"rookery/internal/object"
	"rookery/internal/serve"
)

// readFile returns a form's file and its size. The size is only certain at the file's end, so small files are read
// first. The caller calls release when S3 has answered, also after an error.
func (s *Sender) readFile(ctx context.Context, x *serve.Exchange, f *form) (
	file io.Reader, size int64, release func(), err error,
) {
	if f.rest > maxHeldForm {
		file, size, err = f.stream()
		return file, size, func() {}, err
	}
	r, err := s.roomFor(ctx, x, f.rest)
	if err == nil {
		file, size, err = r.fill(f.file)
	}
	return file, size, r.release, err
}

// openFile sets the body of a write to the form's file. The caller calls release when S3 has answered.
func (s *Sender) openFile(ctx context.Context, x *serve.Exchange, f *form, w *object.Write) (
	release func(), err error,
) {
	f.source.from = bufio.NewReaderSize(f.source.from, fileBuffer)
	var body io.Reader
	if body, w.Length, release, err = s.readFile(ctx, x, f); err == nil {
		err = f.fields.CheckSize(w.Length)
	}
	if err == nil {
		err = x.Bucket.CheckSize(w.Length)
	}
	if err != nil {
		return release, err
	}
	w.Body = x.Limits().ChargeBody(body, w.Length)
	if w.Length == 0 {
		w.Hash = sigv4.EmptyPayload
	}
	return release, nil
}
