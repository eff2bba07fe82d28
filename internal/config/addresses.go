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

// checksAddresses reports whether a rule may admit a request because of its address or its proxy.
func (c *Config) checksAddresses() bool {
	hasExpression := func(h RequestHook) bool { return h.When+h.Rewrite+h.Redirect+h.IfMissing+h.Transform != "" }
	inBucket := func(b Bucket) bool {
		return b.IPFilter.isSet() || slices.ContainsFunc(b.Hooks.Request, hasExpression) || b.OPA != nil
	}
	return c.Server.IPFilter.isSet() || c.Server.ClientCertHeader || slices.ContainsFunc(c.Buckets, inBucket)
}

// hasProxiesOf reports whether s finds the same client's address in a request as other does.
func (s *Server) hasProxiesOf(other *Server) bool {
	areSame := func(a, b []netip.Prefix) bool { return len(union(a, b)) == len(a) && len(union(b, a)) == len(b) }
	return areSame(s.TrustedProxies, other.TrustedProxies) && areSame(s.ProxyProtocol, other.ProxyProtocol)
}

// keyUse is a key in one section of the file.
type keyUse struct {
	in  *section
	key string
}

// checkProxies requires server.trusted_proxies in a file whose filters or hooks check addresses.
func checkProxies(server *section, buckets []*section, c *Config) {
	if server.isList("trusted_proxies") {
		return
	}
	use := server.doc.addressUse
	if c.Server.IPFilter.isSet() {
		use = &keyUse{server, "ip_filter"}
	} else if i := slices.IndexFunc(c.Buckets, func(b Bucket) bool { return b.IPFilter.isSet() }); i >= 0 {
		use = &keyUse{buckets[i], "ip_filter"}
	}
	if use != nil {
		server.doc.fail(use.in.keyAt(use.key), "%s: %s", use.in.key(use.key), yatagarasu.StateProxies)
	}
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
