package s3demo

import (
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/johannesboyne/gofakes3"
)

// Server is a running demo S3.
type Server struct {
	// URL is the endpoint for path-style requests.
	URL string

	http   *http.Server
	served sync.WaitGroup
}

// Start listens on address, such as "127.0.0.1:9000"; port 0 chooses a free one. The caller
// closes the server. Errors name the address.
func Start(address string) (*Server, error) {
	handler, err := Handler()
	if err != nil {
		return nil, err
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("the demo's S3 cannot listen: %w", err)
	}
	s := &Server{
		URL: "http://" + listener.Addr().String(),
		// gofakes3 writes some headers twice, and net/http would log that for each request.
		http: &http.Server{Handler: handler, ReadHeaderTimeout: 10 * time.Second, ErrorLog: log.New(io.Discard, "", 0)},
	}
	// The error of Serve is always ErrServerClosed.
	s.served.Go(func() { _ = s.http.Serve(listener) })
	return s, nil
}

// Close cuts every connection and frees the port.
func (s *Server) Close() error {
	err := s.http.Close()
	s.served.Wait()
	return err
}

// Handler returns the handler of the demo's S3, with only the samples in it.
func Handler() (http.Handler, error) {
	b, err := newBackend()
	if err != nil {
		return nil, err
	}
	// There is no limit for clock skew, so that the demo works on a machine with a wrong clock.
	return front{backend: b, next: gofakes3.New(b, gofakes3.WithTimeSkewLimit(0)).Server()}, nil
}
