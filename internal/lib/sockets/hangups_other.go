//go:build !linux

package sockets

import (
	"errors"
	"syscall"
)

// Hangups reports sockets whose other side has stopped sending. It works only on Linux.
type Hangups struct{}

// Watch fails here.
func (*Hangups) Watch(syscall.RawConn, func()) (stop func(), err error) {
	return nil, errors.ErrUnsupported
}
