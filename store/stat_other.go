//go:build !linux || !(amd64 || arm64)

package store

import "golang.org/x/sys/unix"

// statAtOnce returns false, so that the caller falls back to unix.Fstat.
func statAtOnce(uintptr, *unix.Stat_t) bool { return false }
