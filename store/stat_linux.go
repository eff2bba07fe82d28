//go:build amd64 || arm64

package store

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// statAtOnce calls fstat on an open file of a local disk. The inode is in memory, so the call cannot block, and it
// bypasses Go's scheduler as readFromPageCache does. It returns false after an error.
func statAtOnce(fd uintptr, stat *unix.Stat_t) bool {
	_, _, failed := unix.RawSyscall(unix.SYS_FSTAT, fd, uintptr(unsafe.Pointer(stat)), 0)
	return failed == 0
}
