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

// silence is the timeout for an origin that sends nothing. Its timer runs only while the Client waits for the origin.
// Time spent waiting for a slow reader does not count.
type silence struct {
	limit       time.Duration
	timer       *time.Timer
	hasFailover bool // see Call.Failover
	// long is a longer timeout that replaces limit while S3 works on a slow operation, such as a list or a copy. At
	// other times long is 0.
	long atomic.Int64

	mu       sync.Mutex  // keeps an extension from restarting the timer after the response has begun
	isQueued func() bool // Call.IsQueued; nil if the timeout cannot be extended
}

const (
	// A request that waits in S3's queue has its timeout extended in steps of queueStep, up to queueFactor times the
	// timeout.
	queueFactor = 3
	queueStep   = time.Second
)

// start arms the timer for the first time.
func (s *silence) start(call *Call, long time.Duration, giveUp func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hasFailover = call.Failover != nil
	if !s.hasFailover {
		s.isQueued = call.IsQueued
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

// leaveQueue stops any further extension of the timeout (see Call.IsQueued). It is called when the response has begun.
func (s *silence) leaveQueue() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isQueued = nil
}

func (s *silence) arm()    { s.timer.Reset(max(s.limit, time.Duration(s.long.Load()))) }
func (s *silence) disarm() { s.timer.Stop() }

// allowLong returns a context that raises the timeout to the parameter long, but only once the request has been sent.
// Until then the normal timeout applies, so an unreachable S3 is detected as quickly as for other requests.
func (s *silence) allowLong(ctx context.Context, long time.Duration) context.Context {
	if long <= s.limit || s.hasFailover {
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

// mayTakeLong reports whether the time that S3 needs for a request depends on the amount of stored data. That is true
// for a list, a copy, CompleteMultipartUpload and DeleteObjects.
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
