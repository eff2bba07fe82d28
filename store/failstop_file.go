package store

import (
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// failStopFile is a file that was opened or created through a failStopFS.
type failStopFile struct {
	vfs.File
	created string // the path if this handle created the file, otherwise ""
	fs      *failStopFS
	size    *fileSize
	end     int64 // offset of the next write
	turns   turns // adds pauses to the flush or compaction that writes the file
}

func (f *failStopFile) Write(p []byte) (int, error) {
	if f.fs.stopped.Load() {
		return len(p), nil
	}
	f.turns.step()
	n, err := f.File.Write(p)
	f.end += int64(n)
	f.size.grow(f.fs, f.end)
	if f.fs.hide(err) {
		return len(p), nil
	}
	return n, err
}

func (f *failStopFile) WriteAt(p []byte, off int64) (int, error) { return 0, vfs.ErrUnsupported }

// Preallocate does nothing, so that only written bytes count against the capacity.
func (f *failStopFile) Preallocate(int64, int64) error { return nil }

func (f *failStopFile) Sync() error     { return f.sync(f.File.Sync) }
func (f *failStopFile) SyncData() error { return f.sync(f.File.SyncData) }

func (f *failStopFile) sync(do func() error) error {
	if f.fs.stopped.Load() {
		return nil
	}
	err := do()
	if f.fs.hide(err) {
		return nil
	}
	return err
}

func (f *failStopFile) SyncTo(length int64) (bool, error) {
	if f.fs.stopped.Load() {
		return false, nil
	}
	full, err := f.File.SyncTo(length)
	if f.fs.hide(err) {
		return false, nil
	}
	return full, err
}

func (f *failStopFile) Close() error {
	err := f.File.Close()
	if f.fs.hide(err) {
		return nil
	}
	return err
}

func (f *failStopFile) Read(p []byte) (int, error) {
	n, err := f.File.Read(p)
	return n, f.fs.countFault(err)
}

func (f *failStopFile) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(p, off)
	return n, f.fs.countFault(err)
}

// Stat returns the file's metadata. If the call fails on a file that this handle created, Stat hides the error and
// stops the file system, which marks the index as failed. The error must be hidden because Pebble calls Stat on each
// new write-ahead log, and would end the process after an error.
func (f *failStopFile) Stat() (vfs.FileInfo, error) {
	info, err := f.File.Stat()
	if err == nil || f.created == "" {
		return info, f.fs.countFault(err)
	}
	f.fs.stop(err)
	file, err := f.fs.createInMemory(f.created)
	if err != nil {
		return nil, err
	}
	info, err = file.Stat()
	return info, errors.Join(err, file.Close())
}
