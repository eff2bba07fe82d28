// Package sockets makes system calls on non-blocking sockets. Go's usual calls first prepare the
// scheduler for a long wait. That takes 4 % of the time of a small hit. If a call sends many
// bytes, the scheduler may also start another thread, which competes for the same processor.
//
// The caller must hold the socket's descriptor, as in a function that is passed to a syscall.RawConn.
package sockets
