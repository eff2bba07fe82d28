package peer

import (
	"cmp"
	"container/list"
	"context"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/lib/bufferpool"
	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/obs/trace"
)

// Handler serves the requests of other nodes, using this node's own cache or S3. It never asks a third node.
type Handler interface {
	// Perform executes one operation. The result follows the contract of object.Result, and the server closes its Body.
	// ctx ends when the client disconnects, when the client's time limit is over, or when the server closes. Perform
	// and any Read of the Body must then stop blocking. If the operation names a version (it has a Pin), the result
	// must have Info.Version and Info.PurgeIndex. Perform is called concurrently.
	Perform(ctx context.Context, op peerop.Operation) (*object.Result, error)
}

// ServerOptions configure a Server. Listener, Identity, Self, Member and Handler
// must be set.
type ServerOptions struct {
	Listener    net.Listener // a plain TCP listener; the server adds TLS, and closes the listener
	Identity    *Identity
	Self        string // this node's name
	Fingerprint string // a fingerprint of the ring's fixed parameters
	// CouncilID returns the council that this node belongs to, or zero. Nodes of different councils do not exchange
	// objects. CouncilID must not block. If it is nil, the node has no council.
	CouncilID func() [16]byte
	// Member reports whether a node belongs to the cluster. It is called for each handshake
	// and each request, and must not block.
	Member  func(node string) bool
	Handler Handler
	// Hit serves one request of a batch. If the request is a cache hit within the given size limit, Hit returns the
	// same result as Handler would. Otherwise it returns nil. It must not wait for S3 or another node. If Hit is nil,
	// the server accepts no batches.
	Hit func(req *object.ReadRequest, most int64) *object.Result
	// Council serves a connection of the council's protocol, and closes the connection. node is the caller's name,
	// which the server has checked against the caller's certificate; Council must check that this node name belongs to
	// a member. For as long as Council runs, the server watches the connection, and closes it at shutdown. Council must
	// return once that watch is no longer needed, or soon after the connection is closed. If Council is nil, the server
	// closes connections of this protocol.
	Council func(conn net.Conn, node string)
	// HTTP serves a connection for HTTP requests, with the same contract as Council.
	HTTP func(conn net.Conn, node string)

	MaxConns int // limit on connections from nodes; further connections are closed at once; 0: 4096
	// MaxHandshakes limits the connections that are not authenticated yet. When a new connection exceeds the limit, the
	// server closes the oldest unauthenticated connection, so that idle unauthenticated connections cannot lock nodes
	// out. The default is 1024.
	MaxHandshakes int
	MaxResponses  int           // limit on concurrent responses; more requests get object.ErrBusy; 0: none
	BufferBytes   int64         // buffer memory above which responses get small buffers; 0: no limit
	StallTimeout  time.Duration // time limit for a handshake, and for sending a frame; 0: 30 s
	IdleTimeout   time.Duration // how long a connection may be without a request; 0: 5 min
	ClearBodies   bool          // send bodies unencrypted; see ClientOptions.ClearBodies
	Unchecked     bool          // send bytes outside of TLS without CRCs, if the client asks for that

	// SendGate limits how many large bodies are sent at once; nil: no limit.
	SendGate interface{ Wait(context.Context) }

	// Tracer continues the traces of other nodes. If it is nil, the server adds no spans.
	Tracer  *trace.Tracer
	Log     *slog.Logger // nil: none
	Metrics *metrics.Set // must not be shared with another Server; nil: the server creates its own set

	keepalive time.Duration // lets tests override keepaliveInterval
}

// keepaliveInterval is the time between the keep-alive frames that an owner sends while it waits. The client's
// FirstByte must be several times as long.
const keepaliveInterval = 250 * time.Millisecond

// Server answers requests from other nodes on one listener.
type Server struct {
	opts      ServerOptions
	refusals  *refusals
	buffers   *bufferpool.Pool
	responses atomic.Int64 // number of responses in progress
	// maxConns and maxResponses are the current limits on connections and on concurrent responses. Bound changes them.
	maxConns, maxResponses atomic.Int64
	counters               *counters
	full                   *metrics.Counter
	shed                   *metrics.Counter
	dropped                *metrics.Counter

	ctx      context.Context // ends with Close
	cancel   context.CancelFunc
	draining chan struct{} // closed by Shutdown
	drain    func()
	done     chan struct{} // closed when all goroutines have ended

	mu       sync.Mutex
	sessions map[*session]struct{}
	nodes    int        // number of authenticated sessions
	shaking  *list.List // sessions that are not authenticated yet, oldest first
}

