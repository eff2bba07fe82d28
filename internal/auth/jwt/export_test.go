package jwt

import "net/http"

// WithFault replaces the network by a transport.
func (j *JWKS) WithFault(t http.RoundTripper) *JWKS {
	j.fault = t
	return j
}

// CheckAddress returns the error with which the client refuses a connection to an address. It
// connects to nothing.
func (j *JWKS) CheckAddress(scheme, address string) error {
	return j.dialer(scheme).Control("tcp", address, nil)
}
