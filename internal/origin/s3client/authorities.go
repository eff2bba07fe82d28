package s3client

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"log/slog"
	"os"
	"sync"

	"rookery/internal/lib/cafile"
	"rookery/internal/lib/savedtext"
	"rookery/internal/lib/wholefile"
)

// bundleVariable is the environment variable that names the CA file for all AWS tools.
const bundleVariable = "AWS_CA_BUNDLE"

// authorities are the CA certificates of a CAFile. The file is read again for each new connection, so changes apply
// without a reload. While the file is being written or holds no valid certificate, the previous certificates stay in
// use. Safe for concurrent use.
type authorities struct {
	path string
	log  *slog.Logger

	mu   sync.Mutex
	text []byte // contents of the file when it was last read
	pool *x509.CertPool
}

func readAuthorities(path string, log *slog.Logger) (*authorities, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("origin: ca_file: %w", err)
	}
	pool, err := parseAuthorities(text)
	if err != nil {
		return nil, fmt.Errorf("origin: ca_file: %s: %w", path, err)
	}
	return &authorities{path: path, log: log, text: text, pool: pool}, nil
}

// latest reads the CA file again, and returns the most recent valid set of CA certificates.
func (a *authorities) latest() *x509.CertPool {
	noted := wholefile.Note(a.path)
	text, err := os.ReadFile(a.path)
	a.mu.Lock()
	defer a.mu.Unlock()
	if err != nil || bytes.Equal(text, a.text) || noted.Check() != nil {
		return a.pool
	}
	a.text = text
	if pool, err := parseAuthorities(text); err != nil {
		a.log.Error("changed ca_file not used", "file", a.path, "err", err)
	} else {
		a.pool = pool
	}
	return a.pool
}

func parseAuthorities(text []byte) (*x509.CertPool, error) {
	all, err := cafile.ParseAll(text)
	pool := x509.NewCertPool()
	for _, authority := range all {
		pool.AddCert(authority)
	}
	return pool, err
}

// bundle returns the contents of the file that AWS_CA_BUNDLE names, or nil if there is no readable file. bundle ignores
// errors, because the SDK reads the same file and reports any error itself.
func bundle() []byte {
	path := os.Getenv(bundleVariable)
	if path == "" {
		return nil
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil
	}
	return savedtext.PEM(text)
}
