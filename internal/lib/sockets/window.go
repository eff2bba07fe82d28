package sockets

import "syscall"

// windowEvery is how many bytes are read between two limits.
const windowEvery = 256 << 10

// Window limits how many bytes of one body the other side of a TCP connection may send ahead of its reader. Linux lets
// a receive buffer grow to several MiB, which are lost if the reader leaves. It works only on Linux.
//
// TCP never takes back a window that it has offered, and drops what exceeds the buffer. So the limit only rises, until
// the body nears its end. Then it falls with the bytes that are left, or the next body on the connection would begin
// without one. The zero Window does nothing.
type Window struct {
	Socket syscall.RawConn
	// Least is the window at the end of a body, in bytes.
	Least int64

	most      int64 // the highest limit so far
	buffer    int64 // the last size of the socket's buffer
	unlimited int64 // bytes that may be read before the next limit is set
}

// Limit allows so many bytes ahead of the reader, but at least Least and as many as before. left is how much of the
// body will still be read.
func (w *Window) Limit(ahead, left int64) {
	w.unlimited, w.most = windowEvery, max(w.most, ahead, w.Least)
	if buffer := min(w.most, left+w.Least, 1<<30); w.Socket != nil && (buffer != w.buffer || !canResize()) {
		w.buffer = buffer
		limitBuffer(w.Socket, int(buffer))
	}
}

// Received counts bytes that were read, and reports whether Limit must be called again.
func (w *Window) Received(n int) bool {
	w.unlimited -= int64(n)
	return w.Socket != nil && w.unlimited <= 0
}
