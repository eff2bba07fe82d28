package config

import (
	"slices"
	"strings"
)

// ClientCAs names the CAs of clients' certificates. Changed files are used without a restart.
type ClientCAs struct {
	ClientCA, ClientCRL string   // files; "" for none
	ClientHosts         []string // in lower case; none for all
}

// Certificates says which certificates of clients a bucket accepts.
type Certificates struct {
	Required bool
	Claims   []Condition
	// WriteClaims and DeleteClaims are the conditions for certificates that may change the bucket.
	WriteClaims, DeleteClaims []Condition
}

func (c *ClientCAs) keys() keys {
	return keys{
		key("client_ca", text(&c.ClientCA, filePath, ""), "/tls/clients.crt",
			"CAs (PEM) that issue [client certificates](../features/tls.md#client-certificates-mutual-tls)"),
		key("client_crl", text(&c.ClientCRL, filePath, ""), "/tls/clients.crl",
			"The CAs' [revocation lists](../features/tls.md#revoke-a-certificate), as PEM or DER"),
		key("client_hosts", texts(&c.ClientHosts, hostName).as("", "all"), "[internal.example.com]",
			"Hosts on which the node requests a certificate"),
	}
}

func (c *Certificates) keys() keys {
	return keys{
		key("required", boolean(&c.Required, false), "true",
			"Require a [certificate](../features/tls.md#client-certificates-mutual-tls) in addition to other "+
				"credentials"),
		key("claims", conditions(&c.Claims, 0), "[{claim: ou, operator: contains, value: render}]",
			"[Conditions](#conditions) on a [certificate's fields](../features/tls.md#claims)"),
		key("write_claims", orEmpty(conditions(&c.WriteClaims, 0)), `[{path: "/hosts/${cn}/**"}]`,
			"Further conditions for writing. Without any, a certificate alone allows no write"),
		key("delete_claims", orEmpty(conditions(&c.DeleteClaims, 0)), "[{claim: cn, operator: equals, value: janitor}]",
			"The same for deleting objects"),
	}
}

// orEmpty accepts an empty list for a key as if the key were left out.
func orEmpty(v value) value {
	read := v.read
	v.read = func(s *section, key string) {
		if s.isList(key) && s.isEmpty(key) {
			s.take(key)
			return
		}
		read(s, key)
	}
	return v
}

// ClientCAs returns the settings for certificates of clients, which are zero if there are none.
func (s *Server) ClientCAs() ClientCAs {
	if s.TLS == nil {
		return ClientCAs{}
	}
	return s.TLS.ClientCAs
}

// SpeaksTLS reports whether the listener has TLS. Behind a proxy, server.tls may have only the CAs of clients.
func (s *Server) SpeaksTLS() bool { return s.TLS != nil && (s.TLS.Cert != "" || s.TLS.ACME != nil) }

// checkOwnCertificate requires a certificate for the listener, unless server.tls only serves to verify those that
// proxies forward.
func (s *Server) checkOwnCertificate(t *TLS, tls *section) {
	if !s.ClientCertHeader || tls.has("cert") || tls.has("key") || t.ACME != nil {
		checkSource(t, tls)
	}
}

// CertificatesSuffice reports whether a certificate identifies a client that has no other credential.
func (a *BucketAuth) CertificatesSuffice() bool {
	hasOthers := a.JWT.Enabled || len(a.SigV4)+len(a.SignedURLs.Keys) > 0 || a.S3.Enabled
	return a.Certificates != nil && (!a.Certificates.Required || !hasOthers || a.Public)
}

// hasClaims reports whether some clients of the bucket have claims.
func (a *BucketAuth) hasClaims() bool { return a.JWT.Enabled || a.CertificatesSuffice() }

// claimsMayWrite reports whether some token or certificate may change the bucket.
func (a *BucketAuth) claimsMayWrite() bool {
	c := a.Certificates
	return len(a.JWT.WriteClaims)+len(a.JWT.DeleteClaims) > 0 ||
		a.CertificatesSuffice() && len(c.WriteClaims)+len(c.DeleteClaims) > 0
}

// checkBesideS3 refuses what cannot work in a bucket about which S3 decides.
func (c *Certificates) checkBesideS3(s *section) {
	switch {
	case c == nil:
	case !c.Required:
		s.fail("certificates", "with s3, clients must sign, so a certificate is never enough: say required: true")
	case hasPaths(slices.Concat(c.Claims, c.WriteClaims, c.DeleteClaims)):
		s.fail("certificates", "path: with s3, only S3 decides about keys")
	}
}

// checkCertificates refuses the keys that have no effect without client_ca. buckets are the sections of c.Buckets.
func checkCertificates(server *section, buckets []*section, c *Config) {
	const needsCA = "needs the CAs of the clients: give server.tls.client_ca"
	hasCA, tls := c.Server.ClientCAs().ClientCA != "", server.section("tls")
	for _, key := range []string{"client_crl", "client_hosts"} {
		if tls.has(key) && !hasCA {
			tls.fail(key, needsCA)
		}
	}
	switch name := c.Server.ClientCertHeaderName; {
	case name != "" && !c.Server.ClientCertHeader:
		server.fail("client_cert_header_name", "has no effect without client_cert_header: true")
	case strings.EqualFold(name, "Client-Cert-Chain"):
		server.fail("client_cert_header_name", "%s has the CAs above the client's certificate", name)
	case !c.Server.ClientCertHeader:
	case !hasCA:
		server.fail("client_cert_header", needsCA)
	case len(c.Server.TrustedProxies) == 0:
		server.fail("client_cert_header", "only trusted proxies may send it: give server.trusted_proxies")
	}
	for i := range c.Buckets {
		if c.Buckets[i].Auth.Certificates != nil && !hasCA {
			buckets[i].section("auth").fail("certificates", needsCA)
		}
	}
}
