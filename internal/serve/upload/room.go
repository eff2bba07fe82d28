package upload

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"rookery/internal/object"
	"rookery/internal/serve"
)

var errNoSpool = fmt.Errorf("spool a body: %w", object.ErrBusy)

// room is the place for a body that the node reads to its end before S3 gets it.
type room struct {
	size int64    // an upper bound for the body
	file *os.File // nil for memory
}

// roomFor returns memory, or a file without a name if memory is not plentiful. In a bucket without the disk it waits
// for memory instead. Unless there is an error, the caller calls release when S3 has answered.
func (s *Sender) roomFor(ctx context.Context, x *serve.Exchange, size int64) (room, error) {
	if x.Bucket.NoDisk {
		return room{size: size}, x.Limits().Hold(ctx, size)
	}
	if x.Limits().HoldIfPlenty(size) {
		return room{size: size}, nil
	}
	file, err := os.CreateTemp(s.SpoolDir, "body-")
	if err != nil {
		return room{}, fmt.Errorf("%w: %w", errNoSpool, err)
	}
	_ = os.Remove(file.Name()) // it was just created
	return room{size: size, file: file}, nil
}

// release closes the file, if there is one. Memory is released when the request ends.
func (r room) release() {
	if r.file != nil {
		r.file.Close()
	}
}

// fill reads a body to its end, and returns the copy and its length. It passes the body's own errors through blame.
func (r room) fill(body io.Reader, blame func(error) error) (io.Reader, int64, error) {
	if r.file == nil {
		held := bytes.NewBuffer(make([]byte, 0, r.size+bytes.MinRead)) // never grows
		if _, err := held.ReadFrom(body); err != nil {
			return nil, 0, blame(err)
		}
		return held, int64(held.Len()), nil
	}
	size, err := io.Copy(struct{ io.Writer }{r.file}, body) // File.ReadFrom would wrap the errors of the body too
	if _, ofDisk := errors.AsType[*fs.PathError](err); ofDisk {
		return nil, 0, fmt.Errorf("%w: %w", errNoSpool, err)
	}
	if err != nil {
		return nil, 0, blame(err)
	}
	return io.NewSectionReader(r.file, 0, size), size, nil
}
