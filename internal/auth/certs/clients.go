package certs

import (
	"crypto"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"time"

	"rookery/internal/lib/savedtext"
)

// NewClientCA is NewCA for clients. Nothing that it signs is valid for a server, so no node can use it.
func NewClientCA(name string, now time.Time, valid time.Duration) (*Issued, error) {
	return newCA(name, now, valid, x509.ExtKeyUsageClientAuth)
}

// NewClient creates a certificate for a client, signed by ca, with a common name and organisational units. It has no
// DNS name, so it names no node. It does not outlive the CA.
func NewClient(ca *Issued, name string, units []string, now time.Time, valid time.Duration) (*Issued, error) {
	return newLeaf(ca, name, now, valid, func(c *x509.Certificate) {
		c.Subject.OrganizationalUnit = units
		c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	})
}

// Revoke returns a revocation list of ca, as PEM, that has the entries of the former list and these serial numbers.
// former is nil for the first list. The list is valid for as long as the CA, so nobody has to renew it.
func Revoke(ca *Issued, former []byte, serials []*big.Int, now time.Time) ([]byte, error) {
	signer, err := signerOf(ca, now)
	if err != nil {
		return nil, err
	}
	next := &x509.RevocationList{
		Number: big.NewInt(1), ThisUpdate: now.Add(-backdated), NextUpdate: signer.Leaf.NotAfter,
	}
	if former != nil {
		list, err := readList(former, signer.Leaf)
		if err != nil {
			return nil, fmt.Errorf("the revocation list: %w", err)
		}
		next.RevokedCertificateEntries = list.RevokedCertificateEntries
		if list.Number != nil {
			next.Number.Add(next.Number, list.Number)
		}
	}
	for _, serial := range serials {
		isSame := func(e x509.RevocationListEntry) bool { return e.SerialNumber.Cmp(serial) == 0 }
		if !slices.ContainsFunc(next.RevokedCertificateEntries, isSame) {
			next.RevokedCertificateEntries = append(next.RevokedCertificateEntries,
				x509.RevocationListEntry{SerialNumber: serial, RevocationTime: now})
		}
	}
	der, err := x509.CreateRevocationList(rand.Reader, next, signer.Leaf, signer.PrivateKey.(crypto.Signer))
	if err != nil {
		return nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: der}), nil
}

func readList(text []byte, ca *x509.Certificate) (*x509.RevocationList, error) {
	block, rest := pem.Decode(savedtext.PEM(text))
	if more, _ := pem.Decode(rest); block == nil || more != nil {
		return nil, errors.New("want exactly one PEM block")
	}
	list, err := x509.ParseRevocationList(block.Bytes)
	if err != nil {
		return nil, err
	}
	return list, list.CheckSignatureFrom(ca)
}
