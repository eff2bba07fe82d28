package s3client

import (
	"context"
	"net/http"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/object"
)

// silence is a timer that runs only while the client waits for the origin. The time of a slow
// reader does not count.
type silence struct {
	limit time.Duration
	timer *time.Timer
	// long replaces limit while S3 has a request that may take long; otherwise it is 0.
	long atomic.Int64

	mu       sync.Mutex  // keeps the timer from being armed again after the response
	isQueued func() bool // nil if the request gets no more time
}

const (
	// A request in S3's queue gets up to queueFactor times the timeout, in steps of queueStep.
	queueFactor = 3
	queueStep   = time.Second
)

type queueKey struct{}

// WithQueue returns a context for a request that outlasts the timeout while isQueued reports that S3 is still working
// through earlier ones. S3 would finish it anyway, and a retry would go to the end of the queue. LongTimeout bounds
// this.
func WithQueue(ctx context.Context, isQueued func() bool) context.Context {
	return context.WithValue(ctx, queueKey{}, isQueued)
}

// start arms the timer for the first time.
func (s *silence) start(ctx context.Context, long time.Duration, giveUp func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !HasFailover(ctx) {
		s.isQueued, _ = ctx.Value(queueKey{}).(func() bool)
	}
	left := min(long, queueFactor*s.limit) - s.limit
	s.timer = time.AfterFunc(s.limit, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if left -= queueStep; left >= 0 && s.isQueued != nil && s.isQueued() {
			s.timer.Reset(queueStep)
		} else {
			giveUp()
		}
	})
}

// leaveQueue is called when the response has begun.
func (s *silence) leaveQueue() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isQueued = nil
}

func (s *silence) arm()    { s.timer.Reset(max(s.limit, time.Duration(s.long.Load()))) }
func (s *silence) disarm() { s.timer.Stop() }

// allowLong returns the context for a request about which S3 may be silent for a longer time. That time begins when the
// request has been sent, so an S3 that cannot be reached fails as soon as for other requests.
func (s *silence) allowLong(ctx context.Context, long time.Duration) context.Context {
	if long <= s.limit || HasFailover(ctx) {
		return ctx
	}
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) {
			if isResent := s.long.Swap(0) != 0; isResent {
				s.arm()
			}
		},
		WroteRequest: func(sent httptrace.WroteRequestInfo) {
			if sent.Err == nil {
				s.long.Store(int64(long))
				s.arm()
			}
		},
	})
}

// mayTakeLong reports whether S3's work for a request grows with the data that it has: a list, a copy, the completion
// of an upload, or DeleteObjects.
func mayTakeLong(w *object.Write) bool {
	switch w.Method {
	case http.MethodPut:
		return IsCopy(w)
	case http.MethodPost:
		return !ignoresBody(w)
	}
	return w.Method == http.MethodGet && !mayBeContent(w)
}

// IsCopy reports whether a write is CopyObject or UploadPartCopy.
func IsCopy(w *object.Write) bool { return w.Method == http.MethodPut && ignoresBody(w) }
