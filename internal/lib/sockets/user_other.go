//go:build !linux

package sockets

import (
	"errors"
	"net/netip"
)

// UserOf returns errors.ErrUnsupported: only Linux is asked who owns a socket.
func UserOf(_, _ netip.AddrPort) (uid int, err error) { return 0, errors.ErrUnsupported }
