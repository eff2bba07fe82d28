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
	name := strings.TrimSuffix((&url.URL{Host: host}).Hostname(), ".")
	if _, err := netip.ParseAddr(name); err == nil {
		return true
	}
	return slices.ContainsFunc(p.hosts, func(allowed string) bool { return strings.EqualFold(allowed, name) })
}
