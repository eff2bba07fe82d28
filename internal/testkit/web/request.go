// Package web sends the HTTP requests of tests, and checks their responses. It imports no package of the product.
//
// Do ends the test if a request fails, Try reports the failure in the response, and Open leaves the body to the
// caller. A Client does the same for one server.
package web

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

// Via sends a request. A transport's RoundTrip follows no redirects, and a client's Do follows them.
type Via func(*http.Request) (*http.Response, error)

// NewRequest returns a request with the options applied in their order. It goes to the host of url, whatever host an
// option signs it for.
func NewRequest(ctx context.Context, method, url string, options ...Option) (*http.Request, error) {
	r, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return nil, err
	}
	address := r.URL.Host
	for _, change := range options {
		change(r)
	}
	r.URL.Host = address
	return r, nil
}

// Open sends a request. The caller reads and closes the response's body.
func Open(ctx context.Context, via Via, method, url string, options ...Option) (*http.Response, error) {
	r, err := NewRequest(ctx, method, url, options...)
	if err != nil {
		return nil, err
	}
	return via(r)
}

// Try sends a request and reads its response, in any goroutine. If either fails, the response has Err, the status 0,
// and the error's text as its body. The response belongs to no test, so its checks need Response.In.
func Try(ctx context.Context, via Via, method, url string, options ...Option) Response {
	res, err := Open(ctx, via, method, url, options...)
	if err != nil {
		return Response{Body: []byte(err.Error()), Err: err}
	}
	defer res.Body.Close()
	got := Read(res)
	if got.Err != nil {
		return Response{Body: []byte(got.Err.Error()), Err: got.Err, Request: got.Request}
	}
	return got
}

// Do sends a request and reads its response. It ends the test if either fails.
func Do(t testing.TB, via Via, method, url string, options ...Option) Response {
	t.Helper()
	got := Try(t.Context(), via, method, url, options...)
	if got.Err != nil {
		t.Fatalf("%s %.200s: %v", method, url, got.Err)
	}
	return got.In(t)
}

// Client sends a test's requests to one server. A target is a path with its query, or a whole URL.
type Client struct {
	T   *testing.T
	Via Via
	URL string // the server's scheme and host
	// Prepare, if not nil, changes each request before the request's own options do.
	Prepare Option
	// Check, if not nil, gets each response of Do and Get.
	Check func(Response)
}

// Do sends a request and reads its response. It ends the test if either fails.
func (c *Client) Do(method, target string, options ...Option) Response {
	c.T.Helper()
	got := Do(c.T, c.Via, method, c.resolve(target), c.prepared(options))
	if c.Check != nil {
		c.Check(got)
	}
	return got
}

// Get is Do for a GET.
func (c *Client) Get(target string, options ...Option) Response {
	c.T.Helper()
	return c.Do(http.MethodGet, target, options...)
}

// Open sends a request. The caller reads and closes the response's body.
func (c *Client) Open(method, target string, options ...Option) (*http.Response, error) {
	return c.Via(c.NewRequest(method, target, options...))
}

// NewRequest returns the request that Do would send.
func (c *Client) NewRequest(method, target string, options ...Option) *http.Request {
	c.T.Helper()
	r, err := NewRequest(c.T.Context(), method, c.resolve(target), c.prepared(options))
	testkit.Must(c.T, err)
	return r
}

func (c *Client) resolve(target string) string {
	if strings.HasPrefix(target, "http://") || strings.HasPrefix(target, "https://") {
		return target
	}
	return c.URL + target
}

func (c *Client) prepared(options []Option) Option {
	if c.Prepare == nil {
		return All(options...)
	}
	return All(c.Prepare, All(options...))
}
