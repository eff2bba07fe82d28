package serve

import (
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"rookery/internal/s3api"
)

var unknownHost = &s3api.Error{
	Status: 403, Code: "AccessDenied",
	Message: "The host of this request is not in server.allowed_hosts.",
}

// answersTo reports whether a request may have this Host field. A web page can make its own name resolve
// to the node's address (DNS rebinding) and then read the responses, but its requests still carry that name.
func (p *policy) answersTo(host string) bool {
	if len(p.hosts) == 0 || host == "" {
		return true
	}
	if _, virtual := p.routes.virtual(host); virtual {
		return true
	}
	name := hostName(host)
	return slices.Contains(p.hosts, name) || isAddress(name)
}

// isLocal reports whether a name is an IP address, or one that the owner of a web page cannot register.
func isLocal(name string) bool {
	isOfContainers := name == "host.docker.internal" || name == "host.containers.internal"
	return !strings.Contains(name, ".") || strings.HasSuffix(name, ".localhost") || isOfContainers || isAddress(name)
}

// foreignHost returns the error for a client without credentials whose host is not local.
func foreignHost(host string) *s3api.Error {
	return withHint(s3api.ErrAccessDenied, " On a loopback address, requests without credentials need a local host "+
		"name. If this name is yours, add to server: allowed_hosts: [localhost, "+hostName(host)+"]")
}

// hostName returns the name in a Host field, in lower case, and without a port or a final dot.
func hostName(host string) string {
	return strings.ToLower(strings.TrimSuffix((&url.URL{Host: host}).Hostname(), "."))
}

func isAddress(name string) bool {
	_, err := netip.ParseAddr(name)
	return err == nil
}
