package peer

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// alpn selects the read protocol on the peer port.
const alpn = "rookery-peer/1"

// minGossipKeyBytes is the shortest key that gossip accepts (AES-128).
const minGossipKeyBytes = 16

var (
	errWrongName = errors.New("the certificate names another node")
	errALPN      = errors.New("the other side does not support the requested protocol")
)

// nodeName matches names that a certificate can contain as DNS names.
var nodeName = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9._-]{0,251}[A-Za-z0-9])?$`)

// Identity is a node's certificate and the CAs that it trusts. Adopt replaces both. An
// Identity is safe for concurrent use.
type Identity struct {
	node                string
	read, council, http string // the ALPN name of each protocol, ending in the cluster's label
	now                 func() time.Time

	credentials atomic.Pointer[credentials]
	mu          sync.Mutex    // serializes calls of Adopt
	newer       chan struct{} // closed when credentials is replaced
}

// credentials is an immutable snapshot of an Identity's certificate and trusted CAs.
type credentials struct {
	cert     tls.Certificate
	roots    *x509.CertPool
	sessions tls.ClientSessionCache
	server   *tls.Config
	refuse   func(chain []*x509.Certificate) error
}

// DeriveIdentity creates a node's identity from the cluster's gossip keys. From each gossip key it derives the Ed25519
// key of a CA with HKDF-SHA256 (RFC 5869), so every node gets the same CAs. The CA of the first key signs a certificate
// for node, with a new private key. The CAs of all keys are trusted. label names the cluster; nodes with different
// labels refuse each other. now is the clock with which TLS checks certificates and tickets.
//
// The certificates do not expire (RFC 5280 §4.1.2.5). Expiry would make the cluster stop on a fixed date. It would also
// add no security, because anyone with the gossip key can sign new certificates. To exclude a node, change the gossip
// key.
func DeriveIdentity(gossipKeys [][]byte, label, node string, now func() time.Time) (*Identity, error) {
	if len(gossipKeys) == 0 {
		return nil, errors.New("peer identity: no gossip key")
	}
	roots := x509.NewCertPool()
	var own tls.Certificate
	for i, key := range gossipKeys {
		if len(key) < minGossipKeyBytes {
			return nil, fmt.Errorf("peer identity: gossip key of %d bytes, want at least %d",
				len(key), minGossipKeyBytes)
		}
		ca, caKey, err := deriveCA(key)
		if err != nil {
			return nil, fmt.Errorf("peer identity: derive the cluster's CA: %w", err)
		}
		roots.AddCert(ca)
		if i > 0 {
			continue
		}
		if own, err = signNode(ca, caKey, node); err != nil {
			return nil, fmt.Errorf("peer identity: sign the certificate of %s: %w", node, err)
		}
	}
	return NewIdentity(own, roots, label, node, now)
}

// NewIdentity creates an identity from an operator's own PKI. The certificate must have its Leaf set, and be valid now.
// One of the roots must have signed it for both server and client use, and one of its DNS names must equal node
// exactly.
//
// Nodes of clusters with different labels refuse each other even if the same CA has signed both, because the label is
// part of their protocols' ALPN names.
func NewIdentity(
	cert tls.Certificate, roots *x509.CertPool, label, node string, now func() time.Time,
) (*Identity, error) {
	if err := checkNodeName(node); err != nil {
		return nil, err
	}
	if !names(cert.Leaf, node) {
		return nil, fmt.Errorf("peer identity: %w: DNS names %q, want %q", errWrongName, cert.Leaf.DNSNames, node)
	}
	id := &Identity{node: node, read: alpn, council: councilALPN, http: httpALPN, now: now, newer: make(chan struct{})}
	if label != "" {
		id.read, id.council, id.http = alpn+"/"+label, councilALPN+"/"+label, httpALPN+"/"+label
	}
	for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		chain, err := chainOf(&cert)
		if err == nil {
			err = verify(chain, roots, now(), usage)
		}
		if err != nil {
			return nil, fmt.Errorf("peer identity: %w", err)
		}
	}
	own := &credentials{cert: cert, roots: roots, sessions: tls.NewLRUClientSessionCache(0)}
	own.refuse = func([]*x509.Certificate) error { return nil }
	own.server = id.serverTLS(own)
	id.credentials.Store(own)
	return id, nil
}

// Refuse installs an additional check for the certificate chains of other nodes. The check runs after a chain has been
// verified against the trusted CAs. Refuse must be called before the identity is used or adopted.
func (id *Identity) Refuse(check func(chain []*x509.Certificate) error) { id.latest().refuse = check }

// Adopt replaces this identity's certificate and trusted CAs with the ones in the argument other, which must be an
// identity of the same node. New connections use only the new credentials. Open connections continue if the remote
// node's certificate is valid under the new CAs.
func (id *Identity) Adopt(other *Identity) {
	next := other.latest()
	id.mu.Lock()
	defer id.mu.Unlock()
	id.credentials.Store(next)
	close(id.newer)
	id.newer = make(chan struct{})
}

func (id *Identity) latest() *credentials { return id.credentials.Load() }

// watch returns the credentials, and a channel that is closed when they are replaced.
func (id *Identity) watch() (*credentials, <-chan struct{}) {
	id.mu.Lock()
	defer id.mu.Unlock()
	return id.credentials.Load(), id.newer
}

// trusts reports whether the credentials p accept the certificate of the remote side of an open connection.
func (id *Identity) trusts(p *credentials, state tls.ConnectionState, as x509.ExtKeyUsage) bool {
	return verify(state.PeerCertificates, p.roots, id.now(), as) == nil && p.refuse(state.PeerCertificates) == nil
}

// serverTLS returns the TLS configuration for a listener. The configuration requires TLS 1.3 and a client certificate
// from the cluster's CA. It accepts three protocols: reads, the council and HTTP.
func (id *Identity) serverTLS(p *credentials) *tls.Config {
	c := id.base(p, id.read, id.council, id.http)
	c.ClientAuth = tls.RequireAndVerifyClientCert
	c.ClientCAs = p.roots
	hasProtocol := checkALPN(id.read, id.council, id.http)
	c.VerifyConnection = func(state tls.ConnectionState) error {
		return cmp.Or(hasProtocol(state), p.refuse(state.PeerCertificates))
	}
	return c
}

// ClientTLS returns the TLS configuration for a connection to node. The configuration requires TLS 1.3 and a server
// certificate that comes from the cluster's CA and names exactly that node.
func (id *Identity) ClientTLS(node string) *tls.Config { return id.readTLS(id.latest(), node) }

func (id *Identity) readTLS(p *credentials, node string) *tls.Config {
	c := id.client(p, node, id.read)
	c.ClientSessionCache = p.sessions
	return c
}

// client returns the TLS configuration for a connection to node with the given ALPN protocol. The configuration has no
// TLS session cache, because only the read protocol opens enough connections to need a cache.
func (id *Identity) client(p *credentials, node, protocol string) *tls.Config {
	c := id.base(p, protocol)
	c.RootCAs = p.roots
	c.ServerName = node
	c.VerifyConnection = func(state tls.ConnectionState) error {
		// Require the exact name. The check in crypto/tls would also accept a wildcard certificate, which could stand
		// for any node.
		if !names(state.PeerCertificates[0], node) {
			return errWrongName
		}
		return cmp.Or(checkALPN(protocol)(state), p.refuse(state.PeerCertificates))
	}
	return c
}

func (id *Identity) base(p *credentials, protocols ...string) *tls.Config {
	return &tls.Config{
		MinVersion:   tls.VersionTLS13,
		Certificates: []tls.Certificate{p.cert},
		NextProtos:   protocols,
		Time:         id.now,
		// By default, TLS starts a connection with small records. That helps browsers, but between nodes it only costs
		// system calls.
		DynamicRecordSizingDisabled: true,
	}
}

// checkALPN returns a check that rejects a connection unless it has negotiated one of the given protocols. The check is
// needed because a TLS handshake also succeeds if one side names no protocol at all.
func checkALPN(protocols ...string) func(tls.ConnectionState) error {
	return func(state tls.ConnectionState) error {
		if !slices.Contains(protocols, state.NegotiatedProtocol) {
			return errALPN
		}
		return nil
	}
}

// names reports whether a certificate contains exactly the node's name.
func names(cert *x509.Certificate, node string) bool { return slices.Contains(cert.DNSNames, node) }

func checkNodeName(node string) error {
	if !nodeName.MatchString(node) || net.ParseIP(node) != nil {
		return fmt.Errorf("peer identity: node name %q is not a host name", node)
	}
	return nil
}

// chainOf returns the chain that is sent with a certificate.
func chainOf(cert *tls.Certificate) ([]*x509.Certificate, error) {
	chain := []*x509.Certificate{cert.Leaf}
	for _, der := range cert.Certificate[1:] {
		c, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, err
		}
		chain = append(chain, c)
	}
	return chain, nil
}

// verify checks a certificate chain in the same way as a TLS handshake. chain[0] is the leaf certificate.
func verify(chain []*x509.Certificate, roots *x509.CertPool, now time.Time, usage x509.ExtKeyUsage) error {
	intermediates := x509.NewCertPool()
	for _, c := range chain[1:] {
		intermediates.AddCert(c)
	}
	_, err := chain[0].Verify(x509.VerifyOptions{
		Roots: roots, Intermediates: intermediates, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{usage},
	})
	return err
}
