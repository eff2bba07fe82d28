//go:build linux && !race && !386

package sockets

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Read reads the bytes that have arrived. It uses recvfrom(2): read(2) takes longer, because it also
// works on files.
func Read(fd uintptr, p []byte) (int, error) {
	return result(syscall.RawSyscall6(syscall.SYS_RECVFROM,
		fd, uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(len(p)), 0, 0, 0))
}

// Write writes what the send buffer has room for.
func Write(fd uintptr, p []byte) (int, error) {
	return result(syscall.RawSyscall6(syscall.SYS_SENDTO,
		fd, uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(len(p)), unix.MSG_NOSIGNAL, 0, 0))
}

// WriteMore is Write for bytes that the kernel sends in one packet with the next ones.
func WriteMore(fd uintptr, p []byte) (int, error) {
	return result(syscall.RawSyscall6(syscall.SYS_SENDTO,
		fd, uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(len(p)), unix.MSG_NOSIGNAL|unix.MSG_MORE, 0, 0))
}

// WriteBoth writes two buffers in one call.
func WriteBoth(fd uintptr, first, second []byte) (int, error) {
	parts := [2]unix.Iovec{{Base: unsafe.SliceData(first)}, {Base: unsafe.SliceData(second)}}
	parts[0].SetLen(len(first))
	parts[1].SetLen(len(second))
	message := unix.Msghdr{Iov: &parts[0]}
	message.SetIovlen(len(parts))
	return result(syscall.RawSyscall(syscall.SYS_SENDMSG, fd, uintptr(unsafe.Pointer(&message)), unix.MSG_NOSIGNAL))
}

// SendFile sends part of the file from. The part must be in the page cache, since other goroutines
// might have to wait while the call reads the disk. SendFile returns 0 at the end of the file.
func SendFile(fd, from uintptr, offset int64, length int) (int, error) {
	return result(syscall.RawSyscall6(syscall.SYS_SENDFILE,
		fd, from, uintptr(unsafe.Pointer(&offset)), uintptr(length), 0, 0))
}

func result(n, _ uintptr, failed syscall.Errno) (int, error) {
	if failed != 0 {
		return 0, failed
	}
	return int(n), nil
}
