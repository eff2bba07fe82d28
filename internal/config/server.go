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
		key("address", text(&s.Address, host, "0.0.0.0"), "127.0.0.1", "Address of the clients' listener"),
		key("port", integer(&s.Port, 8080, maxPort), "80", "Port of that listener"),
		key("domain", text(&s.Domain, domain, "").live(), "s3.example.com",
			"Turns virtual hosts on: `<name>.<domain>` selects a bucket"),
		key("allowed_hosts", texts(&s.AllowedHosts, hostName).as("", "all").live(), "[localhost, cache.internal]",
			"Names that clients may use for the node, besides IP addresses and virtual hosts. "+
				"Requests with another `Host` get 403. "+
				"This keeps web pages from reading an open bucket in a private network (DNS rebinding)"),
		key("probes", text(&s.Probes, probes, "/").live(), "/-/",
			"Directory of `/health` and `/ready`: `/-/health` and `/-/ready` in the example. "+
				"A bucket at `/` then shows its own objects of these names"),
		key("refuse_parents", boolean(&s.RefuseParents, false).live(), "true",
			"Answer a name with a segment `..` with 400: in a path, a form, a copy source, "+
				"DeleteObjects or the prefix of a list. For S3 such a segment is part of a name, "+
				"but a server behind Rookery that resolves it could send another bucket's object"),
		key("drain", duration(&s.Drain, 5*time.Second, 0, 10*time.Minute).live(), "15s",
			"How long a node that is told to end goes on serving, out of the ring and not ready, "+
				"before its port closes. Set it to the time that your balancer takes to notice. "+
				"Other nodes take over the node's objects meanwhile: "+
				"before you scale down, allow enough time for that"),
		key("body_drain", duration(&s.BodyDrain, 30*time.Second, 0, time.Hour).live(), "5m",
			"How long answers under way may take after `server.drain`, when the port is closed. "+
				"Then the node cuts them off and ends. "+
				"See [how long a stop takes](../guide/operations.md#how-long-a-stop-takes)"),
	}
}

// limitKeys bound requests and connections.
func (s *Server) limitKeys() keys {
	return keys{
		key("max_concurrent_requests", integer(&s.MaxConcurrentRequests, 0, mostConnections).live().readLater().
			as("number from 1 to one for each 32 KiB of `cache.memory`", "one for each 64 KiB of `cache.memory`: "+
				"8192 for 512 MiB"), "1000",
			"Requests under way at once. Further ones get 503 with `Retry-After`. "+
				"The node accepts as many reads of other nodes in addition. At most seven eighths of the "+
				"requests may wait for S3 or another node, so that hits are served when misses are not"),
		nested("security_limits", part(s.SecurityLimits.keys(), s.SecurityLimits.check)),
		nested("timeouts", part(s.Timeouts.keys())),
		key("min_rate", size(&s.MinRate, 2*kib, 0, gib), "16KiB",
			"Bytes a second that a client must read while an answer waits for it, "+
				"or send in an [upload](../guide/writes.md#limits-on-uploads). "+
				"It may be behind by `server.timeouts.stall`, or by what this rate needs for 512 KiB. "+
				"`0`: the client must read each 128 KiB within `stall`. "+
				"See [slow clients](../features/throttling.md#slow-clients-and-large-requests)"),
		key("max_connections", integer(&s.MaxConnections, 0, mostConnections).live().
			as("", "a quarter more than `server.max_concurrent_requests`: "+
				"10240 for 512 MiB; less if the process may open few files"), "20000",
			"Connections of clients at once. "+
				"Beyond it the connection that has been idle longest is closed for the new one. "+
				"A connection takes about 20 KiB, which is not part of `cache.memory`. "+
				"See [many connections](../features/throttling.md#many-connections)"),
		key("max_connections_per_address", integer(&s.MaxConnectionsPerAddress, 0, mostConnections).live(), "200",
			"Connections from one IPv4 address or /64 of IPv6; further ones are closed. Connections of "+
				"`server.trusted_proxies`, and the balancers' own of `server.proxy_protocol`, do not count"),
		key("request_timeout", seconds(&s.RequestTimeout, 0, time.Second, time.Hour).live(), "30",
			"How long a request may take until its answer begins, with all timeouts and retries of S3; "+
				"then the client gets 504. It does not bound the body"),
	}
}

// clientKeys say how clients connect, how their addresses are found, and what they may send.
func (s *Server) clientKeys() keys {
	return keys{
		key("client_cert_header", boolean(&s.ClientCertHeader, false).live(), "true",
			"Take the certificates of clients from the header `Client-Cert` (RFC 9440) of `trusted_proxies`. "+
				"`server.tls` may then have only the CAs, and the port speaks plain HTTP. "+
				"See [behind a proxy](../features/certificates.md#behind-a-proxy)"),
		key("client_cert_header_name",
			text(&s.ClientCertHeaderName, quoted("header name", headerProblem), "").as("", "`Client-Cert`").live(),
			"X-Amzn-Mtls-Clientcert", "The header that `client_cert_header` reads in place of `Client-Cert`"),
		nested("tls", optional(&s.TLS, (*TLS).keys, s.checkOwnCertificate, checkPair)),
		key("proxy_protocol", networks(&s.ProxyProtocol), "[10.0.0.0/8]",
			"Balancers whose connections begin with a header of the PROXY protocol, version 1 or 2. "+
				"Connections without one are closed. See [the PROXY protocol](../guide/access.md#the-proxy-protocol)"),
		key("trusted_proxies", networks(&s.TrustedProxies).live(), "[10.0.0.0/8]",
			"Proxies whose `X-Forwarded-For`, `Forwarded`, `X-Forwarded-Proto` and `X-Forwarded-Host` are trusted: "+
				"the client is the last address in them that is not one of these. "+
				"See [addresses](../guide/access.md#addresses)"),
		nested("ip_filter", part(s.IPFilter.keys()).live()),
		nested("rate_limits", part(s.RateLimits.keys()).live()),
		nested("uploads", part(s.Uploads.keys("to the node", mostUploads)).live()),
	}
}

func (l *SecurityLimits) keys() keys {
	return keys{
		key("max_header_size", size(&l.MaxHeaderBytes, 64*kib, kib, mib), "32KB",
			"Size of a request line and its header fields, as HTTP/1.1 writes them. "+
				"Beyond it the client gets 431. See "+
				"[large requests](../features/throttling.md#slow-clients-and-large-requests)"),
		key("max_uri_length", size(&l.MaxURIBytes, 8*kib, 256, 64*kib), "16KiB",
			"Length of a path and its query, as they are sent. Beyond it the client gets 414. "+
				"It is part of `max_header_size`, and no larger where only that is given"),
		key("max_body_size", size(&l.MaxBodyBytes, 10*mib, 1, math.MaxInt64), "20MB",
			"Size of a request's body. Reads have none, so a request with a body gets 400, "+
				"and one with a larger body 413. See [one request](../features/throttling.md#request-smuggling)"),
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
			"For a TLS handshake, and for a request line and its header from the first byte on. "+
				"Then the connection is closed"),
		key("idle", duration(&t.Idle, 2*time.Minute, time.Second, time.Hour), "65s",
			"How long a connection without a request stays open. Set it longer than your balancer keeps connections"),
		key("stall", duration(&t.Stall, time.Minute, time.Second, time.Hour), "30s",
			"How far a client may be behind in reading its answer. "+
				"With this and `server.min_rate` at their defaults, "+
				"slow clients are cut off only when connections, requests or memory run short, the slowest first"),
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
