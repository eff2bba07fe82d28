package cluster

import (
	"context"
	"io"
	"log"
	"net"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"
)

// former is this node as another node still lists it: at an address that it had before it
// crashed, or that another node with the same name has.
type former struct {
	address netip.AddrPort
	meta    []byte
	failed  bool // the other node has detected the failure, and accepts a new address soon
}

// formerCheck bounds each attempt to reach a former address.
const formerCheck = time.Second

// replaceFormer makes the other nodes accept this node at its new address, which they
// otherwise do only some time after they have detected that the old one has failed. It
// announces, in the name of the crashed process, that this process has left. The nodes must have
// the same disk, and nothing may answer at the old address. It returns false if nothing was announced.
//
// It does this once for each address, so two living nodes cannot take the name from each
// other again and again. Only the joiner calls it.
func (c *Cluster) replaceFormer(ctx context.Context, old *former) bool {
	disk := c.own.Load().disk
	if disk == ([16]byte{}) || old.failed || old.address == c.replaced {
		return false
	}
	c.replaced = old.address
	if c.isAnswering(old.address) {
		c.inbox.putConflict(c.opts.Name, conflict{known: c.address, other: old.address.String(), alive: true})
		return false
	}
	if said, err := decodeMeta(old.meta); err != nil || said.disk != disk {
		return false
	}
	if err := c.retire(old); err != nil {
		c.opts.Log.WarnContext(ctx,
			"cannot announce this node's new address, the others accept it when they have detected the crash",
			"old", old.address, "error", err)
		return false
	}
	c.opts.Log.InfoContext(ctx, "announced that this node has left its old address",
		"old", old.address, "new", c.address)
	return true
}

// isAnswering reports whether a node with this node's name answers at an address. Another
// node may have got the address meanwhile.
func (c *Cluster) isAnswering(address netip.AddrPort) bool {
	conn, err := c.transport.DialTimeout(address.String(), formerCheck)
	if err != nil {
		return false
	}
	_ = conn.Close() // only its opening counts
	for range 3 {    // a packet may be lost
		if _, err := c.gossip.Ping(c.opts.Name, net.UDPAddrFromAddrPort(address)); err == nil {
			return true
		}
	}
	return false
}

// retire tells all live nodes that the crashed process has left. memberlist lets only a
// member itself do that, so retire joins as the crashed process and leaves at once.
func (c *Cluster) retire(old *former) error {
	if err := c.settle(); err != nil { // so that Members has the nodes that have just answered
		return err
	}
	config := c.opts.gossip()
	config.Transport, config.Keyring = formerTransport{c.transport, old.address}, c.keys
	config.Delegate, config.Logger = formerDelegate{meta: old.meta}, log.New(io.Discard, "", 0)
	config.TCPTimeout = formerCheck
	config.ProbeInterval, config.GossipInterval, config.PushPullInterval = 0, 0, 0 // retire calls the nodes itself
	m, err := memberlist.Create(config)
	if err != nil {
		return err
	}
	var others []string
	for _, member := range c.Members() {
		if member.Name != c.opts.Name && member.State != Failed {
			others = append(others, member.GossipAddress)
		}
	}
	// The departure needs the number of the latest news about the crashed process.
	_, err = m.Join(others)
	if err == nil {
		_ = m.Leave(time.Nanosecond) // its error means that no packet was sent, as intended
		// This node has to be told first. It then numbers its news after the departure.
		_, _ = m.Join([]string{c.address}) // without it the others correct each other by gossip
		_, err = m.Join(others)
	}
	if closed := m.Shutdown(); err == nil {
		err = closed
	}
	return err
}

// formerTransport is for a member that opens connections but cannot be reached itself.
type formerTransport struct {
	memberlist.Transport
	address netip.AddrPort
}

// FinalAdvertiseAddr implements memberlist.Transport.
func (f formerTransport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return f.address.Addr().AsSlice(), int(f.address.Port()), nil
}

// WriteTo sends nothing.
func (formerTransport) WriteTo([]byte, string) (time.Time, error) { return time.Now(), nil }

// PacketCh returns a channel without packets.
func (formerTransport) PacketCh() <-chan *memberlist.Packet { return nil }

// StreamCh returns a channel without connections.
func (formerTransport) StreamCh() <-chan net.Conn { return nil }

// Shutdown leaves the node's transport open.
func (formerTransport) Shutdown() error { return nil }

// formerDelegate provides the metadata of the crashed process.
type formerDelegate struct {
	delegate
	meta []byte
}

// NodeMeta implements memberlist.Delegate.
func (f formerDelegate) NodeMeta(int) []byte { return f.meta }
