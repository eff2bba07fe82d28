package gateway

import (
	"net/netip"
	"slices"

	"rookery/internal/auth/limit"
)

// This file limits the connections of each client address.

// name counts a connection for its client's address, and returns false if the address has too many. If an address at
// its limit has a connection that is about to close, name returns that one as replaced, and the caller closes it.
func (c *Connections) name(conn *clientConn, from netip.Addr) (replaced *clientConn, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if conn.index == gone || !from.IsValid() || c.bounds.Proxies.Contains(from) {
		return nil, true
	}
	from = limit.Network(from)
	if c.bounds.PerAddress > 0 && c.addresses[from] >= c.bounds.PerAddress {
		if len(c.closing[from]) == 0 {
			c.ofAddress.Inc()
			return nil, false
		}
		replaced = c.closing[from][0]
		c.remove(replaced)
	}
	c.addresses[from]++
	conn.from = from
	return replaced, true
}

// giveWay lets a new connection of the same address replace conn, which has sent its last response. net/http keeps such
// a connection for half a second, even after its client has left.
func (c *Connections) giveWay(conn *clientConn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if conn.index != gone && conn.from.IsValid() && c.bounds.PerAddress > 0 {
		c.closing[conn.from] = append(c.closing[conn.from], conn)
	}
}

// unname takes a connection off the count of its address. The caller holds mu.
func (c *Connections) unname(conn *clientConn) {
	if !conn.from.IsValid() {
		return
	}
	if i := slices.Index(c.closing[conn.from], conn); i >= 0 {
		c.closing[conn.from] = slices.Delete(c.closing[conn.from], i, i+1)
	}
	if c.addresses[conn.from]--; c.addresses[conn.from] == 0 {
		delete(c.addresses, conn.from)
		delete(c.closing, conn.from)
	}
}
