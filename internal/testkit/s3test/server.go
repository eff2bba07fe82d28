package s3test

import (
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
)

// Server is an origin. Its methods are safe for concurrent use, also while it answers.
type Server struct {
	// URL is the endpoint for path-style requests, such as http://127.0.0.1:9000.
	URL string

	http    *httptest.Server
	closing chan struct{}
	once    sync.Once
	choose  atomic.Pointer[func(Request) Stub]

	mu        sync.Mutex
	objects   map[name][]*version // newest last
	scripts   map[name][]Stub
	fallback  *Stub
	gates     map[name][]*Gate
	bandwidth int64
	store     func(*Request, []byte) (etag string) // answers PUTs
	log       []*Request
	fetches   map[name][]int // answers for each block
	changed   chan struct{}  // closed and replaced whenever a request begins or ends
}

// name is a bucket and a key.
type name struct{ bucket, key string }

// Start returns a server that listens on loopback until the test ends.
func Start(t testing.TB) *Server {
	t.Helper()
	s := New()
	t.Cleanup(s.Close)
	return s
}

// New returns a server that listens on loopback. The caller closes it.
func New() *Server {
	s, err := Listen("127.0.0.1:0")
	if err != nil {
		panic(err) // as httptest does: no test works without loopback
	}
	return s
}

// Listen returns a server at an address of this machine, which may be in another network
// namespace than the clients. The caller closes it.
func Listen(address string) (*Server, error) {
	ln, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	return Serve(ln), nil
}

// Serve returns a server on a listener, which may be in memory. The caller closes the server.
func Serve(ln net.Listener) *Server {
	return ServeBehind(ln, func(h http.Handler) http.Handler { return h })
}

// ServeBehind is Serve with a handler in front of the server, which may delay or refuse requests.
func ServeBehind(ln net.Listener, front func(http.Handler) http.Handler) *Server {
	s := &Server{
		closing: make(chan struct{}),
		objects: map[name][]*version{},
		scripts: map[name][]Stub{},
		gates:   map[name][]*Gate{},
		fetches: map[name][]int{},
		changed: make(chan struct{}),
	}
	s.http = &httptest.Server{Listener: ln, Config: &http.Server{Handler: front(http.HandlerFunc(s.serve))}}
	s.http.Start()
	s.URL = s.http.URL
	return s
}

// Close ends waiting at gates, cuts every connection and waits for the handlers. A second call
// does nothing.
func (s *Server) Close() {
	s.once.Do(func() {
		close(s.closing)
		s.http.CloseClientConnections()
		s.http.Close()
	})
}

// CutConnections ends all open connections, as a balancer does that restarts. New ones are accepted.
func (s *Server) CutConnections() { s.http.CloseClientConnections() }

// Limit limits each later answer to bytesPerSecond; 0 is no limit.
func (s *Server) Limit(bytesPerSecond int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.bandwidth = bytesPerSecond
}
