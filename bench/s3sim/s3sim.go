// Package s3sim is the benchmarks' stand-in for S3. It serves GET and HEAD of objects, with ranges and conditions, and
// ListObjectsV2 with pages. It has one bucket, ignores credentials, and stores no uploads. A Link gives each response
// a delay and a limited bandwidth. With Options, a benchmark supplies its own objects and checks uploads.
package s3sim

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit/nodes"
)

// Bucket is the name of the bucket.
const Bucket = "bench"

// Link describes the way to S3. The zero value has no delay and no limit.
type Link struct {
	FirstByte time.Duration // from a request to the header of its answer
	PerSecond float64       // bytes of each response's body; 0 is no limit
}

// Transfer returns how long a body takes after its first byte.
func (l Link) Transfer(bytes int64) time.Duration {
	if l.PerSecond == 0 {
		return 0
	}
	return time.Duration(float64(bytes) / l.PerSecond * float64(time.Second))
}

// Options configure a Server. All are optional. The functions must be safe for concurrent use.
type Options struct {
	Link Link
	// Open returns the bytes for a GET or HEAD of a key that Put has not added, or nil if there is no such object. The
	// object's ETag is its key.
	Open func(r *http.Request, key string) io.ReadSeeker
	// Header has further fields for the responses with objects.
	Header http.Header
	// Receive reads the body of a PUT. If it fails, the status is 400. Without it, the server refuses writes.
	Receive func(r *http.Request, key string) error
	// List replaces Server.List, and serves the lists of all buckets.
	List func(query url.Values) []byte
	// Delete returns the result of DeleteObjects in any bucket. Without it, the server refuses such requests.
	Delete func(body io.Reader) []byte
}

// Counts are the requests that S3 has received, and the bytes that it has sent.
type Counts struct {
	Gets        int // of existing objects
	MissingGets int // of keys without an object
	Heads       int
	Others      int   // lists, uploads, and requests that were refused
	Bytes       int64 // of bodies, as far as they were written to the socket; without a limit, when they end
}

// Requests returns the number of all requests.
func (c Counts) Requests() int { return c.Gets + c.MissingGets + c.Heads + c.Others }

// Server is a simulated S3. Its methods are safe for concurrent use.
type Server struct {
	*nodes.Server
	options Options

	mu      sync.Mutex
	objects map[string]pattern.Object // by key
	content map[string][]byte         // of the objects that have no pattern
	counts  Counts
	running int // answers that have not ended
}

// New returns a server that is only an http.Handler, for a caller with its own listener.
func New(o Options) *Server {
	return &Server{options: o, objects: map[string]pattern.Object{}, content: map[string][]byte{}}
}

// Start starts a server at an address. The caller closes it.
func Start(address string, o Options) (s *Server, err error) {
	s = New(o)
	s.Server, err = nodes.Serve(address, s)
	return s, err
}

// Buckets returns nodes.Options.Buckets for this server. cache has the keys of the bucket's section cache.
func (s *Server) Buckets(cache string) string {
	return fmt.Sprintf(`
  - name: %[1]s
    path_prefix: /%[1]s
    anonymous_lists: true
    s3: {bucket: %[1]s, region: us-east-1, endpoint: %[2]q, anonymous: true, path_style: true}
    auth: {enabled: false}
    cache: {%[3]s}
`, Bucket, s.URL, cache)
}

// Put adds the first version of an object and returns it.
func (s *Server) Put(key string, size int64) pattern.Object { return s.PutVersion(key, size, 1) }

// PutVersion adds or replaces an object and returns it. Each version has its own bytes and ETag.
func (s *Server) PutVersion(key string, size int64, version int) pattern.Object {
	object := Object(key, size)
	object.Version = strconv.Itoa(version)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.objects[key] = object
	return object
}

// PutContent adds an object with the given bytes. It must not be replaced.
func (s *Server) PutContent(key string, content []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.objects[key], s.content[key] = Object(key, int64(len(content))), content
}

// Object returns the object that Put adds.
func Object(key string, size int64) pattern.Object {
	return pattern.Object{Bucket: Bucket, Key: key, Version: "1", Size: size}
}

// Counts returns the counts since the last Reset or Settle.
func (s *Server) Counts() Counts {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.counts
}

// Reset returns the counts, and sets them to zero.
func (s *Server) Reset() Counts {
	s.mu.Lock()
	defer s.mu.Unlock()
	counts := s.counts
	s.counts = Counts{}
	return counts
}

// Settle waits until S3 has been idle for the given time, so that background fetches are counted too. It returns the
// counts since the last call.
func (s *Server) Settle(ctx context.Context, idle time.Duration) (Counts, error) {
	for {
		s.mu.Lock()
		before, wasIdle := s.counts, s.running == 0
		s.mu.Unlock()
		if err := nodes.Pause(ctx, idle); err != nil {
			return Counts{}, err
		}
		s.mu.Lock()
		settled := wasIdle && s.counts == before
		if settled {
			s.counts = Counts{}
		}
		s.mu.Unlock()
		if settled {
			return before, nil
		}
	}
}

// begin counts a request.
func (s *Server) begin(method, key string, exists bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running++
	switch {
	case method == http.MethodHead:
		s.counts.Heads++
	case method != http.MethodGet || key == "":
		s.counts.Others++
	case exists:
		s.counts.Gets++
	default:
		s.counts.MissingGets++
	}
}

func (s *Server) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running--
}

func (s *Server) countBytes(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts.Bytes += int64(n)
}
