package zones

import (
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"

	"rookery/internal/e2e/nodes"
	"rookery/internal/pattern"
)

const bucket = "bench"

// s3 has an object of every name SIZE/NUMBER. It counts what each zone requests.
type s3 struct {
	*nodes.Server
	network  *network
	requests atomic.Int64
	bytes    [zones]atomic.Int64 // sent to each zone
}

func serveS3(n *network) (*s3, error) {
	s := &s3{network: n}
	var err error
	s.Server, err = nodes.Serve(n.host()+":0", s)
	return s, err
}

// ServeHTTP answers a node.
func (s *s3) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimPrefix(r.URL.Path, "/"+bucket+"/")
	digits, _, _ := strings.Cut(name, "/")
	size, err := strconv.ParseInt(digits, 10, 64)
	if err != nil {
		http.NotFound(w, r) // such as a probe of the circuit breaker
		return
	}
	s.requests.Add(1)
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	for zone := range s.bytes {
		if s.network.zone(zone) == host {
			w = &counted{w, &s.bytes[zone]}
		}
	}
	nodes.ServeObject(w, r, name, pattern.Object{Bucket: bucket, Key: name, Version: "1", Size: size}.Reader())
}

type counted struct {
	http.ResponseWriter
	bytes *atomic.Int64
}

// Write counts the bytes that were sent.
func (c *counted) Write(p []byte) (int, error) {
	n, err := c.ResponseWriter.Write(p)
	c.bytes.Add(int64(n))
	return n, err
}
