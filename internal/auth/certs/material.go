package certs

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"time"

	"rookery/internal/lib/cafile"
	"rookery/internal/lib/savedtext"
)

// Files are the paths of a certificate (with its chain), its key, and the trusted CAs,
// all as PEM. CA may be "".
type Files struct{ Cert, Key, CA string }

// Material is the content of Files. It is immutable.
type Material struct {
	Cert tls.Certificate // with its Leaf
	// CAs are the certificates of the CA file, and Roots is a pool of them. Both are nil without a CA file.
	CAs   []*x509.Certificate
	Roots *x509.CertPool
}

// Expires returns the time at which the certificate expires.
func (m *Material) Expires() time.Time { return m.Cert.Leaf.NotAfter }

// Ended reports whether the certificate has expired.
func (m *Material) Ended() bool { return time.Now().After(m.Expires()) }

// Open loads the files and follows them, see Follow. An expired certificate does not
// replace a valid one.
func Open(f Files) (*Followed[*Material], error) {
	var inUse *Followed[*Material]
	followed, err := OpenChecked(f, func(m *Material) error {
		if inUse != nil && m.Ended() && !inUse.Value().Ended() {
			return fmt.Errorf("%s: expired at %s", f.Cert, m.Expires())
		}
		return nil
	})
	inUse = followed
	return followed, err
}

// OpenChecked is Open with a further check that material must pass.
func OpenChecked(f Files, check func(*Material) error) (*Followed[*Material], error) {
	paths := []string{f.Cert, f.Key}
	if f.CA != "" {
		paths = append(paths, f.CA)
	}
	return Follow(paths, func(contents [][]byte) (*Material, error) {
		m, err := f.parse(contents)
		if err == nil {
			err = check(m)
		}
		if err != nil {
			return nil, err
		}
		return m, nil
	})
}

func (f Files) parse(contents [][]byte) (*Material, error) {
	for i := range contents {
		contents[i] = savedtext.PEM(contents[i])
	}
	m := new(Material)
	var err error
	if m.Cert, err = tls.X509KeyPair(contents[0], contents[1]); err != nil {
		return nil, fmt.Errorf("%s and %s: %w", f.Cert, f.Key, err)
	}
	if f.CA == "" {
		return m, nil
	}
	if m.CAs, err = cafile.ParseAll(contents[2]); err != nil {
		return nil, fmt.Errorf("%s: %w", f.CA, err)
	}
	m.Roots = x509.NewCertPool()
	for _, ca := range m.CAs {
		m.Roots.AddCert(ca)
	}
	return m, nil
}
