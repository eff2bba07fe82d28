package sockets

import "golang.org/x/sys/unix"

// Unread returns how many bytes a socket has received that nobody has read yet. It returns 0 after an error.
func Unread(fd uintptr) int {
	n, _ := unix.IoctlGetUint32(int(fd), unix.SIOCINQ)
	return int(n)
}
