//go:build !linux

package sockets

// LimitUnsent does nothing on this system, whose send buffers are small.
func LimitUnsent(uintptr, int) error { return nil }
