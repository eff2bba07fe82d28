package store

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Disk configures an extra disk, which holds segments but no index. The store stops using the disk if it is unusable at
// the start, or once it has failed or hung for a minute. The store then continues with the other disks. After the next
// start the store deletes the disk's segments, and uses the disk again.
type Disk struct {
	// Dir is the directory in which the store creates its subdirectory.
	Dir string
	// Capacity limits the bytes of the segments, including deleted ones that readers still have open.
	Capacity int64

	// after replaces time.After for this disk in tests.
	after func(time.Duration) <-chan time.Time
}

// DiskStats is a snapshot of one disk. Sizes are in bytes.
type DiskStats struct {
	Dir            string
	Capacity, Used int64
	// Fault is the reason why the disk gets no new segments, or nil.
	Fault   error
	GivenUp bool
}

// Disks returns the state of each disk: first the home disk (Options.Dir), and then Options.Disks in order.
func (s *Store) Disks() []DiskStats {
	var all []DiskStats
	for _, v := range s.space.volumes {
		st := DiskStats{Dir: v.path, Capacity: v.capacity, Used: v.held.Load()}
		if v.isExtra() {
			// Read the state before the fault, so that a disk that is reported as GivenUp always has a Fault.
			st.GivenUp = v.guard.is(givenUp)
			_, st.Fault = v.guard.lastFault()
		} else {
			st.Used += s.db.bytes()
		}
		if st.Fault == nil && s.space.avoids(v) {
			st.Fault = errLimps
		}
		all = append(all, st)
	}
	return all
}

// CheckDisks checks the disks in opt.Disks without writing to them, and returns one result for each disk: an error, or
// nil. It refuses a disk whose file system is smaller than the sum of the capacities configured on that file system.
// This check protects the root disk: if a disk is not mounted, its directory lies on the root disk, which the store
// could fill. CheckDisks also refuses a disk that has the same directory as an earlier disk in the list.
func CheckDisks(opt Options) []error {
	if len(opt.Disks) == 0 {
		return nil
	}
	opt.completeHooks()
	promised := make(map[uint64]int64) // sum of the capacities, by device
	if home, err := fileSystemOf(opt.FS, opt.Dir); err == nil {
		promised[home.device] = opt.Capacity
	}
	found, errs := make([]fileSystem, len(opt.Disks)), make([]error, len(opt.Disks))
	for i, d := range opt.Disks {
		g := newGuard(&opt, d)
		found[i], errs[i] = guarded(g, func() (fileSystem, error) { return fileSystemOf(opt.FS, d.Dir) })
		if errs[i] == nil {
			promised[found[i].device] += d.Capacity
		}
	}
	for i, f := range found {
		if f.bytes > 0 && f.bytes < promised[f.device] {
			errs[i] = fmt.Errorf("its file system has %d MiB, but the caches on it may take %d MiB",
				f.bytes>>20, promised[f.device]>>20)
		}
		if f.inode != 0 && slices.Contains(found[:i], f) {
			errs[i] = errors.New("it is the same directory as another disk")
		}
	}
	return errs
}

// fileSystem describes a mounted file system. All fields are zero if the store's vfs.FS does not use the operating
// system's files.
type fileSystem struct {
	device uint64
	bytes  int64
	inode  uint64 // the directory's inode; 0 if the directory does not exist yet
}

// fileSystemOf returns the file system that contains dir. If dir does not exist, fileSystemOf uses the nearest existing
// ancestor of dir.
func fileSystemOf(files vfs.FS, dir string) (fileSystem, error) {
	info, err := files.Stat(dir)
	if parent := files.PathDir(dir); errors.Is(err, fs.ErrNotExist) && parent != dir {
		f, err := fileSystemOf(files, parent)
		f.inode = 0
		return f, err
	}
	if err != nil {
		return fileSystem{}, err
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return fileSystem{}, nil
	}
	usage, err := files.GetDiskUsage(dir)
	return fileSystem{uint64(stat.Dev), int64(usage.TotalBytes), stat.Ino}, err //nolint:unconvert // not on macOS
}
