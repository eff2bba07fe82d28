package sockets

import (
	"net"
	"net/netip"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// connect returns a client's socket, and the addresses of its two ends as the server sees them.
func connect(t *testing.T, address string, family int, device string) (fd int, client, server netip.AddrPort) {
	t.Helper()
	ln, err := net.Listen("tcp", address)
	if err != nil {
		t.Skipf("the machine lacks this address: %v", err)
	}
	defer ln.Close()
	server = ln.Addr().(*net.TCPAddr).AddrPort()
	var to unix.Sockaddr = &unix.SockaddrInet6{Addr: server.Addr().As16(), Port: int(server.Port())}
	if family == unix.AF_INET {
		to = &unix.SockaddrInet4{Addr: server.Addr().As4(), Port: int(server.Port())}
	}
	if fd, err = unix.Socket(family, unix.SOCK_STREAM, 0); err != nil {
		t.Skipf("the machine lacks this family: %v", err)
	}
	if device != "" {
		if err := unix.BindToDevice(fd, device); err != nil {
			t.Skipf("binding to a device failed: %v", err)
		}
	}
	if err := unix.Connect(fd, to); err != nil {
		t.Fatal(err)
	}
	conn, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return fd, conn.RemoteAddr().(*net.TCPAddr).AddrPort(), server
}

func TestUserOfAConnection(t *testing.T) {
	for name, c := range map[string]struct {
		address string
		family  int
		device  string
	}{
		"IPv4":              {"127.0.0.1:0", unix.AF_INET, ""},
		"IPv6":              {"[::1]:0", unix.AF_INET6, ""},
		"a mapped address":  {"127.0.0.1:0", unix.AF_INET6, ""},
		"bound to a device": {"127.0.0.1:0", unix.AF_INET, "lo"},
	} {
		t.Run(name, func(t *testing.T) {
			fd, client, server := connect(t, c.address, c.family, c.device)
			want := os.Geteuid()
			if want == 0 && unix.Fchown(fd, 4711, -1) == nil {
				want = 4711
			}
			if got, err := UserOf(client, server); got != want || err != nil {
				t.Errorf("got the user %d and %v, want %d", got, err, want)
			}
			_ = unix.Close(fd)
			if got, err := UserOf(client, server); err == nil {
				t.Errorf("got the user %d for a closed socket, want an error", got)
			}
		})
	}
}

func TestAListenerIsNotTheUserOfAConnection(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	if got, err := UserOf(ln.Addr().(*net.TCPAddr).AddrPort(), netip.MustParseAddrPort("127.0.0.1:1")); err == nil {
		t.Errorf("got the user %d, want an error", got)
	}
}
