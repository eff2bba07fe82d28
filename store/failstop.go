package store

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// failStopFS is the fail-stop file system that Pebble uses. Pebble treats a failed write as fatal: it calls its
// logger's Fatalf, or panics while it holds its locks. So this file system hides failures from Pebble. At the first
// failed write, the file system stops: from then on it discards everything that Pebble writes, and reports success. The
// files on the disk are then in the same state as after a power cut at that moment. Pebble can recover from that state,
// and the database can be closed normally.
//
// The file system also tracks the exact total size of Pebble's files in the field used.
type failStopFS struct {
	vfs.FS
	used    atomic.Int64
	mu      sync.Mutex
	files   map[string]*fileSize // the size of each file, by path
	stopped atomic.Bool
	// takesTurns makes flushes and compactions pause often while they write a table, so that requests get the processor
	// (see turns).
	takesTurns bool
	// onStop is called with the error of the failed write that stops the file system. It is not called once the file
	// system has stopped. The call comes before Pebble is told that the write succeeded.
	onStop func(error)
	// faults counts failed operations, including reads. The count explains why an index could not be opened: if the
	// count is 0, the index is corrupt, and otherwise the disk has failed.
	faults atomic.Int64
	memory *vfs.MemFS // contains the files that are created after the file system has stopped
}

// fileSize is the size of one file. All open handles of the file share it.
type fileSize struct{ bytes atomic.Int64 }

// newFailStopFS returns a fail-stop file system that wraps inner. The field used starts at the size of the files that
// are already in dir.
func newFailStopFS(inner vfs.FS, dir string, onStop func(error)) (*failStopFS, error) {
	f := &failStopFS{FS: inner, files: make(map[string]*fileSize), onStop: onStop, memory: vfs.NewMem()}
	names, err := inner.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return f, nil
	}
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		path := inner.PathJoin(dir, name)
		info, err := inner.Stat(path)
		if err != nil {
			return nil, err
		}
		f.sizeOf(path).grow(f, info.Size())
	}
	return f, nil
}

func (s *fileSize) grow(f *failStopFS, to int64) {
	for {
		now := s.bytes.Load()
		if to <= now {
			return
		}
		if s.bytes.CompareAndSwap(now, to) {
			f.used.Add(to - now)
			return
		}
	}
}

// sizeOf returns the size of a file, which is zero for a new file.
func (f *failStopFS) sizeOf(path string) *fileSize {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.files[path]
	if s == nil {
		s = new(fileSize)
		f.files[path] = s
	}
	return s
}

// moved updates the sizes after a file was renamed. The file may have replaced another one.
func (f *failStopFS) moved(from, to string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if old := f.files[to]; old != nil {
		f.used.Add(-old.bytes.Load())
		delete(f.files, to)
	}
	if s := f.files[from]; s != nil {
		f.files[to] = s
		delete(f.files, from)
	}
}

func (f *failStopFS) removed(path string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if s := f.files[path]; s != nil {
		f.used.Add(-s.bytes.Load())
		delete(f.files, path)
	}
}

// hide reports whether the caller must hide err from Pebble and report success. The result is true whenever the file
// system has stopped. If err is a real failure, hide itself stops the file system. fs.ErrNotExist and fs.ErrExist are
// not real failures, because they occur in normal use: Pebble removes files that may not exist.
func (f *failStopFS) hide(err error) bool {
	if err == nil || errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrExist) {
		return f.stopped.Load()
	}
	f.stop(err)
	return true
}

// stop stops the file system because of err.
func (f *failStopFS) stop(err error) {
	f.faults.Add(1)
	if !f.stopped.Load() {
		f.onStop(err)
		f.stopped.Store(true)
	}
}

// countFault adds one to the field faults if err means that a read has failed. It returns err.
func (f *failStopFS) countFault(err error) error {
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, io.EOF) &&
		!errors.Is(err, io.ErrUnexpectedEOF) {
		f.faults.Add(1)
	}
	return err
}

