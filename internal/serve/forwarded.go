package serve

import (
	"iter"
	"net/netip"
	"slices"
	"strings"

	"rookery/internal/s3api"
)

// maxHops is the largest number of proxies in a request's headers. With more, the client's address
// counts as unknown.
const maxHops = 32

// sender returns the address of the client, and whether its connection was secure. That is the
// connection's remote address, unless it is a trusted proxy: then it is the last hop in the
// proxies' headers that is not a trusted proxy itself. Hops further left are ignored, since the
// client can make them up.
//
// The zero Addr stands for an unknown client. It is returned where the header cannot be parsed (an
// obfuscated identifier, a broken value), and where X-Forwarded-For and Forwarded differ, since
// the client may have sent one of them. A proxy's address is not used instead, because it might
// have more permissions. remote is the client in the log.
func (p *policy) sender(r *Request) (client netip.Addr, remote string, secure bool) {
	peer := r.peer()
	if !p.trusted.Contains(peer) {
		return peer, r.Remote, r.Secure
	}
	client, secure = p.named(peer, r.Header), r.Secure
	if proto := r.Header.Values("X-Forwarded-Proto"); len(proto) > 0 {
		scheme := strings.TrimSpace(lastOf(proto))
		secure = strings.EqualFold(scheme, "https") || strings.EqualFold(scheme, "wss") // Traefik's, for an upgrade
	}
	switch {
	case client == peer:
		return client, r.Remote, secure
	case client.IsValid():
		return client, client.String(), secure
	}
	return client, "unknown, by " + r.Remote, secure
}

// isFromProxy reports whether the request's connection is that of a trusted proxy.
func (p *policy) isFromProxy(r *Request) bool {
	return p.trusted != nil && p.trusted.Contains(r.peer())
}

// readHost replaces the request's host with the one that a trusted proxy names. It is used both for
// checking signatures and for finding the bucket: otherwise a URL signed for one bucket could open
// another.
func (r *Request) readHost() {
	if !r.fromProxy {
		return
	}
	hosts := r.Header.Values("X-Forwarded-Host")
	if len(hosts) == 0 {
		return
	}
	r.Host = strings.TrimSpace(lastOf(hosts))
	if _, rest, ok := s3api.AbsoluteForm(r.Target); ok && r.Target[0] != '/' {
		r.Target = rest
	}
}

// peer is the remote address of the connection.
func (r *Request) peer() netip.Addr {
	if r.RemoteAddr.IsValid() {
		return r.RemoteAddr
	}
	return AddressOf(r.Remote)
}

// named returns the client according to the headers of trusted proxies.
func (p *policy) named(peer netip.Addr, h Header) netip.Addr {
	old, standard := h.Values("X-Forwarded-For"), h.Values("Forwarded")
	client := p.lastUntrusted(peer, forwardedFor(old))
	if len(standard) == 0 {
		return client
	}
	other := p.lastUntrusted(peer, forwarded(standard))
	if len(old) > 0 && other != client {
		return netip.Addr{}
	}
	return other
}

// lastUntrusted returns the first of hops, which run from right to left, that is not a trusted proxy.
// If all are trusted it returns the last.
func (p *policy) lastUntrusted(peer netip.Addr, hops iter.Seq[netip.Addr]) netip.Addr {
	client, n := peer, 0
	for hop := range hops {
		if n++; n > maxHops {
			return netip.Addr{}
		}
		client = hop
		if !p.trusted.Contains(hop) {
			break
		}
	}
	return client
}

// lastOf returns the last element of a list in header lines.
func lastOf(lines []string) string {
	line := lines[len(lines)-1]
	return line[strings.LastIndexByte(line, ',')+1:]
}

// forwardedFor yields the addresses in X-Forwarded-For from right to left, and the zero Addr for
// invalid ones.
func forwardedFor(lines []string) iter.Seq[netip.Addr] {
	return func(yield func(netip.Addr) bool) {
		for _, line := range slices.Backward(lines) {
			for more := true; more; {
				comma := strings.LastIndexByte(line, ',')
				if more = comma >= 0; !yield(hopOf(strings.Trim(line[comma+1:], " \t"))) {
					return
				}
				line = line[:max(comma, 0)]
			}
		}
	}
}

// hopOf parses an address with or without a port: 192.0.2.1, 192.0.2.1:80, 2001:db8::1,
// [2001:db8::1], [2001:db8::1]:80.
func hopOf(s string) netip.Addr {
	if with, err := netip.ParseAddrPort(s); err == nil {
		return plainAddress(with.Addr())
	}
	if inner, ok := strings.CutPrefix(s, "["); ok {
		if s, ok = strings.CutSuffix(inner, "]"); !ok {
			return netip.Addr{}
		}
	}
	a, _ := netip.ParseAddr(s)
	return plainAddress(a)
}

// plainAddress returns an address in the form that address lists use: IPv4-mapped IPv6 as IPv4, and
// no zone.
func plainAddress(a netip.Addr) netip.Addr { return a.Unmap().WithZone("") }

// forwarded yields the addresses in Forwarded (RFC 7239 §4) from right to left. It yields the zero
// Addr for an element without an address, and once for an invalid line: an unclosed quote in it may
// have swallowed what a proxy appended.
func forwarded(lines []string) iter.Seq[netip.Addr] {
	return func(yield func(netip.Addr) bool) {
		for _, line := range slices.Backward(lines) {
			hops, ok := forwardedLine(line)
			if !ok {
				hops = []netip.Addr{{}}
			}
			for _, hop := range slices.Backward(hops) {
				if !yield(hop) {
					return
				}
			}
		}
	}
}

// forwardedLine parses one line: elements separated by commas, each with pairs separated by
// semicolons.
func forwardedLine(line string) (hops []netip.Addr, ok bool) {
	var hop netip.Addr
	var seen bool // the element has its "for"
	for rest := line; ; {
		name, value, after, ok := forwardedPair(strings.TrimLeft(rest, " \t"))
		if !ok {
			return nil, false
		}
		if strings.EqualFold(name, "for") {
			if seen {
				return nil, false
			}
			hop, seen = hopOf(value), true
		}
		after = strings.TrimLeft(after, " \t")
		switch {
		case after == "":
			return append(hops, hop), true
		case after[0] == ',':
			hops, hop, seen = append(hops, hop), netip.Addr{}, false
		case after[0] != ';':
			return nil, false
		}
		rest = after[1:]
	}
}

// forwardedPair parses token=token or token="quoted" (RFC 9110 §5.6.2, §5.6.4).
func forwardedPair(s string) (name, value, after string, ok bool) {
	name, s = token(s)
	if name == "" || s == "" || s[0] != '=' {
		return "", "", "", false
	}
	if s = s[1:]; s == "" || s[0] != '"' {
		value, after = token(s)
		return name, value, after, value != ""
	}
	var text []byte
	for i := 1; i < len(s); i++ {
		switch {
		case s[i] == '"':
			return name, string(text), s[i+1:], true
		case s[i] == '\\' && i+1 < len(s):
			i++
		}
		text = append(text, s[i])
	}
	return "", "", "", false
}

// token splits a token off the front of s.
func token(s string) (taken, rest string) {
	for i := range len(s) {
		c := s[i]
		if (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') &&
			strings.IndexByte("!#$%&'*+-.^_`|~", c) < 0 {
			return s[:i], s[i:]
		}
	}
	return s, ""
}

// AddressOf parses the remote address of a connection; it returns the zero Addr if there is
// none.
func AddressOf(remote string) netip.Addr {
	p, _ := netip.ParseAddrPort(remote)
	return plainAddress(p.Addr())
}
