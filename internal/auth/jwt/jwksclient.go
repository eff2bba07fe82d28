package jwt

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"syscall"
	"time"

	"rookery/internal/lib/netguard"
)

// JWKS is the URL of an issuer's key set (RFC 7517 §5), with the settings for fetching it.
type JWKS struct {
	// URL uses https. Plain http is allowed only to a loopback address.
	URL     string
	Refresh time.Duration // between two fetches
	// Keep is how long the last set is used while fetches fail.
	Keep  time.Duration
	Roots *x509.CertPool // the CAs for the server's certificate; nil uses the system's
	// TokenFile has a bearer token for the server; "" for none. Each fetch reads it, because such tokens are replaced.
	TokenFile string
	// AllowLinkLocal allows a server at a link-local address.
	AllowLinkLocal bool

	fault http.RoundTripper // replaces the network in tests
}

// newClient returns an HTTP client for the URL. It requires TLS except on loopback, and follows
// no redirects.
func (j *JWKS) newClient() (*http.Client, error) {
	u, err := url.Parse(j.URL)
	if err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" {
		return nil, errors.New("want a URL such as https://issuer.example.com/keys")
	}
	guarded := netguard.Transport(j.dialer(u.Scheme), j.Roots)
	guarded.DisableKeepAlives = true // there is one request an hour
	guarded.MaxResponseHeaderBytes = 64 << 10
	var transport http.RoundTripper = guarded
	if j.fault != nil {
		transport = j.fault
	}
	return &http.Client{
		Transport:     transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return errors.New("redirects are not followed") },
	}, nil
}

// dialer returns a dialer that checks the address of each connection.
func (j *JWKS) dialer(scheme string) *net.Dialer {
	d := netguard.Dialer(j.AllowLinkLocal, fetchTimeout)
	if scheme == "http" {
		d.Control = loopback
	}
	return d
}

// loopback allows only connections to loopback addresses. It guards plain http.
func loopback(_, address string, _ syscall.RawConn) error {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return err
	}
	if ip := to.Addr().Unmap(); !ip.IsLoopback() {
		return fmt.Errorf("keys are fetched over plain http only from a loopback address, which %s is not", ip)
	}
	return nil
}
