package sockets

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// Gaps returns how many packets a TCP socket has received out of order, which is mostly after a lost one. It is 0 if
// the kernel does not tell.
func Gaps(fd uintptr) uint32 {
	var info unix.TCPInfo // it stays zero after an error
	size := uint32(unix.SizeofTCPInfo)
	_, _, _ = unix.RawSyscall6(unix.SYS_GETSOCKOPT, fd, unix.IPPROTO_TCP, unix.TCP_INFO,
		uintptr(unsafe.Pointer(&info)), uintptr(unsafe.Pointer(&size)), 0)
	return info.Rcv_ooopack
}
