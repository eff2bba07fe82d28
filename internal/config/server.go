package config

import (
	"math"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Server is the clients' listener.
type Server struct {
	Address string
	Port    int
	Domain  string // in lower case; "" for no virtual hosts
	// AllowedHosts are the names that clients may use for the node, in lower case; none for all.
	AllowedHosts []string
	// RefuseParents answers paths with a ".." segment with 400.
	RefuseParents bool
	Probes        string // begins and ends with a slash
	Drain         time.Duration
	// BodyDrain is how long answers under way may take after Drain, when the port is closed.
	BodyDrain time.Duration
	// MaxConcurrentRequests bounds the requests of clients. The node accepts as many reads of other
	// nodes in addition.
	MaxConcurrentRequests int
	// MaxConnections bounds the connections of clients. 0 means a quarter more than
	// MaxConcurrentRequests, or fewer if the process may not open enough files.
	MaxConnections           int
	MaxConnectionsPerAddress int // 0: no bound
	RateLimits               RateLimits
	Uploads                  Uploads
	SecurityLimits           SecurityLimits
	Timeouts                 Timeouts
	MinRate                  int64         // bytes a second; 0: no rate
	RequestTimeout           time.Duration // 0: none
	TLS                      *TLS          // nil: HTTP/1.1 in clear
	TrustedProxies           []netip.Prefix
	ClientCertHeader         bool     // trusted proxies forward the certificates of clients
	ClientCertHeaderName     string   // the header in which they do; "" for Client-Cert
	IPFilter                 IPFilter // for all buckets, in addition to their own
	ProxyProtocol            []netip.Prefix
}

// SecurityLimits bound the size of a request, in bytes.
type SecurityLimits struct{ MaxHeaderBytes, MaxURIBytes, MaxBodyBytes int64 }

// Timeouts bound how long the listener waits for slow clients.
type Timeouts struct{ Header, Idle, Stall time.Duration }

// Listen returns the host:port to listen on.
func (s *Server) Listen() string { return net.JoinHostPort(s.Address, strconv.Itoa(s.Port)) }

// IsOnlyLocal reports whether the listener is on a loopback address, and nothing in the file says that clients use
// other names for it than local ones. With TLS, a browser refuses names that the certificate lacks.
func (s *Server) IsOnlyLocal() bool {
	hasNames := len(s.AllowedHosts) > 0 || s.Domain != "" || s.TLS != nil
	hasProxy := len(s.TrustedProxies) > 0 || len(s.ProxyProtocol) > 0
	return isLoopback(s.Address) && !hasNames && !hasProxy
}

func isLoopback(address string) bool {
	return address == "localhost" || net.ParseIP(address).IsLoopback()
}

const (
	maxPort = 65535
	// mostConnections is more than a machine supports.
	mostConnections = 10_000_000
)

func (s *Server) keys() keys {
	return slices.Concat(s.listenerKeys(), s.limitKeys(), s.clientKeys(), s.oldKeys())
}

// listenerKeys say where the node listens, which names it serves, and how it stops.
func (s *Server) listenerKeys() keys {
	return keys{
		key("address", text(&s.Address, host, "0.0.0.0"), "127.0.0.1", "Listening address"),
		key("port", integer(&s.Port, 8080, maxPort), "80", "Listening port"),
		key("domain", text(&s.Domain, domain, "").live(), "s3.example.com",
			"Turns virtual hosts on: `<name>.<domain>` selects a bucket"),
		key("allowed_hosts", texts(&s.AllowedHosts, hostName).as("", "all").live(), "[localhost, cache.internal]",
			"Accepted `Host` names, besides IP addresses and virtual hosts. Others get 403. Without it, a loopback "+
				"address serves anonymous clients only under [local names](../guide/access.md#host-names)"),
		key("probes", text(&s.Probes, probes, "/").live(), "/-/",
			"Directory of `/health` and `/ready`. Move them if a bucket at `/` has objects with these keys"),
		key("refuse_parents", boolean(&s.RefuseParents, false).live(), "true",
			"Respond with 400 to any key or listing prefix with a `..` segment, which an origin could resolve into "+
				"another bucket"),
		key("drain", duration(&s.Drain, 5*time.Second, 0, 10*time.Minute).live(), "15s",
			"How long a [stopping node](../guide/operations.md#how-long-a-stop-takes) keeps serving before its "+
				"port closes"),
		key("body_drain", duration(&s.BodyDrain, 30*time.Second, 0, time.Hour).live(), "5m",
			"How long responses may continue after `server.drain`"),
	}
}

// limitKeys bound requests and connections.
func (s *Server) limitKeys() keys {
	return keys{
		key("max_concurrent_requests", integer(&s.MaxConcurrentRequests, 0, mostConnections).live().readLater().
			as("number from 1 to one for each 32 KiB of `cache.memory`",
				"one for each 64 KiB of `cache.memory`: 8192 for 512 MiB"), "1000",
			"Client requests at once; further ones get 503. Other nodes may send as many again"),
		nested("security_limits", part(s.SecurityLimits.keys(), s.SecurityLimits.check)),
		nested("timeouts", part(s.Timeouts.keys())),
		key("min_rate", size(&s.MinRate, 2*kib, 0, gib), "16KiB",
			"Bytes a second that a [slow client](../features/protect.md#slow-clients-and-large-requests) must "+
				"read or upload. `0`: it must read each 128 KiB within `timeouts.stall`"),
		key("max_connections", integer(&s.MaxConnections, 0, mostConnections).live().
			as("", "a quarter more than `server.max_concurrent_requests`; "+
				"less if the process may open few files"), "20000",
			"Limit on [client connections](../features/protect.md#many-connections)"),
		key("max_connections_per_address", integer(&s.MaxConnectionsPerAddress, 0, mostConnections).live(), "200",
			"Limit for each IPv4 address or IPv6 /64, except trusted proxies and PROXY protocol balancers"),
		key("request_timeout", seconds(&s.RequestTimeout, 0, time.Second, time.Hour).live(), "30",
			"Time until the response must begin, including retries. Then the client gets 504"),
	}
}

// clientKeys say how clients connect, how their addresses are found, and what they may send.
func (s *Server) clientKeys() keys {
	return keys{
		key("client_cert_header", boolean(&s.ClientCertHeader, false).live(), "true",
			"Accept client certificates [in a header](../features/tls.md#behind-a-proxy) from "+
				"`trusted_proxies`"),
		key("client_cert_header_name",
			text(&s.ClientCertHeaderName, quoted("header name", headerProblem), "").as("", "`Client-Cert`").live(),
			"X-Amzn-Mtls-Clientcert", "The header for `client_cert_header`"),
		nested("tls", optional(&s.TLS, (*TLS).keys, s.checkOwnCertificate, checkPair)),
		key("proxy_protocol", networks(&s.ProxyProtocol), "[10.0.0.0/8]",
			"Balancers that must use [the PROXY protocol](../guide/access.md#ip-addresses)"),
		key("trusted_proxies", mayBeEmpty(&s.TrustedProxies, networks(&s.TrustedProxies)).live(), "[10.0.0.0/8]",
			"[Proxies](../guide/access.md#ip-addresses) whose `Forwarded`, `X-Forwarded-For`, `X-Forwarded-Proto` and "+
				"`X-Forwarded-Host` are trusted. Required with any `ip_filter`: `[]` for none"),
		nested("ip_filter", part(s.IPFilter.keys()).live()),
		nested("rate_limits", part(s.RateLimits.keys()).live()),
		nested("uploads", part(s.Uploads.keys("to the node", mostUploads)).live()),
	}
}

func (l *SecurityLimits) keys() keys {
	return keys{
		key("max_header_size", size(&l.MaxHeaderBytes, 64*kib, kib, mib), "32KB",
			"A larger request line with its headers gets 431"),
		key("max_uri_length", size(&l.MaxURIBytes, 8*kib, 256, 64*kib), "16KiB",
			"A longer path with its query gets 414. It counts towards `max_header_size`, which also caps the default"),
		key("max_body_size", size(&l.MaxBodyBytes, 10*mib, 1, math.MaxInt64), "20MB",
			"A read with a larger body gets 413 instead of 400"),
	}
}

// check keeps max_uri_length within max_header_size, since the URI is part of the header.
func (l *SecurityLimits) check(s *section) {
	if !s.has("max_uri_length") {
		l.MaxURIBytes = min(l.MaxURIBytes, l.MaxHeaderBytes)
	}
	if l.MaxURIBytes > l.MaxHeaderBytes {
		s.fail("max_uri_length", "a URI of %s does not fit into max_header_size, which is %s",
			formatSize(l.MaxURIBytes), formatSize(l.MaxHeaderBytes))
	}
}

func (t *Timeouts) keys() keys {
	return keys{
		key("header", duration(&t.Header, 10*time.Second, time.Second, 5*time.Minute), "5s",
			"Time for a TLS handshake, and for a request's headers"),
		key("idle", duration(&t.Idle, 2*time.Minute, time.Second, time.Hour), "65s",
			"How long an idle connection stays open. Make it longer than your balancer's timeout"),
		key("stall", duration(&t.Stall, time.Minute, time.Second, time.Hour), "30s",
			"How far a client may lag behind `server.min_rate`"),
	}
}

// A waiting request takes about 32 KiB of cache.memory. The default leaves as much again for the
// objects that it reads.
const (
	memoryPerRequest      = 64 * kib
	leastMemoryPerRequest = 32 * kib
)

// readMaxRequests reads max_concurrent_requests, whose default and bound depend on cache.memory.
func (s *Server) readMaxRequests(server *section, memory int64) {
	s.MaxConcurrentRequests = int(memory / memoryPerRequest)
	integer(&s.MaxConcurrentRequests, 0, int(memory/leastMemoryPerRequest)).read(server, "max_concurrent_requests")
}

var probes = form{"path that begins and ends with a slash", func(directory string) (string, string) {
	name, ends := strings.CutSuffix(directory, "/")
	if directory != "/" && (!ends || checkPrefix(name) != "") {
		return "", strconv.Quote(directory) + ": want a path that begins and ends with a slash, such as /-/"
	}
	return directory, ""
}}
