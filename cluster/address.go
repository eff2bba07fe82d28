package cluster

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// lookupFunc returns all addresses of a host.
type lookupFunc func(ctx context.Context, host string) ([]netip.Addr, error)

func lookupDNS(ctx context.Context, host string) ([]netip.Addr, error) {
	return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
}

// endpoint is a host, by name or address, and a port.
type endpoint struct {
	host string
	port uint16
}

func (e endpoint) String() string { return net.JoinHostPort(e.host, strconv.Itoa(int(e.port))) }

func parseEndpoint(s string) (endpoint, error) {
	host, portText, err := net.SplitHostPort(s)
	if err != nil {
		return endpoint{}, err
	}
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil {
		return endpoint{}, fmt.Errorf("address %s: invalid port %q", s, portText)
	}
	return endpoint{host: host, port: uint16(port)}, nil
}

// resolve returns all addresses of the endpoint. An empty host means all addresses of
// this machine.
func (e endpoint) resolve(ctx context.Context, lookup lookupFunc) ([]netip.AddrPort, error) {
	if e.host == "" {
		return []netip.AddrPort{netip.AddrPortFrom(netip.IPv4Unspecified(), e.port)}, nil
	}
	if ip, err := netip.ParseAddr(e.host); err == nil {
		return []netip.AddrPort{netip.AddrPortFrom(ip.Unmap(), e.port)}, nil
	}
	ips, err := lookup(ctx, e.host)
	if err != nil {
		return nil, err
	}
	out := make([]netip.AddrPort, len(ips))
	for i, ip := range ips {
		out[i] = netip.AddrPortFrom(ip.Unmap(), e.port)
	}
	return out, nil
}

// first is resolve for settings that need a single address.
func (e endpoint) first(ctx context.Context, lookup lookupFunc) (netip.AddrPort, error) {
	all, err := e.resolve(ctx, lookup)
	if err == nil && len(all) == 0 {
		err = fmt.Errorf("%s has no address", e.host)
	}
	if err != nil {
		return netip.AddrPort{}, err
	}
	return all[0], nil
}

// parseJoin parses Options.Join. The prefix dns+ has no effect: every name is looked up
// for all of its addresses.
func parseJoin(entries []string) ([]endpoint, error) {
	var out []endpoint
	for _, entry := range entries {
		e, err := parseEndpoint(strings.TrimPrefix(entry, "dns+"))
		if err != nil {
			return nil, fmt.Errorf("join %q: %w", entry, err)
		}
		if e.host == "" || e.port == 0 {
			return nil, fmt.Errorf("join %q: want a host and a port", entry)
		}
		out = append(out, e)
	}
	return out, nil
}

// advertised returns the address that the other nodes get: Options.Advertise, or the
// bound address, or one of this machine's addresses.
func (o *Options) advertised(ctx context.Context, at location) (netip.AddrPort, error) {
	if o.Advertise == "" {
		if at.bound.Addr().IsUnspecified() {
			return netip.AddrPortFrom(outward(at.machine), at.bound.Port()), nil
		}
		return at.bound, nil
	}
	e, err := parseEndpoint(o.Advertise)
	if err != nil { // only a host
		e = endpoint{host: strings.Trim(o.Advertise, "[]"), port: at.bound.Port()}
	}
	address, err := e.first(ctx, o.lookup)
	if err == nil && address.Addr().IsUnspecified() {
		err = fmt.Errorf("%s is not a usable address", address.Addr())
	}
	return address, err
}

// machineAddresses returns the addresses of this machine's interfaces.
func machineAddresses() ([]netip.Addr, error) {
	list, err := net.InterfaceAddrs()
	if err != nil {
		return nil, fmt.Errorf("read the addresses of this machine: %w", err)
	}
	var out []netip.Addr
	for _, a := range list {
		if n, ok := a.(*net.IPNet); ok {
			if ip, ok := netip.AddrFromSlice(n.IP); ok {
				out = append(out, ip.Unmap())
			}
		}
	}
	return out, nil
}

// outward picks the address at which other machines can most likely reach this one. It
// prefers private IPv4 addresses, then other IPv4 ones, then IPv6. Without any, it
// returns the loopback address.
func outward(ips []netip.Addr) netip.Addr {
	best, rank := netip.AddrFrom4([4]byte{127, 0, 0, 1}), 0
	for _, ip := range ips {
		r := 0
		if ip.IsGlobalUnicast() {
			r = 1
			if ip.Is4() {
				r++
			}
			if ip.IsPrivate() {
				r += 2
			}
		}
		if r > rank {
			best, rank = ip, r
		}
	}
	return best
}

// peerAddress returns the address for reads that the other nodes get.
func peerAddress(configured string, gossip netip.Addr) (string, error) {
	e, err := parseEndpoint(configured)
	if err != nil {
		return "", err
	}
	ip, err := netip.ParseAddr(e.host)
	if gossip.IsValid() && (e.host == "" || err == nil && ip.IsUnspecified()) {
		e.host = gossip.String()
	}
	return e.String(), nil
}
