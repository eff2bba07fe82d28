package clientcert

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"slices"
)

// CheckSeparate returns an error if the clients' CAs and those of the nodes overlap: if they share a key, or if one is
// above another. nodeChain is this node's certificate with its intermediates.
func (t *Trust) CheckSeparate(nodeCAs, nodeChain []*x509.Certificate) error {
	known := slices.Concat(t.cas, nodeCAs, nodeChain)
	for _, ca := range t.cas {
		if sharedKey(withIssuers([]*x509.Certificate{ca}, known), nodeCAs) != nil {
			return fmt.Errorf("the nodes trust the clients' CA %q, so a client could act as a node", ca.Subject)
		}
	}
	if ca := sharedKey(t.cas, withIssuers(slices.Concat(nodeCAs, nodeChain), known)); ca != nil {
		return fmt.Errorf("the clients' CA %q is above the certificates of the nodes", ca.Subject)
	}
	return nil
}

// HasIssued reports whether one of the CAs has signed a certificate of the chain.
func (t *Trust) HasIssued(chain []*x509.Certificate) bool {
	return slices.ContainsFunc(chain, func(c *x509.Certificate) bool {
		return slices.ContainsFunc(t.cas, func(ca *x509.Certificate) bool { return isIssuer(ca, c) })
	})
}

// withIssuers returns the certificates, and those in known that are above one of them. Unlike x509's Verify, it does
// not stop at the first trusted one, and ignores dates and constraints.
func withIssuers(certificates, known []*x509.Certificate) []*x509.Certificate {
	all := slices.Clone(certificates)
	for i := 0; i < len(all); i++ {
		for _, ca := range known {
			if !slices.ContainsFunc(all, ca.Equal) && isIssuer(ca, all[i]) {
				all = append(all, ca)
			}
		}
	}
	return all
}

func isIssuer(ca, c *x509.Certificate) bool {
	return bytes.Equal(ca.RawSubject, c.RawIssuer) &&
		ca.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature) == nil
}

// sharedKey returns the first of some whose key one of the others has too; nil if there is none.
func sharedKey(some, others []*x509.Certificate) *x509.Certificate {
	for _, c := range some {
		for _, other := range others {
			if bytes.Equal(c.RawSubjectPublicKeyInfo, other.RawSubjectPublicKeyInfo) {
				return c
			}
		}
	}
	return nil
}
