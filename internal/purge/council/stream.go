package council

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// stream is raft's network layer. Incoming connections come from ServeConn, and outgoing connections from the field
// dial. The addresses that raft uses are raft ids, which are resolved to network addresses when dialing.
type stream struct {
	id       string
	dial     func(ctx context.Context, id string) (net.Conn, error)
	incoming chan net.Conn
	closing  chan struct{}
	once     sync.Once

	mu    sync.Mutex
	open  map[*streamConn]struct{} // the open connections; nil once the stream is closed
	quiet int                      // counts active calls of silence(true); above 0, connections are refused
}

func newStream(id string, dial func(context.Context, string) (net.Conn, error)) *stream {
	return &stream{
		id: id, dial: dial, incoming: make(chan net.Conn), closing: make(chan struct{}),
		open: make(map[*streamConn]struct{}),
	}
}

// deliver passes an incoming connection to raft, and returns when raft has closed the connection.
func (s *stream) deliver(conn net.Conn) {
	t, ok := s.track(conn)
	if !ok {
		return
	}
	select {
	case s.incoming <- t:
		<-t.ended
	case <-s.closing:
		conn.Close()
	}
}

// Accept implements net.Listener.
func (s *stream) Accept() (net.Conn, error) {
	select {
	case conn := <-s.incoming:
		return conn, nil
	case <-s.closing:
		return nil, net.ErrClosed
	}
}

// Dial implements raft.StreamLayer.
func (s *stream) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	conn, err := s.dial(ctx, string(address))
	if err != nil {
		return nil, err
	}
	t, ok := s.track(conn)
	if !ok {
		return nil, net.ErrClosed
	}
	return t, nil
}

// silence(true) closes all raft connections, and refuses new connections until the matching call of silence(false).
func (s *stream) silence(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !on {
		s.quiet--
		return
	}
	s.quiet++
	for t := range s.open {
		t.Conn.Close()
	}
	if s.open != nil {
		clear(s.open)
	}
}

// Close implements net.Listener. It also closes every connection, because raft does not
// close the ones that it has accepted.
func (s *stream) Close() error {
	s.once.Do(func() { close(s.closing) })
	s.mu.Lock()
	open := s.open
	s.open = nil
	s.mu.Unlock()
	for t := range open {
		t.Conn.Close()
	}
	return nil
}

// Addr implements net.Listener.
func (s *stream) Addr() net.Addr { return address(s.id) }

func (s *stream) track(conn net.Conn) (*streamConn, bool) {
	t := &streamConn{Conn: conn, of: s, ended: make(chan struct{})}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open == nil || s.quiet > 0 {
		conn.Close()
		return nil, false
	}
	s.open[t] = struct{}{}
	return t, true
}

// streamConn is a connection that a stream keeps track of, so that stream.Close and stream.silence can close it.
type streamConn struct {
	net.Conn
	of    *stream
	once  sync.Once
	ended chan struct{} // closed by Close
}

func (t *streamConn) Close() error {
	t.of.mu.Lock()
	delete(t.of.open, t)
	t.of.mu.Unlock()
	t.once.Do(func() { close(t.ended) })
	return t.Conn.Close()
}

// address is a raft id as a net.Addr.
type address string

func (a address) Network() string { return "council" }
func (a address) String() string  { return string(a) }
