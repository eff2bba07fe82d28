package sockets

import "golang.org/x/sys/unix"

// LimitUnsent limits the bytes that a TCP socket buffers in addition to those in flight. Accepted connections inherit
// the limit of their listener.
func LimitUnsent(fd uintptr, bytes int) error {
	return unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, bytes)
}
