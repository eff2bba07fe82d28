package store

import (
	"context"
	"errors"
	"io/fs"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"

	"rookery/internal/lib/pause"
)

// readersFor is how long evict waits for the readers of a segment before it frees the segment's space. A reader that is
// not paused reads a whole chunk in less time than this.
const readersFor = 250 * time.Millisecond

// evict deletes a segment's file and removes the segment from the table. A deleted file keeps its space while readers
// have it open. So with Options.Background, evict truncates the file if it is still open after readersFor. A reader of
// the truncated file continues with a copy of its chunk in another segment, or gets a miss. Bytes that the kernel is
// still sending stay intact, because truncation drops whole pages and does not modify them.
func (t *segments) evict(seg *segment) error {
	// Truncation needs a second file descriptor, because the segment's own descriptor may be read-only.
	var writable vfs.File
	if t.closing != nil && seg.file.Fd() != vfs.InvalidFd && seg.volume.isWritable() {
		// If opening the file fails, the file is not truncated, and its space stays in use until the readers close it.
		writable, _ = seg.volume.dir.fs.OpenReadWrite(seg.path, vfs.WriteCategoryUnspecified)
	}
	// Hold a reference, so that the file counts against the capacity until both of its descriptors are closed.
	seg.refs.Add(1)
	defer t.release(seg)
	if writable != nil {
		defer writable.Close()
	}
	if err := t.unlink(seg); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	t.removeDeleted(seg)
	isRead := func() bool { return seg.refs.Load() > 1 }
	for began := time.Now(); writable != nil && isRead() && time.Since(began) < readersFor; {
		_ = pause.For(context.Background(), readersFor/100)
	}
	if seg.isDeleted.Store(isRead()); writable != nil && isRead() {
		seg.isEmptied.Store(true)
		if truncate(writable) == nil {
			seg.untrack()
		}
	}
	return nil
}

// truncate frees all space of a file.
func truncate(file vfs.File) error {
	do := func() (struct{}, error) { return struct{}{}, unix.Ftruncate(int(file.Fd()), 0) }
	var err error
	if guarded, ok := file.(*guardedFile); ok {
		_, err = onFile(guarded, do)
	} else {
		_, err = do()
	}
	return err
}
