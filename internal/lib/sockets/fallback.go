//go:build !linux || race || 386

package sockets

import "syscall"

// The race detector only sees synchronisation through syscall.Read and syscall.Write, not through
// other system calls. Linux on 386 has no calls of their own for sockets.

// Read reads the bytes that have arrived.
func Read(fd uintptr, p []byte) (int, error) { return syscall.Read(int(fd), p) }

// Write writes what the send buffer has room for.
func Write(fd uintptr, p []byte) (int, error) { return syscall.Write(int(fd), p) }

// WriteMore is Write here.
func WriteMore(fd uintptr, p []byte) (int, error) { return syscall.Write(int(fd), p) }

// WriteBoth writes only the first buffer here.
func WriteBoth(fd uintptr, first, _ []byte) (int, error) { return syscall.Write(int(fd), first) }

// SendFile sends part of the file from. It returns 0 at the end of the file.
func SendFile(fd, from uintptr, offset int64, length int) (int, error) {
	return syscall.Sendfile(int(fd), int(from), &offset, length)
}