func (f *failStopFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if f.stopped.Load() {
		return f.createInMemory(name)
	}
	file, err := f.FS.Create(name, category)
	// Any error stops the file system. Here even fs.ErrNotExist is a failure, because it means that the directory was
	// removed.
	if err != nil {
		f.stop(err)
		return f.createInMemory(name)
	}
	f.removed(name)
	own := turns{isOn: f.takesTurns && strings.HasSuffix(name, ".sst"), began: time.Now()}
	return &failStopFile{File: file, created: name, fs: f, size: f.sizeOf(name), turns: own}, nil
}

// ReuseForWrite creates a new file instead of reusing one. A new file costs a little more to sync,
// but never contains old bytes.
func (f *failStopFS) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if err := f.Remove(from); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return f.Create(to, category)
}

// createInMemory creates a file in memory, for use after the file system has stopped. The file's contents cannot simply
// be discarded, because Pebble may read them back until the database is closed.
func (f *failStopFS) createInMemory(name string) (vfs.File, error) {
	if err := f.memory.MkdirAll(f.memory.PathDir(name), 0o755); err != nil {
		return nil, err
	}
	return f.memory.Create(name, vfs.WriteCategoryUnspecified)
}

func (f *failStopFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	if f.stopped.Load() {
		if file, err := f.memory.Open(name); err == nil {
			return file, nil
		}
	}
	file, err := f.FS.Open(name, opts...)
	if err != nil {
		return nil, f.countFault(err)
	}
	return &failStopFile{File: file, fs: f, size: new(fileSize)}, nil
}

func (f *failStopFS) OpenDir(name string) (vfs.File, error) {
	dir, err := f.FS.OpenDir(name)
	if err != nil {
		return nil, f.countFault(err)
	}
	return &failStopFile{File: dir, fs: f, size: new(fileSize)}, nil
}

func (f *failStopFS) OpenReadWrite(string, vfs.DiskWriteCategory, ...vfs.OpenOption) (vfs.File, error) {
	return nil, vfs.ErrUnsupported
}

func (f *failStopFS) Remove(name string) error {
	return f.change(func() error { return f.FS.Remove(name) }, func() { f.removed(name) })
}

func (f *failStopFS) Rename(from, to string) error {
	return f.change(func() error { return f.FS.Rename(from, to) }, func() { f.moved(from, to) })
}

func (f *failStopFS) Link(string, string) error { return vfs.ErrUnsupported }

func (f *failStopFS) RemoveAll(string) error { return vfs.ErrUnsupported }

func (f *failStopFS) MkdirAll(dir string, perm os.FileMode) error {
	perm &= ownerOnly // Pebble asks for 0755
	return f.change(func() error { return f.FS.MkdirAll(dir, perm) }, func() {})
}

// change calls do, which modifies a directory. If do succeeds, change calls account to update the file sizes. It calls
// neither function if the file system has stopped.
func (f *failStopFS) change(do func() error, account func()) error {
	if f.stopped.Load() {
		return nil
	}
	err := do()
	if err == nil {
		account()
	}
	if f.hide(err) {
		return nil
	}
	return err
}

// List lists a directory. After an error it stops the file system and reports success, in the same way as a failed
// write.
//
// The error must be hidden because Pebble lists its directory again late in pebble.Open. If pebble.Open failed at that
// point, it would close resources that one of Pebble's goroutines still uses, and that goroutine would panic (Pebble
// v2.1.7, collectTableStats).
func (f *failStopFS) List(dir string) ([]string, error) {
	names, err := f.FS.List(dir)
	if err != nil && f.hide(err) {
		return nil, nil
	}
	return names, err
}

func (f *failStopFS) Stat(name string) (vfs.FileInfo, error) {
	info, err := f.FS.Stat(name)
	return info, f.countFault(err)
}

// Lock locks a file. Once the file system has stopped, Lock does nothing, because locking would create a file. Skipping
// Pebble's lock is safe, because the store holds its own lock on the directory.
func (f *failStopFS) Lock(name string) (io.Closer, error) {
	if f.stopped.Load() {
		return io.NopCloser(nil), nil
	}
	lock, err := f.FS.Lock(name)
	return lock, f.countFault(err)
}

// GetDiskUsage is not supported, because the store enforces the capacity itself.
func (f *failStopFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{}, vfs.ErrUnsupported
}

func (f *failStopFS) Unwrap() vfs.FS { return f.FS }
