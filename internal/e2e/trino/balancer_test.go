package trino

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httputil"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"

	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/web"
)

// breakAfter is the number of bytes that a client gets of a broken body.
const breakAfter = 1 << 20

// balancer gives requests to the nodes in turn, so that each node sees only a part of a reader's ranges.
type balancer struct {
	requests atomic.Int64
	// breaksNext makes the next large body break off, as it does when its node crashes. The balancer then resets it.
	breaksNext atomic.Bool
	// withoutSession has the names of the buckets that got a request without a session token.
	withoutSession sync.Map
}

func startBalancer(t *testing.T, upstreams []*nodes.Process) (b *balancer, url string) {
	b = new(balancer)
	transport := &http.Transport{MaxIdleConnsPerHost: 64, DisableCompression: true}
	t.Cleanup(transport.CloseIdleConnections)
	proxy := &httputil.ReverseProxy{
		Transport: transport, ModifyResponse: b.breakBody, ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError),
		Rewrite: func(r *httputil.ProxyRequest) { // the Host header is signed, so it stays
			r.Out.URL.Scheme, r.Out.URL.Host = "http", upstreams[int(b.requests.Add(1))%len(upstreams)].Client
		},
	}
	front := web.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if bucket, _, _ := strings.Cut(r.URL.Path[1:], "/"); r.Header.Get("X-Amz-Security-Token") == "" {
			b.withoutSession.Store(bucket, true)
		}
		// A node may begin its response while the proxy still reads the end of the body.
		_ = http.NewResponseController(w).EnableFullDuplex() // HTTP/1.1 supports it
		proxy.ServeHTTP(w, r)
	}))
	return b, front.URL
}

func (b *balancer) breakBody(r *http.Response) error {
	isLarge := r.Request.Method == http.MethodGet && r.ContentLength > 2*breakAfter
	if isLarge && b.breaksNext.CompareAndSwap(true, false) {
		r.Body = struct {
			io.Reader
			io.Closer
		}{io.MultiReader(io.LimitReader(r.Body, breakAfter), iotest.ErrReader(io.ErrUnexpectedEOF)), r.Body}
	}
	return nil
}
