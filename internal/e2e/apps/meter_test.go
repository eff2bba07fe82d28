package apps

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// dearPrice is the price of a list or a write at AWS, in GETs.
const dearPrice = 12.5

// request is a request that MinIO got.
type request struct {
	method, target string
	name           string // the object's key, or the list's prefix
	price          float64
	sender         string // the address from which it came
}

// deletes reports whether the request is a DeleteObject or a DeleteObjects.
func (r request) deletes() bool {
	return r.method == http.MethodDelete && !strings.Contains(r.target, "uploadId=") ||
		r.method == http.MethodPost && strings.Contains(r.target, "?delete")
}

// stores reports whether the request is a PUT below a prefix.
func (r request) stores(prefix string) bool {
	return r.method == http.MethodPut && strings.HasPrefix(r.name, prefix)
}

// bill is the requests for one bucket.
type bill []request

func (b bill) cost() (sum float64) {
	for _, r := range b {
		sum += r.price
	}
	return sum
}

// without leaves out the requests for the names below a prefix. An empty prefix leaves out none.
func (b bill) without(prefix string) bill {
	return slices.DeleteFunc(slices.Clone(b), func(r request) bool { return prefix != "" && strings.HasPrefix(r.name, prefix) })
}

func (b bill) String() string { return fmt.Sprintf("%d requests that cost %g GETs", len(b), b.cost()) }

func (b bill) lines() string {
	var text strings.Builder
	for _, r := range b {
		fmt.Fprintln(&text, r.method, r.target)
	}
	return text.String()
}

// interceptor gets a request when the whole of it has arrived, and responds itself or calls pass. With pass, MinIO gets
// the request even if its sender has gone, and MinIO's response has been sent when pass returns.
type interceptor func(q request, w http.ResponseWriter, pass func())

// meter is a proxy in front of MinIO that records each request before it passes it on.
type meter struct {
	proxy       *httputil.ReverseProxy
	interceptor atomic.Pointer[interceptor]

	mu    sync.Mutex
	bills map[string]bill // by bucket
}

func newMeter(t *testing.T, minio string) *meter {
	transport := &http.Transport{MaxIdleConnsPerHost: 64, DisableCompression: true}
	t.Cleanup(transport.CloseIdleConnections)
	return &meter{bills: make(map[string]bill), proxy: &httputil.ReverseProxy{
		Transport: transport,
		// The Host header is signed, so it stays.
		Rewrite: func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", minio },
	}}
}

func (m *meter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	bucket, key, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	seen := request{method: r.Method, target: r.URL.RequestURI(), name: key, price: 1, sender: r.RemoteAddr}
	switch {
	case r.Method == http.MethodDelete:
		seen.price = 0
	case r.Method == http.MethodPut, r.Method == http.MethodPost:
		seen.price = dearPrice
	case r.Method == http.MethodGet && key == "" && !r.URL.Query().Has("location"):
		seen.price, seen.name = dearPrice, r.URL.Query().Get("prefix")
	}
	m.mu.Lock()
	m.bills[bucket] = append(m.bills[bucket], seen)
	m.mu.Unlock()
	intercept := m.interceptor.Load()
	if intercept == nil {
		// MinIO may begin its response while the proxy still reads the end of the body.
		_ = http.NewResponseController(w).EnableFullDuplex() // HTTP/1.1 supports it
		m.proxy.ServeHTTP(w, r)
		return
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(r.Context()))
	defer cancel()
	r = r.WithContext(ctx)
	r.Body = io.NopCloser(bytes.NewReader(body))
	(*intercept)(seen, w, func() {
		m.proxy.ServeHTTP(w, r)
		_ = http.NewResponseController(w).Flush() // fails if the sender has gone
	})
}

// intercept gives all further requests to f.
func (m *meter) intercept(f interceptor) { m.interceptor.Store(&f) }

// take returns a bucket's requests since the last call.
func (m *meter) take(bucket string) bill {
	m.mu.Lock()
	defer m.mu.Unlock()
	b := m.bills[bucket]
	delete(m.bills, bucket)
	return b
}
