// Package meter is a proxy in front of a real store that records each request with its price at AWS, so that tests can
// compare bills. It supports only path-style requests.
package meter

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

// Request is a request that the store got.
type Request struct {
	Method, Target string
	Name           string  // the object's key, or the list's prefix
	Price          float64 // in GETs
	Sender         string  // the address from which it came
}

// Deletes reports whether the request is a DeleteObject or a DeleteObjects.
func (r Request) Deletes() bool {
	return r.Method == http.MethodDelete && !strings.Contains(r.Target, "uploadId=") ||
		r.Method == http.MethodPost && strings.Contains(r.Target, "?delete")
}

// Lists reports whether the request is a GET of a bucket's list.
func (r Request) Lists() bool { return r.Method == http.MethodGet && r.Price == dearPrice }

// Stores reports whether the request is a PUT below a prefix.
func (r Request) Stores(prefix string) bool {
	return r.Method == http.MethodPut && strings.HasPrefix(r.Name, prefix)
}

// Bill is the requests for one bucket.
type Bill []Request

// Cost returns the price of all requests, in GETs.
func (b Bill) Cost() (sum float64) {
	for _, r := range b {
		sum += r.Price
	}
	return sum
}

// Without leaves out the requests for the names below a prefix. An empty prefix leaves out none.
func (b Bill) Without(prefix string) Bill {
	isBelow := func(r Request) bool { return prefix != "" && strings.HasPrefix(r.Name, prefix) }
	return slices.DeleteFunc(slices.Clone(b), isBelow)
}

func (b Bill) String() string { return fmt.Sprintf("%d requests that cost %g GETs", len(b), b.Cost()) }

// Lines returns a line for each request.
func (b Bill) Lines() string {
	var text strings.Builder
	for _, r := range b {
		fmt.Fprintln(&text, r.Method, r.Target)
	}
	return text.String()
}

// Interceptor gets a request when the whole of it has arrived, and responds itself or calls pass. With pass, the store
// gets the request even if its sender has gone, and the store's response has been sent when pass returns.
type Interceptor func(q Request, w http.ResponseWriter, pass func())

// Meter records each request before it passes it on. It is safe for concurrent use.
type Meter struct {
	proxy       *httputil.ReverseProxy
	interceptor atomic.Pointer[Interceptor]

	mu    sync.Mutex
	bills map[string]Bill  // by bucket
	sent  map[string]int64 // the bytes of bodies, by bucket
}

// New returns the handler for the store at a host and port.
func New(t testing.TB, store string) *Meter {
	transport := &http.Transport{MaxIdleConnsPerHost: 64, DisableCompression: true}
	t.Cleanup(transport.CloseIdleConnections)
	m := &Meter{bills: make(map[string]Bill), sent: make(map[string]int64)}
	m.proxy = &httputil.ReverseProxy{
		Transport: transport,
		// The Host header is signed, so it stays.
		Rewrite: func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", store },
		ModifyResponse: func(r *http.Response) error {
			bucket, _ := splitPath(r.Request)
			r.Body = countedBody{r.Body, m, bucket}
			return nil
		},
	}
	return m
}

func splitPath(r *http.Request) (bucket, key string) {
	bucket, key, _ = strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	return bucket, key
}

// countedBody adds the bytes that are read from a response to its bucket's sum.
type countedBody struct {
	io.ReadCloser
	meter  *Meter
	bucket string
}

func (b countedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.meter.mu.Lock()
	defer b.meter.mu.Unlock()
	b.meter.sent[b.bucket] += int64(n)
	return n, err
}

// ServeHTTP records a request, and passes it to the store or to the Interceptor.
func (m *Meter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	bucket, key := splitPath(r)
	seen := Request{Method: r.Method, Target: r.URL.RequestURI(), Name: key, Price: 1, Sender: r.RemoteAddr}
	switch {
	case r.Method == http.MethodDelete:
		seen.Price = 0
	case r.Method == http.MethodPut, r.Method == http.MethodPost:
		seen.Price = dearPrice
	case r.Method == http.MethodGet && key == "" && !r.URL.Query().Has("location"):
		seen.Price, seen.Name = dearPrice, r.URL.Query().Get("prefix")
	}
	m.mu.Lock()
	m.bills[bucket] = append(m.bills[bucket], seen)
	m.mu.Unlock()
	intercept := m.interceptor.Load()
	if intercept == nil {
		// The store may begin its response while the proxy still reads the end of the body.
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

// Intercept gives all further requests to f.
func (m *Meter) Intercept(f Interceptor) { m.interceptor.Store(&f) }

// Take returns a bucket's requests since the last call.
func (m *Meter) Take(bucket string) Bill {
	m.mu.Lock()
	defer m.mu.Unlock()
	b := m.bills[bucket]
	delete(m.bills, bucket)
	return b
}

// Sent returns how many bytes of bodies the store has sent from a bucket so far.
func (m *Meter) Sent(bucket string) int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.sent[bucket]
}
