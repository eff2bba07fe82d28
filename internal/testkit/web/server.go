package web

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"

	"rookery/internal/testkit"
)

// Serve runs a server on loopback until the test ends.
func Serve(t testing.TB, handler http.Handler) *httptest.Server {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server
}

// URL parses an address, and ends the test if that fails.
func URL(t testing.TB, address string) *url.URL {
	t.Helper()
	u, err := url.Parse(address)
	testkit.Must(t, err)
	return u
}
