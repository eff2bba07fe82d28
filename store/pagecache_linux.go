package store

import (
	"bytes"
	"fmt"
	"os"
	"time"
	"unsafe"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"
)

const seesPageCache = true

// inPageCache reports whether all pages of [off, off+n) of a file are in the kernel's page cache.
// It uses cachestat, which is ten times as fast as mincore, but which kernels before 6.5 do not
// have.
func inPageCache(fd uintptr, off, n int64) bool {
	page := int64(os.Getpagesize())
	from := off - off%page
	pages := (off + n - from + page - 1) / page
	var stat unix.Cachestat_t
	span := unix.CachestatRange{Off: uint64(from), Len: uint64(off + n - from)}
	_, _, failed := unix.RawSyscall6(unix.SYS_CACHESTAT, // a raw system call is safe, because cachestat never blocks
		fd, uintptr(unsafe.Pointer(&span)), uintptr(unsafe.Pointer(&stat)), 0, 0, 0)
	if failed == unix.ENOSYS {
		return inCore(int(fd), from, pages)
	}
	return failed == 0 && stat.Cache >= uint64(pages)
}

// readFromPageCache reads len(p) bytes at off, and returns false unless all of them were in the page cache. The read
// never waits for the disk, so it uses a raw system call, which bypasses Go's scheduler. In a process that has been
// idle, an ordinary system call would wake the runtime's monitor thread, and the wake-up costs more than the read.
func readFromPageCache(fd uintptr, p []byte, off int64) bool {
	part := unix.Iovec{Base: unsafe.SliceData(p)}
	part.SetLen(len(p))
	n, _, failed := unix.RawSyscall6(unix.SYS_PREADV2, fd, uintptr(unsafe.Pointer(&part)), 1,
		uintptr(off), uintptr(off>>32), unix.RWF_NOWAIT)
	// Some file systems, such as tmpfs, do not support RWF_NOWAIT. On these, use an ordinary read if the pages are in
	// the page cache.
	if failed == unix.EOPNOTSUPP && len(p) > 0 && inPageCache(fd, off, int64(len(p))) {
		read, err := unix.Pread(int(fd), p, off)
		return err == nil && read == len(p)
	}
	return failed == 0 && int(n) == len(p)
}

// readIfCached reads len(p) bytes at off if all of them are in the page cache. Unlike readFromPageCache, it does not
// make the kernel start reading missing pages. Starting such a read could block if the disk hangs and its queue is
// full.
func readIfCached(fd uintptr, p []byte, off int64) bool {
	if len(p) == 0 || !inPageCache(fd, off, int64(len(p))) {
		return false
	}
	n, err := unix.Preadv2(int(fd), [][]byte{p}, off, unix.RWF_NOWAIT)
	return err == nil && n == len(p)
}

// deviceReadAhead returns how many bytes the kernel reads ahead on a file's device, or 0 if that is not known.
func deviceReadAhead(file vfs.File) int64 {
	info, err := file.Stat()
	if err != nil {
		return 0
	}
	var kib int64
	// A partition has no queue directory of its own, so also try the directory of the parent device.
	for _, queue := range []string{"queue", "../queue"} {
		path := fmt.Sprintf("/sys/dev/block/%s/%s/read_ahead_kb", info.DeviceID().String(), queue)
		if text, err := os.ReadFile(path); err == nil {
			_, _ = fmt.Sscan(string(text), &kib) // after an error, kib stays 0
		}
	}
	return kib << 10
}

// sleepThread sleeps in a system call, because time.Sleep takes at least a millisecond in an otherwise idle process.
func sleepThread(d time.Duration) {
	// Ignore the error: an interruption by a signal only shortens the sleep.
	_ = unix.Nanosleep(new(unix.NsecToTimespec(int64(d))), nil)
}

// inCore implements inPageCache with mincore, for kernels without cachestat. from must be the start of a page.
func inCore(fd int, from, pages int64) bool {
	mapped, err := unix.Mmap(fd, from, int(pages)*os.Getpagesize(), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return false
	}
	in := make([]byte, pages) // the lowest bit of each byte is set if the page is in memory
	_, _, failed := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&mapped[0])),
		uintptr(len(mapped)), uintptr(unsafe.Pointer(&in[0])))
	err = unix.Munmap(mapped)
	return failed == 0 && err == nil && bytes.IndexByte(in, 0) < 0
}
