package store

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// lockWait is how long Open waits for another process to close the store. The wait is needed on a restart: a killed
	// process may still run for a while after the new process has started with the same directory.
	lockWait  = 30 * time.Second
	lockEvery = 100 * time.Millisecond
	// ownerOnly is the mode of the store's directories. The files in them follow the umask.
	ownerOnly fs.FileMode = 0o700
)

// errLocked means that another process still has the store open.
var errLocked = errors.New("is in use by another process")

// directory is the store's directory. It provides the paths of the files, and holds the lock that keeps other processes
// out.
type directory struct {
	fs   vfs.FS
	path string
	lock io.Closer
}

// openDirectory creates the directory opt.Dir if necessary, and locks it.
func openDirectory(opt *Options) (*directory, error) {
	d := &directory{fs: opt.FS, path: opt.Dir}
	parents := d.parents()
	for _, dir := range []string{d.path, d.segmentDir()} {
		if err := d.fs.MkdirAll(dir, ownerOnly); err != nil {
			return nil, fmt.Errorf("store: %w", err)
		}
	}
	var err error
	if d.lock, err = lockDir(opt); err != nil {
		return nil, err
	}
	// These two hold all objects and names. The directories above them may hold the files of other programs.
	for _, dir := range []string{d.segmentDir(), d.indexDir()} {
		if err := d.closeToOthers(dir); err != nil {
			opt.Log.Warn("closing a directory to other users failed", "dir", dir, "err", err)
		}
	}
	for _, dir := range parents {
		if err := d.sync(dir); err != nil {
			opt.Log.Warn("syncing a directory failed; a power failure may delete its new files",
				"dir", dir, "error", err)
		}
	}
	return d, nil
}

// closeToOthers takes all rights to an existing directory from its group and from other users. If the directory belongs
// to another user, the process may depend on these rights, as with a volume's fsGroup, so they stay.
func (d *directory) closeToOthers(path string) error {
	info, err := d.fs.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	stat, isOnDisk := info.Sys().(*syscall.Stat_t)
	if !isOnDisk || int(stat.Uid) != os.Geteuid() || info.Mode().Perm() == ownerOnly {
		return nil
	}
	chmod := func() error { return os.Chmod(path, info.Mode()&fs.ModeSetgid|ownerOnly) }
	if extra, ok := d.fs.(guardedFS); ok {
		return extra.guard.do(chmod)
	}
	return chmod()
}

// lockDir locks the store's directory. It waits while another process holds the lock.
func lockDir(opt *Options) (io.Closer, error) {
	path := opt.FS.PathJoin(opt.Dir, "LOCK")
	for waited := time.Duration(0); ; waited += lockEvery {
		lock, err := opt.FS.Lock(path)
		if err == nil {
			return lock, nil
		}
		if !errors.Is(err, syscall.EAGAIN) {
			return nil, fmt.Errorf("store: lock %s: %w", opt.Dir, err)
		}
		held := fmt.Errorf("store: %s %w", opt.Dir, errLocked)
		if waited >= lockWait {
			return nil, held
		}
		if waited == 0 {
			opt.Log.Warn("waiting for another process to close the data directory",
				"dir", opt.Dir, "at_most", lockWait.String())
		}
		select {
		case <-opt.after(lockEvery):
		case <-opt.Stop:
			return nil, held
		}
	}
}

// parents returns the directories that must be synced so that the store's directory survives a power failure. The list
// begins with the parent of the store's directory, goes upwards, and ends with the first ancestor that already exists.
func (d *directory) parents() []string {
	var all []string
	for dir := d.path; ; {
		parent := d.fs.PathDir(dir)
		all = append(all, parent)
		if _, err := d.fs.Stat(parent); err == nil || parent == dir {
			return all
		}
		dir = parent
	}
}

func (d *directory) sync(path string) error {
	dir, err := d.fs.OpenDir(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

func (d *directory) segmentDir() string { return d.fs.PathJoin(d.path, "segments") }
func (d *directory) indexDir() string   { return d.fs.PathJoin(d.path, "index") }
func (d *directory) probePath() string  { return d.fs.PathJoin(d.path, "PROBE") }
func (d *directory) lostDir() string    { return d.fs.PathJoin(d.path, "index.lost") }

// putIndexAside renames the index's directory, so that this index is never opened again.
func (d *directory) putIndexAside() error {
	if err := d.fs.Rename(d.indexDir(), d.lostDir()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("put the index aside: %w", err)
	}
	return nil
}

// removeLost deletes an index that putIndexAside has renamed. It syncs the store's directory first, so
// that a power failure cannot undo the renaming.
func (d *directory) removeLost() error {
	if _, err := d.fs.Stat(d.lostDir()); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	err := d.sync(d.path)
	if err == nil {
		err = d.fs.RemoveAll(d.lostDir())
	}
	if err != nil {
		return fmt.Errorf("remove the renamed index: %w", err)
	}
	return nil
}

// close unlocks the directory.
func (d *directory) close() error { return d.lock.Close() }
