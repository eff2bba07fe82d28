package inproc

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/memberlist" //nolint:depguard // tests replace the transport of gossip

	"rookery/cluster"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/simkit"
	"rookery/store"
)

// Network connects machines in a synctest bubble. It has no delays, so a hop through nodes costs no time. It is safe
// for concurrent use.
type Network struct {
	Links   *simkit.Network
	gossips sync.Map // has the *gossip of each node by its address
}

// NewNetwork returns a network without machines.
func NewNetwork() *Network { return &Network{Links: simkit.NewInstantNetwork()} }

// Host is a machine on a Network. It implements run.Network.
type Host struct {
	*simkit.Machine
	network *Network
}

// Boot starts a machine with an IP address.
func (n *Network) Boot(ip string) Host {
	m := simkit.NewMachine(ip, 1)
	m.Boot()
	return Host{m, n}
}

// Listen opens the port of an address on the host.
func (h Host) Listen(address string) net.Listener {
	_, port, _ := net.SplitHostPort(address)
	return h.network.Links.Listen(h.Machine, port)
}

// Dial connects the host to an address.
func (h Host) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	return h.network.Links.Dial(ctx, h.Machine, address, testkit.Patience)
}

// Options returns the options of a node on the host, with its disk in memory. Its gossip uses port 7946.
func (h Host) Options() run.Options {
	return run.Options{
		Network: h,
		AdjustGossip: func(o *cluster.Options) {
			if o.GossipKey != nil {
				o.Transport = h.openGossip()
			}
		},
		AdjustStore: func(o *store.Options) { o.FS = h.Disk.SlowFS(time.Tick(time.Second)) },
	}
}

// gossip implements memberlist.Transport for a Host.
type gossip struct {
	host    Host
	address netip.AddrPort
	port    net.Listener
	packets chan *memberlist.Packet
	streams chan net.Conn
	closed  chan struct{}
}

func (h Host) openGossip() *gossip {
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

// WriteTo drops the packet if the link is cut or the receiver has no room for it, as UDP does.
func (g *gossip) WriteTo(packet []byte, to string) (time.Time, error) {
	if other, ok := g.host.network.gossips.Load(to); ok && g.reaches(other.(*gossip)) {
		from := net.UDPAddrFromAddrPort(g.address)
		p := &memberlist.Packet{Buf: append([]byte(nil), packet...), From: from, Timestamp: time.Now()}
		select {
		case other.(*gossip).packets <- p:
		default:
		}
	}
	return time.Now(), nil
}

func (g *gossip) reaches(other *gossip) bool {
	return g.host.network.Links.Reaches(g.host.Name, other.host.Name)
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
