package upload

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"

	"rookery/internal/object"
	"rookery/internal/serve"
)

// spoolShare limits the files of all forms together to one part in so many of the disk's free space.
const spoolShare = 4

// room is the place for the file of a form, which the node reads to its end before S3 gets it.
type room struct {
	size    int64    // an upper bound for the file
	file    *os.File // nil for memory
	release func()   // memory is released only when the request ends
}

// roomFor returns memory if that is plentiful, or else a file without a name. If the bucket may not use the disk, or
// the disk has no room, it waits for memory. The caller calls release when S3 has answered, also after an error.
func (s *Sender) roomFor(ctx context.Context, x *serve.Exchange, size int64) (room, error) {
	if !x.Bucket.NoDisk && !x.Limits().HoldIfPlenty(size) {
		if r, ok := s.spool(size); ok {
			return r, nil
		}
	}
	return room{size: size, release: func() {}}, x.Limits().Hold(ctx, size)
}

// spool returns room in SpoolDir, unless that would exceed spoolShare.
func (s *Sender) spool(size int64) (room, bool) {
	dir := cmp.Or(s.SpoolDir, os.TempDir())
	if s.spooled.Add(size) > freeBytes(dir)/spoolShare {
		s.spooled.Add(-size)
		return room{}, false
	}
	file, err := os.CreateTemp(dir, "form-")
	if err != nil {
		s.spooled.Add(-size)
		s.Log.Warn("creating a file for a form failed", "err", err)
		return room{}, false
	}
	_ = os.Remove(file.Name()) // it was just created
	return room{size: size, file: file, release: func() {
		file.Close()
		s.spooled.Add(-size)
	}}, true
}

// freeBytes returns the free space of a folder's disk, or 0 if that is unknown.
func freeBytes(dir string) int64 {
	var disk syscall.Statfs_t
	if syscall.Statfs(dir, &disk) != nil {
		return 0
	}
	return int64(disk.Bavail * uint64(disk.Bsize))
}

// fill reads a form's file to its end, and returns the copy and its length.
func (r room) fill(body io.Reader) (io.Reader, int64, error) {
	if r.file == nil {
		held := bytes.NewBuffer(make([]byte, 0, r.size+bytes.MinRead)) // never grows
		if _, err := held.ReadFrom(body); err != nil {
			return nil, 0, formError(err)
		}
		return held, int64(held.Len()), nil
	}
	size, err := io.Copy(struct{ io.Writer }{r.file}, body) // File.ReadFrom would wrap the errors of the body too
	if _, ofDisk := errors.AsType[*fs.PathError](err); ofDisk {
		return nil, 0, fmt.Errorf("spool a form: %w: %w", object.ErrBusy, err)
	}
	if err != nil {
		return nil, 0, formError(err)
	}
	return io.NewSectionReader(r.file, 0, size), size, nil
}
