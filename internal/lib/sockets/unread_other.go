//go:build !linux

package sockets

// Unread returns 0: only Linux is asked how many bytes wait in a socket.
func Unread(uintptr) int { return 0 }
