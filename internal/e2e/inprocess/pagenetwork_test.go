package inprocess

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"rookery/internal/config"
	"rookery/internal/run"
)

// faultyNetwork gives one node real sockets, on which a test can stop its responses to clients, operators and other
// nodes. Gossip goes on, so the node stays a member. It implements run.Network.
type faultyNetwork struct {
	t     *testing.T
	hung  sync.RWMutex // is locked while the node hangs
	isCut atomic.Bool  // the node closes each connection instead of responding
}

// newFaultyCluster starts a cluster whose node faulty is on the returned network.
func newFaultyCluster(t *testing.T, nodes, faulty int, change change) (*testCluster, *faultyNetwork) {
	n := &faultyNetwork{t: t}
	return newCluster(t, nodes, func(cfg *config.Config, o *run.Options) {
		change(cfg, o)
		if cfg.Node.Name == nodeName(faulty) {
			o.Network = n
		}
	}), n
}

// hang holds back the node's responses until resume is called, or the test ends.
func (n *faultyNetwork) hang() (resume func()) {
	n.hung.Lock()
	resume = sync.OnceFunc(n.hung.Unlock)
	n.t.Cleanup(resume)
	return resume
}

func (n *faultyNetwork) Listen(address string) net.Listener {
	ln, err := new(net.ListenConfig).Listen(n.t.Context(), "tcp", address)
	if err != nil {
		n.t.Fatal(err)
	}
	return faultyListener{ln, n}
}

func (n *faultyNetwork) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, network, address)
}

type faultyListener struct {
	net.Listener
	network *faultyNetwork
}

func (l faultyListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return faultyConn{conn, l.network}, nil
}

type faultyConn struct {
	net.Conn
	network *faultyNetwork
}

func (c faultyConn) Write(p []byte) (int, error) {
	c.network.hung.RLock()
	isCut := c.network.isCut.Load()
	c.network.hung.RUnlock()
	if isCut {
		c.Close()
	}
	return c.Conn.Write(p)
}
