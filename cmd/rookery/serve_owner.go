package main

import (
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"sync"
)

// userOf is sockets.UserOf.
type userOf func(local, remote netip.AddrPort) (uid int, err error)

// chooseAudience decides which users of the machine the node answers. It returns the wrapper for the node's listeners,
// or nil if all users may connect.
func (l *localNode) chooseAudience(allUsers bool, find userOf) func(net.Listener) net.Listener {
	l.audience = "every program and user of this machine, for reading only"
	hasCredentials := l.hubToken != "" || !l.bucket.isHub && !l.anonymous
	if allUsers || !hasCredentials {
		return nil
	}
	if err := checkUserOf(find); err != nil {
		l.audience += fmt.Sprintf(", because this system cannot name the user of a connection (%v)", err)
		return nil
	}
	l.audience = "your own programs and root's, for reading only (--all-users admits the other users of this machine)"
	return func(ln net.Listener) net.Listener { return &ownerListener{Listener: ln, find: find} }
}

// checkUserOf returns an error unless the kernel names the user of a connection that this process makes to itself.
func checkUserOf(find userOf) error {
	ln, _, err := listenLoopback(0)
	if err != nil {
		return err
	}
	defer ln.Close()
	conn, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		return err
	}
	defer conn.Close()
	uid, err := find(addressOf(conn.LocalAddr()), addressOf(conn.RemoteAddr()))
	if err == nil && uid != os.Geteuid() {
		return fmt.Errorf("it reports the user %d for the user %d", uid, os.Geteuid())
	}
	return err
}

func addressOf(a net.Addr) netip.AddrPort { return a.(*net.TCPAddr).AddrPort() }

// ownerListener accepts only the TCP connections of this process's user and of root. It closes all others before an
// HTTP engine gets them.
type ownerListener struct {
	net.Listener
	find   userOf
	warned sync.Once // other users must not fill the terminal
}

func (l *ownerListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		uid, err := l.find(addressOf(conn.RemoteAddr()), addressOf(conn.LocalAddr()))
		switch {
		case err != nil: // usually the client has left
			slog.Debug("finding the user of a connection failed", "err", err)
		case uid == 0 || uid == os.Geteuid():
			return conn, nil
		default:
			l.warned.Do(func() {
				slog.Warn("refused a connection of another user; --all-users admits every user", "uid", uid)
			})
		}
		_ = conn.Close() // nothing was sent
	}
}
