package config

import (
	"crypto/tls"
	"os"

	"rookery/internal/lib/savedtext"
)

// TLS configures TLS on the clients' listener.
type TLS struct {
	Cert, Key  string // PEM files; changed files are used without a restart
	ACME       *ACME  // nil unless it replaces Cert and Key
	MinVersion uint16 // as in crypto/tls
	ClientCAs
}

func (t *TLS) keys() keys {
	return append(keys{
		key("cert", text(&t.Cert, filePath, "").with("key").as("", "required without `acme`"), "/tls/tls.crt",
			"PEM certificate, followed by its chain. The port then requires TLS, with HTTP/2 or HTTP/1.1"),
		key("key", text(&t.Key, filePath, "").with("cert").as("", "required without `acme`"), "/tls/tls.key",
			"PEM private key"),
		key("min_version", choice(&t.MinVersion, tls.VersionTLS12,
			word[uint16]{"1.2", tls.VersionTLS12}, word[uint16]{"1.3", tls.VersionTLS13}), `"1.3"`,
			"Oldest accepted TLS version"),
		nested("acme", optional(&t.ACME, (*ACME).keys, checkACME)),
	}, t.ClientCAs.keys()...)
}

// checkPair reports a certificate and key that cannot be used.
func checkPair(t *TLS, s *section) {
	if !s.doc.readsFiles || t.Cert == "" || t.Key == "" {
		return
	}
	cert, err := os.ReadFile(t.Cert)
	if err != nil {
		s.fail("cert", "%v", err)
		return
	}
	key, err := os.ReadFile(t.Key)
	if err != nil {
		s.fail("key", "%v", err)
		return
	}
	if _, err := tls.X509KeyPair(savedtext.PEM(cert), savedtext.PEM(key)); err != nil {
		s.fail("cert", "%s with %s: %v", t.Cert, t.Key, err)
	}
}
