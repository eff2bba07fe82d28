package node

import "runtime"

// growStack gives a new goroutine the stack of 16 KiB that a request to S3 needs. Go would otherwise grow the stack in
// the middle of the request, when it has many frames to move. That takes 2 % of the time of a small miss.
//
//go:noinline
func growStack() {
	var frame [10 << 10]byte
	runtime.KeepAlive(&frame)
}
