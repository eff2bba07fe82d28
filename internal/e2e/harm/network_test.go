package harm

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"rookery/internal/testkit"
	"rookery/internal/testkit/simkit"
)

// network connects the machines of one run. It has no delays, so a hop through nodes costs no time. It is safe for
// concurrent use.
type network struct {
	links   *simkit.Network
	gossips sync.Map // has the *gossip of each node by its address
}

// host is a machine on a network. It implements run.Network.
type host struct {
	*simkit.Machine
	network *network
}

func (n *network) boot(ip string) host {
	m := simkit.NewMachine(ip, 1)
	m.Boot()
	return host{m, n}
}

func (h host) Listen(address string) net.Listener {
	_, port, _ := net.SplitHostPort(address)
	return h.network.links.Listen(h.Machine, port)
}

func (h host) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	return h.network.links.Dial(ctx, h.Machine, address, testkit.Patience)
}

// gossip implements memberlist.Transport for a host.
type gossip struct {
	host    host
	address netip.AddrPort
	port    net.Listener
	packets chan *memberlist.Packet
	streams chan net.Conn
	closed  chan struct{}
}

func (h host) openGossip() *gossip {
	g := &gossip{
		host: h, address: netip.MustParseAddrPort(h.Name + ":7946"), port: h.Listen(":7946"),
		packets: make(chan *memberlist.Packet, 64), streams: make(chan net.Conn), closed: make(chan struct{}),
	}
	h.network.gossips.Store(g.address.String(), g)
	go func() {
		for conn, err := g.port.Accept(); err == nil; conn, err = g.port.Accept() {
			select {
			case g.streams <- conn:
			case <-g.closed:
				conn.Close()
			}
		}
	}()
	return g
}

func (g *gossip) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return g.address.Addr().AsSlice(), int(g.address.Port()), nil
}

// WriteTo drops the packet if the receiver has no room for it, as UDP does.
func (g *gossip) WriteTo(packet []byte, to string) (time.Time, error) {
	if other, ok := g.host.network.gossips.Load(to); ok {
		from := net.UDPAddrFromAddrPort(g.address)
		select {
		case other.(*gossip).packets <- &memberlist.Packet{Buf: append([]byte(nil), packet...), From: from, Timestamp: time.Now()}:
		default:
		}
	}
	return time.Now(), nil
}

func (g *gossip) DialTimeout(address string, _ time.Duration) (net.Conn, error) {
	return g.host.Dial(context.Background(), "tcp", address)
}

func (g *gossip) PacketCh() <-chan *memberlist.Packet { return g.packets }
func (g *gossip) StreamCh() <-chan net.Conn           { return g.streams }

func (g *gossip) Shutdown() error {
	close(g.closed)
	return g.port.Close()
}
