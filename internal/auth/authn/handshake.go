package authn

import (
	"crypto/tls"
	"crypto/x509"
	"sync/atomic"
)

// Handshake is what a client has sent in the TLS handshake. All requests of its connection share it, and its exported
// fields never change.
type Handshake struct {
	ServerName string
	// Chain has the client's certificate first; it is empty if the client has sent none. The client has proved that it
	// has the key, but the certificate may have expired or been revoked.
	Chain []*x509.Certificate

	result atomic.Value
}

// NewHandshake returns the Handshake of a connection.
func NewHandshake(state *tls.ConnectionState) *Handshake {
	return &Handshake{ServerName: state.ServerName, Chain: state.PeerCertificates}
}

// Result returns the variable in which package clientcert caches the result of verifying Chain.
func (h *Handshake) Result() *atomic.Value { return &h.result }
