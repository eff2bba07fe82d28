package store

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"sync"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// guardedFS is the file system of an extra disk. Each operation that the store uses runs through the disk's guard,
// which applies a timeout and records errors.
type guardedFS struct {
	vfs.FS
	guard *guard
}

func (f guardedFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return f.file(func() (vfs.File, error) { return f.FS.Create(name, category) })
}

func (f guardedFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	return f.file(func() (vfs.File, error) { return f.FS.Open(name, opts...) })
}

func (f guardedFS) OpenReadWrite(
	name string, category vfs.DiskWriteCategory, opts ...vfs.OpenOption,
) (vfs.File, error) {
	return f.file(func() (vfs.File, error) { return f.FS.OpenReadWrite(name, category, opts...) })
}

func (f guardedFS) OpenDir(name string) (vfs.File, error) {
	return f.file(func() (vfs.File, error) { return f.FS.OpenDir(name) })
}

func (f guardedFS) file(open func() (vfs.File, error)) (vfs.File, error) {
	file, err := guarded(f.guard, open)
	if err != nil {
		return nil, err
	}
	return &guardedFile{File: file, guard: f.guard}, nil
}

// Remove deletes a file. It returns nil if the file does not exist.
func (f guardedFS) Remove(name string) error {
	return f.guard.do(func() error {
		if err := f.FS.Remove(name); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	})
}

func (f guardedFS) MkdirAll(dir string, perm os.FileMode) error {
	return f.guard.do(func() error { return f.FS.MkdirAll(dir, perm) })
}

// Lock locks a file with flock(2). It does not use Pebble's Lock, which holds a process-wide mutex while it creates the
// file: a hanging disk would then keep the index from opening. If the file is already locked, Lock fails at once.
// Waiting would not help, because the holder cannot be the node's previous process: that process released the extra
// disks before the home disk, and this process already holds the home disk's lock.
func (f guardedFS) Lock(name string) (io.Closer, error) {
	return guarded(f.guard, func() (io.Closer, error) {
		file, err := f.FS.OpenReadWrite(name, vfs.WriteCategoryUnspecified)
		if err != nil || file.Fd() == vfs.InvalidFd {
			return file, err
		}
		if err = syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); errors.Is(err, syscall.EWOULDBLOCK) {
			err = errors.New("another process uses it")
		}
		if err != nil {
			return nil, errors.Join(err, file.Close())
		}
		return file, nil
	})
}

func (f guardedFS) List(dir string) ([]string, error) {
	return guarded(f.guard, func() ([]string, error) { return f.FS.List(dir) })
}

func (f guardedFS) Stat(name string) (vfs.FileInfo, error) {
	return guarded(f.guard, func() (vfs.FileInfo, error) { return f.FS.Stat(name) })
}

// guardedFile is a file of a guardedFS.
type guardedFile struct {
	vfs.File
	guard *guard

	mu     sync.RWMutex // makes Close wait for operations that have timed out but still run
	closed bool
}

// onFile runs op through the guard of the file's disk, and keeps the file open while op runs.
func onFile[T any](f *guardedFile, op func() (T, error)) (T, error) {
	return guarded(f.guard, func() (none T, _ error) {
		f.mu.RLock()
		defer f.mu.RUnlock()
		if f.closed {
			return none, nil // skip op: the caller has timed out and has already closed the file
		}
		return op()
	})
}

// ReadAt reads from the file. If the bytes are in the page cache, it reads them directly, without the guard's timeout.
// Most hits therefore avoid the goroutine and the extra copy that a read with a timeout needs.
func (f *guardedFile) ReadAt(p []byte, off int64) (int, error) {
	if fd := f.Fd(); fd != vfs.InvalidFd && readIfCached(fd, p, off) {
		return len(p), nil
	}
	return readInPieces(f.File, p, off, func(read func() (int, error)) (int, error) { return onFile(f, read) })
}

func (f *guardedFile) Write(p []byte) (done int, _ error) {
	for done < len(p) {
		piece := pieces.Get().(*[pieceBytes]byte)
		n := copy(piece[:], p[done:])
		if _, err := onFile(f, func() (int, error) { return f.File.Write(piece[:n]) }); err != nil {
			return done, err
		}
		done += n
		pieces.Put(piece)
	}
	return done, nil
}

// Preallocate reserves space for the file. It returns nil if the file system does not support preallocation.
func (f *guardedFile) Preallocate(offset, length int64) error {
	_, err := onFile(f, func() (none struct{}, _ error) {
		if err := f.File.Preallocate(offset, length); !isUnsupported(err) {
			return none, err
		}
		return none, nil
	})
	return err
}

// Prefetch is only a hint to the kernel, so an error from the call itself does not count as a fault of the disk.
func (f *guardedFile) Prefetch(offset, length int64) error {
	_, err := onFile(f, func() (none struct{}, _ error) {
		_ = f.File.Prefetch(offset, length)
		return none, nil
	})
	return err
}

func isUnsupported(err error) bool {
	return errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.EOPNOTSUPP)
}

func (f *guardedFile) Stat() (vfs.FileInfo, error) { return onFile(f, f.File.Stat) }

func (f *guardedFile) Sync() error {
	_, err := onFile(f, func() (struct{}, error) { return struct{}{}, f.File.Sync() })
	return err
}

// Close closes the file once all operations on it have ended, including those that timed out. It always returns nil;
// the guard records any error.
func (f *guardedFile) Close() error {
	f.guard.close(func() error {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.closed = true
		return f.File.Close()
	})
	return nil
}
