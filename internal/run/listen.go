package run

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"

	"rookery/internal/lib/sockets"
)

// Network has ports and connections in memory, with which a node can run on a simulated clock.
type Network interface {
	Listen(address string) net.Listener
	Dial(ctx context.Context, network, address string) (net.Conn, error)
}

// dial returns the function that opens connections on Options.Network, or nil without one.
func (e env) dial() func(ctx context.Context, network, address string) (net.Conn, error) {
	if e.options.Network == nil {
		return nil
	}
	return e.options.Network.Dial
}

// ports are the listeners for clients and for operators.
type ports struct {
	public, operators net.Listener
}

// listen opens both ports first. A port in use is the most common failure, and is reported
// before anything else has started.
func listen(ctx context.Context, e env) (p ports, err error) {
	for _, l := range []struct {
		what, address string
		into          *net.Listener
	}{
		{"clients (server.address, server.port)", e.cfg.Server.Listen(), &p.public},
		{"operators (admin.address, admin.port)", e.cfg.Admin.Listen(), &p.operators},
	} {
		ln, err := openPort(ctx, e, l.address)
		if err != nil {
			return p, fmt.Errorf("listen for %s: %w", l.what, err)
		}
		*l.into = ln
		e.life.onClose(l.what, func(context.Context) error { return ignoreClosed(ln.Close()) })
	}
	if tcp, ok := p.operators.(*net.TCPListener); ok {
		p.operators = persistentListener{tcp}
	}
	if wrap := e.options.WrapListener; wrap != nil {
		p.public, p.operators = wrap(p.public), wrap(p.operators)
	}
	return p, nil
}

func openPort(ctx context.Context, e env, address string) (net.Listener, error) {
	if e.options.Network != nil {
		return e.options.Network.Listen(address), nil
	}
	return listenConfig().Listen(ctx, "tcp", address)
}

func ignoreClosed(err error) error {
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

// persistentListener keeps its port bound after Close, until the node has closed everything
// else, above all the disk. So a free port means that another node may be started on that disk.
// After Close it accepts no connections; connections that still arrive are closed when the node
// ends.
type persistentListener struct{ *net.TCPListener }

func (l persistentListener) Close() error { return l.SetDeadline(time.Unix(1, 0)) }

// listenConfig is used for all listeners. Accepted connections inherit the socket options. With
// multipath TCP, Go's default, they would not.
func listenConfig() *net.ListenConfig {
	lc := new(net.ListenConfig)
	lc.SetMultipathTCP(false)
	lc.Control = func(_, _ string, c syscall.RawConn) (err error) {
		failed := c.Control(func(fd uintptr) { err = sockets.LimitUnsent(fd, sockets.UnsentBytes) })
		if failed != nil {
			return failed
		}
		return err
	}
	return lc
}
