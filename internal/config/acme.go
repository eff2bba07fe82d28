package config

import (
	"net"
	"net/mail"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

const (
	letsEncrypt = "https://acme-v02.api.letsencrypt.org/directory"
	// maxDomains is how many names Let's Encrypt puts into a certificate.
	maxDomains = 100
)

// ACME says where the certificate of the clients' listener is ordered, and for which names.
type ACME struct {
	Domains     []string // in lower case
	Email       string   // may be ""
	AcceptTerms bool     // true in every valid file
	Directory   string   // URL
	CAFile      string   // "" for the system's CAs
}

func (a *ACME) keys() keys {
	return keys{
		key("domains", texts(&a.Domains, certifiedName).must(), "[cdn.example.com]",
			"Up to 100 names, without wildcards, for an "+
				"[automatic certificate](../features/tls.md#certificates-from-lets-encrypt-acme)"),
		key("accept_terms", boolean(&a.AcceptTerms, false).must(), "true",
			"Must be `true`: you accept the CA's terms"),
		key("email", text(&a.Email, emailAddress, ""), "ops@example.com", "Your contact address"),
		key("directory", text(&a.Directory, directoryURL, letsEncrypt), "https://ca.internal/acme/directory",
			"The CA's directory"),
		key("ca_file", text(&a.CAFile, filePath, "").as("", "the system's"), "/etc/rookery/ca.pem",
			"CAs (PEM) that verify `directory`"),
	}
}

func checkACME(a *ACME, s *section) {
	switch {
	case s.has("domains") && s.isEmpty("domains"):
		s.fail("domains", "want at least one")
	case len(a.Domains) > maxDomains:
		s.fail("domains", "want at most %d names, got %d", maxDomains, len(a.Domains))
	case len(slices.Compact(slices.Sorted(slices.Values(a.Domains)))) < len(a.Domains):
		s.fail("domains", "has a name twice")
	}
	if s.has("accept_terms") && !a.AcceptTerms {
		s.fail("accept_terms", "want true: a CA issues certificates only under its terms of service")
	}
}

// checkSource requires either files or ACME for the server's certificate.
func checkSource(t *TLS, s *section) {
	for _, file := range []string{"cert", "key"} {
		if t.ACME == nil {
			s.missing(file)
		} else if s.has(file) {
			s.fail(file, "give cert and key, or acme, but not both")
		}
	}
}

// certifiedName is a name that the challenge TLS-ALPN-01 can prove.
var certifiedName = form{"domain", func(name string) (string, string) {
	switch {
	case strings.HasPrefix(name, "*."):
		return "", strconv.Quote(name) + ": wildcards cannot be ordered: list each name, or use cert and key"
	case net.ParseIP(strings.TrimSuffix(name, ".")) != nil ||
		strings.Contains(name, "_") || strings.HasSuffix(name, ".."):
		return "", strconv.Quote(name) + " is not a name for a certificate"
	}
	return domain.check(name)
}}

var emailAddress = matching("email address", func(text string) bool {
	parsed, err := mail.ParseAddress(text)
	return err == nil && parsed.Address == text
}, "%q is not an email address")

var directoryURL = checked("URL", func(text string) string {
	if u, err := url.Parse(text); err != nil || u.Scheme != "https" || u.Hostname() == "" || u.User != nil {
		return "want a URL with https and without a user, such as " + letsEncrypt
	}
	return ""
})
