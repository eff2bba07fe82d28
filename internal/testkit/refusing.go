package testkit

import (
	"net/netip"
	"syscall"
	"testing"
)

// RefusingAddress returns a loopback address, as host:port, that refuses TCP connections until the test ends. A socket
// is bound to the port but does not listen, so no other server can get that port, as it could after a listener's Close.
func RefusingAddress(t testing.TB) string {
	t.Helper()
	syscall.ForkLock.RLock() // a child process must not inherit the socket
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err == nil {
		syscall.CloseOnExec(socket)
	}
	syscall.ForkLock.RUnlock()
	Must(t, err)
	t.Cleanup(func() { Must(t, syscall.Close(socket)) })
	loopback := [4]byte{127, 0, 0, 1}
	Must(t, syscall.Bind(socket, &syscall.SockaddrInet4{Addr: loopback}))
	bound, err := syscall.Getsockname(socket)
	Must(t, err)
	return netip.AddrPortFrom(netip.AddrFrom4(loopback), uint16(bound.(*syscall.SockaddrInet4).Port)).String()
}
