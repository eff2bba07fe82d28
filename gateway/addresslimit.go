package gateway

import (
	"net/netip"

	"rookery/internal/auth/limit"
)

// This file limits the connections of each client address.

// name counts a connection for its client's address, and returns false if that has too many.
func (c *Connections) name(conn *clientConn, from netip.Addr) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if conn.index == gone || !from.IsValid() || c.bounds.Proxies.Contains(from) {
		return true
	}
	from = limit.Network(from)
	if c.bounds.PerAddress > 0 && c.addresses[from] >= c.bounds.PerAddress {
		c.ofAddress.Inc()
		return false
	}
	c.addresses[from]++
	conn.from = from
	return true
}

// unname takes a connection off the count of its address. The caller holds mu.
func (c *Connections) unname(conn *clientConn) {
	if !conn.from.IsValid() {
		return
	}
	if c.addresses[conn.from]--; c.addresses[conn.from] == 0 {
		delete(c.addresses, conn.from)
	}
}
