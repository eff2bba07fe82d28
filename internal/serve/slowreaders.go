package serve

import (
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/object"
)

const (
	// minSlowWait is how long a request must have waited before it may be ended for others. It is longer than usual
	// packet loss lasts.
	minSlowWait = 10 * time.Second
	// endWithin is how long an ended wait may go on before its connection is closed.
	endWithin = time.Second
)

// SlowReaders holds the requests that wait for their clients to send or to read on, and those that wait for memory. A
// client may pause for as long as it likes (a training loop, a media player) until a resource runs short. Then the
// request that has waited longest, of those that hold the resource, is aborted. Safe for concurrent use.
type SlowReaders struct {
	now   func() time.Time
	count atomic.Int64 // len(all), readable without the lock
	mu    sync.Mutex
	all   map[*SlowReader]struct{}
}

// SlowReader is the client of one request, in one direction.
type SlowReader struct {
	// Conn, if not nil, is closed when end has no effect. HTTP/2 cannot reset a stream while its socket is full.
	Conn io.Closer

	limits     *Limits // nil after Detach
	isSender   bool    // the request waits for its own body
	isDocument bool    // the body is in the node's memory for documents
	atS3       bool    // the body comes from S3, so it may hold memory
	// holdsS3: the body keeps its connection to S3 during a pause. Stored ones with a strong ETag give it up.
	holdsS3 bool
	end     func()      // aborts the wait, and does not block
	ended   atomic.Bool // end was called

	// Guarded by SlowReaders.mu:

	since   time.Time
	closing *time.Timer // closes Conn; nil unless the wait was ended
}

// SetSender makes a new r the sender of x's body. end must abort a blocked read.
func (r *SlowReader) SetSender(x *Exchange, end func()) {
	r.limits, r.end, r.isSender = &x.limits, end, true
}

// Reset makes r the reader of x's response. end must abort a blocked write.
func (r *SlowReader) Reset(x *Exchange, end func()) {
	r.limits, r.end, r.isDocument = &x.limits, end, x.Event.IsDocument && x.body != nil
	r.atS3 = x.Event.Source == object.SourceOrigin || x.Event.OwnerSource == object.SourceOrigin
	r.holdsS3 = r.atS3 && (x.Event.Outcome == object.Bypass || x.found == nil || !x.found.Info.Strong())
	r.ended.Store(false)
}

// Detach is for a reader that outlives its exchange. The server calls it before it uses the exchange again.
func (r *SlowReader) Detach() { r.limits, r.isDocument, r.atS3, r.holdsS3 = nil, false, false, false }

// WasEnded reports whether the request was aborted to free its resources.
func (r *SlowReader) WasEnded() bool { return r.ended.Load() }

func (r *SlowReader) isOf(b *Bucket) bool { return r.limits != nil && r.limits.route == b.routeState }

// SlowReaders returns the requests that wait.
func (c *Core) SlowReaders() *SlowReaders { return c.slow }

// Len returns how many requests wait.
func (s *SlowReaders) Len() int { return int(s.count.Load()) }

// NewSlowReaders returns an empty set.
func NewSlowReaders(now func() time.Time) *SlowReaders {
	return &SlowReaders{now: now, all: make(map[*SlowReader]struct{})}
}

// Enter adds a request that waits. The caller must call Leave afterwards.
func (s *SlowReaders) Enter(r *SlowReader) { s.EnterBehind(r, 0) }

// EnterBehind is Enter for a request that counts as if it had waited for some time already.
func (s *SlowReaders) EnterBehind(r *SlowReader, behind time.Duration) {
	since := s.now().Add(-behind)
	s.mu.Lock()
	defer s.mu.Unlock()
	r.since = since
	s.all[r] = struct{}{}
	s.count.Store(int64(len(s.all)))
}

// Leave removes a request. After it returns r.end is not called any more.
func (s *SlowReaders) Leave(r *SlowReader) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.all, r)
	s.count.Store(int64(len(s.all)))
	if r.closing != nil {
		r.closing.Stop()
		r.closing = nil
	}
}

// endSlowest aborts the request that has waited longest, of those that fit. It returns that request's limits, and
// whether there was one.
func (s *SlowReaders) endSlowest(fits func(*SlowReader) bool) (of *Limits, found bool) {
	if s.count.Load() == 0 {
		return nil, false
	}
	now := s.now()
	s.mu.Lock()
	defer s.mu.Unlock()
	var slowest *SlowReader
	for r := range s.all {
		if now.Sub(r.since) >= minSlowWait && (slowest == nil || r.since.Before(slowest.since)) && fits(r) {
			slowest = r
		}
	}
	if slowest == nil {
		return nil, false
	}
	delete(s.all, slowest) // so that it is ended only once
	s.count.Store(int64(len(s.all)))
	slowest.ended.Store(true)
	slowest.end()
	if conn := slowest.Conn; conn != nil {
		slowest.closing = time.AfterFunc(endWithin, func() { _ = conn.Close() }) // its error no longer matters
	}
	return slowest.limits, true
}

// makeRoom aborts the request that has waited longest, of those that fit, and reports whether there was one.
func (s *SlowReaders) makeRoom(fits func(*SlowReader) bool) bool {
	_, found := s.endSlowest(fits)
	return found
}

// endAll aborts all requests that fit and have waited long enough, and reports whether there was one.
func (s *SlowReaders) endAll(fits func(*SlowReader) bool) (found bool) {
	for s.makeRoom(fits) {
		found = true
	}
	return found
}

// relieve ends the stalled responses that may have caused the error of another request. b may be nil.
func (s *SlowReaders) relieve(err error, b *Bucket) {
	switch {
	case errors.Is(err, object.ErrBusy): // the memory limit or a queue is full
		s.makeRoom(readsFromS3)
	case errors.Is(err, object.ErrNoSlot) && b != nil: // the oldest bodies need not be those that hold the slots
		s.endAll(func(r *SlowReader) bool { return r.holdsS3 && r.isOf(b) })
	}
}

func anyReader(*SlowReader) bool { return true }

func readsFromS3(r *SlowReader) bool { return r.atS3 }

func readsDocument(r *SlowReader) bool { return r.isDocument }

// spareS3 ends a slow response if such responses hold more than half of a bucket's connections to S3.
func (s *SlowReaders) spareS3(b *Bucket) {
	if b.S3Connections == 0 || s.count.Load() <= int64(b.S3Connections/2) {
		return
	}
	fits := func(r *SlowReader) bool { return r.holdsS3 && r.isOf(b) }
	if s.number(fits) > b.S3Connections/2 {
		s.makeRoom(fits)
	}
}

func (s *SlowReaders) number(fits func(*SlowReader) bool) (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for r := range s.all {
		if fits(r) {
			n++
		}
	}
	return n
}

// EndSlowest aborts the request that has waited longest, to make room for a connection or a request.
func (s *SlowReaders) EndSlowest() bool { return s.makeRoom(anyReader) }