// Serve starts a server on the listener. The caller ends it with Shutdown or Close.
func Serve(o ServerOptions) *Server {
	o.MaxConns = cmp.Or(o.MaxConns, 4096)
	o.MaxHandshakes = cmp.Or(o.MaxHandshakes, 1024)
	o.keepalive = cmp.Or(o.keepalive, keepaliveInterval)
	o.StallTimeout = cmp.Or(o.StallTimeout, 30*time.Second)
	o.IdleTimeout = cmp.Or(o.IdleTimeout, 5*time.Minute)
	o.CouncilID = orNone(o.CouncilID)
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	o.Metrics = privateSet(o.Metrics)
	s := &Server{
		opts:     o,
		refusals: newRefusals(time.Now, o.Log),
		buffers:  newBuffers(o.BufferBytes, "server", o.Metrics),
		full:     o.Metrics.NewCounter("rookery_peer_connections_rejected_total"),
		shed:     o.Metrics.NewCounter(`rookery_limits_hit_total{limit="peer_answers"}`),
		dropped:  o.Metrics.NewCounter("rookery_peer_handshakes_dropped_total"),
		draining: make(chan struct{}),
		done:     make(chan struct{}),
		sessions: make(map[*session]struct{}),
		shaking:  list.New(),
	}
	s.Bound(o.MaxConns, o.MaxResponses)
	s.counters = newCounters(o.Metrics, "server", func() float64 { return float64(s.size()) })
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.drain = sync.OnceFunc(func() {
		close(s.draining)
		o.Listener.Close()
		s.each((*session).wake)
	})
	go s.run()
	return s
}

// Bound replaces MaxConns and MaxResponses. Connections and responses in progress continue.
func (s *Server) Bound(conns, responses int) {
	s.maxConns.Store(int64(conns))
	s.maxResponses.Store(int64(responses))
}

// Shutdown accepts no more connections and requests, and returns when the responses in progress are complete. If ctx
// ends first, Shutdown aborts those responses, waits for all goroutines, and returns ctx's error.
func (s *Server) Shutdown(ctx context.Context) error {
	s.drain()
	select {
	case <-s.done:
		return nil
	case <-ctx.Done():
		s.abort()
		<-s.done
		return ctx.Err()
	}
}

// Close aborts all responses and waits for all goroutines.
func (s *Server) Close() error {
	s.drain()
	s.abort()
	<-s.done
	return nil
}

func (s *Server) abort() {
	s.cancel()
	s.each(func(one *session) { one.frameConn.abort() })
}

// each calls f for all sessions.
func (s *Server) each(f func(*session)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for session := range s.sessions {
		f(session)
	}
}

func (s *Server) size() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.sessions)
}

// run accepts connections until the listener is closed, and waits for all sessions.
func (s *Server) run() {
	defer close(s.done)
	defer s.cancel()
	var sessions sync.WaitGroup
	defer sessions.Wait()
	var pause time.Duration
	for {
		raw, err := s.opts.Listener.Accept()
		if err != nil {
			// The most likely cause is a lack of file descriptors. Pause before trying again, so that some can be
			// closed.
			pause = min(max(2*pause, 5*time.Millisecond), time.Second)
			if !s.wait(pause) {
				return
			}
			s.opts.Log.Warn("accept a peer", "err", err)
			continue
		}
		pause = 0
		session := newSession(s, raw)
		if !s.admit(session) {
			s.full.Inc()
			raw.Close()
			continue
		}
		sessions.Go(func() {
			defer s.leave(session)
			session.run()
		})
	}
}

// wait waits for d. It returns false early if the server begins to shut down.
func (s *Server) wait(d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-s.draining:
		return false
	case <-timer.C:
		return true
	}
}

func (s *Server) admit(one *session) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.nodes >= int(s.maxConns.Load()) || s.ctx.Err() != nil {
		return false
	}
	s.sessions[one] = struct{}{}
	one.shaking = s.shaking.PushBack(one)
	if s.shaking.Len() > s.opts.MaxHandshakes {
		oldest := s.shaking.Front()
		s.shaking.Remove(oldest)
		oldest.Value.(*session).frameConn.abort()
		s.dropped.Inc()
	}
	return true
}

// authenticated records that a session's client has presented a valid certificate. It returns false if the limit on
// authenticated connections has been reached.
func (s *Server) authenticated(session *session) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.shaking.Remove(session.shaking)
	if s.nodes >= int(s.maxConns.Load()) {
		s.full.Inc()
		return false
	}
	s.nodes++
	session.counted = true
	return true
}

func (s *Server) leave(session *session) {
	if !session.handedOver {
		session.frameConn.abort()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.sessions, session)
	s.shaking.Remove(session.shaking)
	if session.counted {
		s.nodes--
	}
}
