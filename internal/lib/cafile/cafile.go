// Package cafile reads the PEM files of CAs with which a client checks a server. It accepts a file as editors save it
// (see package savedtext), and, except for ParseAll, skips invalid certificates as crypto/x509 does.
package cafile

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"

	"rookery/internal/lib/savedtext"
)

// ErrEmpty is the error for a file without a valid certificate. Its text follows the file's name.
var ErrEmpty = errors.New("has no certificate")

// Read returns the CAs in a file. For the path "" it returns nil, which crypto/tls takes for the system's CAs.
func Read(path string) (*x509.CertPool, error) {
	if path == "" {
		return nil, nil
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	pool, err := Parse(text)
	if err != nil {
		return nil, fmt.Errorf("%s %w", path, err)
	}
	return pool, nil
}

// Parse returns the CAs in the text of a file, or ErrEmpty.
func Parse(text []byte) (*x509.CertPool, error) {
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(savedtext.PEM(text)) {
		return nil, ErrEmpty
	}
	return pool, nil
}

// ParseAll returns the certificates in the text of a file, at least one. An invalid one is an error, because skipping
// it would trust fewer CAs than the file lists.
func ParseAll(text []byte) (all []*x509.Certificate, err error) {
	for block, rest := pem.Decode(savedtext.PEM(text)); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		ca, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		all = append(all, ca)
	}
	if len(all) == 0 {
		return nil, errors.New("no certificate found (PEM)")
	}
	return all, nil
}
