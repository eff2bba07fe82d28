package config

import (
	"net/netip"
	"slices"
	"strconv"

	"rookery/internal/config/yatagarasu"
)

// IPFilter bounds the addresses of clients. Blocked addresses are refused. If Allow is not empty,
// all addresses outside of it are refused too.
type IPFilter struct{ Allow, Block []netip.Prefix }

func (f *IPFilter) keys() keys {
	return keys{
		key("allowlist", networks(&f.Allow), `[192.0.2.0/24, "2001:db8::/32"]`,
			"Other addresses are refused, except for `/health` and `/ready`"),
		key("blocklist", networks(&f.Block), "[192.0.2.66]",
			"Refused addresses. Overrides `allowlist`"),
	}
}

func (f *IPFilter) isSet() bool { return len(f.Allow)+len(f.Block) > 0 }

// checkProxies requires server.trusted_proxies in a file that filters addresses. The error is at the first filter.
func checkProxies(server *section, buckets []*section, c *Config) {
	if server.isList("trusted_proxies") {
		return
	}
	s := server
	if !c.Server.IPFilter.isSet() {
		i := slices.IndexFunc(c.Buckets, func(b Bucket) bool { return b.IPFilter.isSet() })
		if i < 0 {
			return
		}
		s = buckets[i]
	}
	s.doc.fail(s.keyAt("ip_filter"), "%s: %s", s.key("ip_filter"), yatagarasu.StateProxies)
}

// parseNetwork reads a network or an address. It returns IPv4 addresses in IPv6 form as IPv4.
func parseNetwork(text string) (p netip.Prefix, problem string) {
	if a, err := netip.ParseAddr(text); err == nil && a.Zone() == "" {
		a = a.Unmap()
		return netip.PrefixFrom(a, a.BitLen()), ""
	}
	p, err := netip.ParsePrefix(text)
	switch {
	case err != nil:
		return p, strconv.Quote(text) + " is not a network such as 10.0.0.0/8, nor an address"
	case p.Addr().Is4In6() && p.Bits() >= 96:
		p = netip.PrefixFrom(p.Addr().Unmap(), p.Bits()-96)
	}
	if p != p.Masked() {
		return p, strconv.Quote(text) + " has bits set behind its length: write " + p.Masked().String()
	}
	return p, ""
}
