package config

import (
	"fmt"
	"net"
	"strings"
)

// checkRoutes refuses two buckets with the same prefix, first path segment or virtual host. Nested
// prefixes are allowed: the longest one wins. sections are those of c.Buckets.
func checkRoutes(sections []*section, c *Config) {
	all := claims{}
	for i, s := range sections {
		b := c.Buckets[i]
		if b.Name == "" {
			continue // it has an error already
		}
		clash := b.NameInPath && all.add("/"+b.Name, claim{s, s.where("name"), "name " + b.Name})
		if !clash { // also if it is in no path: the name identifies the bucket's objects
			clash = all.add("the name "+b.Name, claim{s, s.where("name"), "name " + b.Name})
		}
		if !clash {
			clash = all.add(b.PathPrefix, claim{s, s.where("path_prefix"), "path_prefix " + b.PathPrefix})
		}
		if c.Server.Domain != "" && !clash {
			host := strings.ToLower(b.Name) + "." + c.Server.Domain
			all.add(host, claim{s, s.where("name"), "virtual host " + host})
		}
	}
}

// claim is a bucket's claim to a path or host.
type claim struct {
	by   *section
	at   position
	what string
}

// claims are the first claims to each path and host.
type claims map[string]claim

// add reports whether another bucket has the path or host already.
func (c claims) add(selector string, one claim) (clash bool) {
	first, taken := c[selector]
	if !taken {
		c[selector] = one
		return false
	}
	if first.by == one.by {
		return false
	}
	one.by.doc.fail(one.at, "%s: %s also selects %s (%s, line %d): each must select exactly one bucket",
		one.by.path, one.what, first.by.path, first.what, first.at.line)
	return true
}

// warnHidden gives a warning for a bucket at / whose objects health and ready are hidden by the
// probes, unless the file has server.probes. sections are those of c.Buckets.
func warnHidden(server *section, sections []*section, c *Config) {
	if server.has("probes") {
		return
	}
	for i, s := range sections {
		if c.Buckets[i].PathPrefix == "/" {
			s.doc.warn(s.where("path_prefix"),
				"%s: the probes hide its objects health and ready: "+
					"move them with server.probes: /-/, or keep them with server.probes: /",
				s.key("path_prefix"))
		}
	}
}

// warnNameInPath gives a warning for a bucket at / whose objects below <name>/ are hidden by its own name, unless
// the bucket has name_in_path. sections are those of c.Buckets.
func warnNameInPath(sections []*section, c *Config) {
	for i, s := range sections {
		if b := c.Buckets[i]; b.PathPrefix == "/" && !s.has("name_in_path") {
			s.doc.warn(s.where("name"),
				"%s: /%s/x is the object x, not %s/x: say name_in_path: false for the latter, or true to keep it so",
				s.key("name"), b.Name, b.Name)
		}
	}
}

// listener is an address that the node listens on, and its key.
type listener struct {
	section *section
	key     string
	address string
}

// checkListeners refuses two listeners on one address.
func checkListeners(all []listener) {
	for i, one := range all {
		for _, other := range all[:i] {
			if !overlap(one.address, other.address) {
				continue
			}
			if !one.section.has(one.key) {
				one, other = other, one // report the key that the file has
			}
			one.section.doc.fail(one.section.where(one.key), "%s: %s is taken by %s (%s, %s)",
				one.section.key(one.key), one.address, other.section.key(other.key), other.address, other.origin())
			break
		}
	}
}

// origin names the line of the address, or the default.
func (l listener) origin() string {
	if !l.section.has(l.key) {
		return "its default"
	}
	return fmt.Sprintf("line %d", l.section.where(l.key).line)
}

// overlap reports whether listeners on a and b would conflict.
func overlap(a, b string) bool {
	hostA, portA, _ := net.SplitHostPort(a)
	hostB, portB, _ := net.SplitHostPort(b)
	return portA == portB && (hostA == hostB || isUnspecified(hostA) || isUnspecified(hostB))
}

func isUnspecified(host string) bool {
	ip := net.ParseIP(host)
	return ip != nil && ip.IsUnspecified()
}
