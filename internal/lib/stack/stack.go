// Package stack grows the stack of a new goroutine before it begins its work.
package stack

import "runtime"

// Grow grows the caller's stack to 16 KiB, which a hit or a request to S3 needs. Go would otherwise grow the stack in
// the middle of the work, when many frames must be copied. That copying takes 2 % of the time of a cache miss for a
// small object, and about a tenth of the time of a small hit over HTTP/2.
//
//go:noinline
func Grow() {
	var frame [10 << 10]byte
	runtime.KeepAlive(&frame)
}
