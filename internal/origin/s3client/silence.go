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

// silence is the timeout for an origin that sends nothing. Time spent waiting for a slow reader does not count.
//
// A read on a connection of roundtrip.Pool enforces the timeout with that connection's deadline. All other waits need a
// timer, which runs only while the Client waits for the origin.
type silence struct {
	limit       time.Duration
	timer       *time.Timer // nil until startTimer is called
	hasFailover bool        // see Call.Failover
	// long is a longer timeout that replaces limit while S3 works on a slow operation, such as a list or a copy. At
	// other times long is 0.
	long atomic.Int64

	mu        sync.Mutex    // keeps an extension from restarting the timer after the response has begun
	due       time.Time     // when the wait for the response's header times out
	queue     Queue         // Call.Queue; nil if the timeout cannot be extended
	extension time.Duration // how much further due may be moved
	isInBody  bool          // the response's header has been checked
}

const (
	// A request that waits in S3's queue has its timeout extended in steps of queueStep, up to queueFactor times the
	// timeout.
	queueFactor = 3
	queueStep   = time.Second
)

// init begins the wait for a response.
func (s *silence) init(call *Call, timeout, long time.Duration) {
	if s.hasFailover = call.Failover != nil; s.hasFailover {
		s.limit = min(FailoverAfter, timeout)
	} else {
		s.limit, s.queue = timeout, call.Queue
	}
	s.due, s.extension = time.Now().Add(s.limit), min(long, queueFactor*s.limit)-s.limit
}

// deadline returns when a wait that began at since times out. All waits for the header share one deadline. Each wait
// for more of the body has its own.
func (s *silence) deadline(since, now time.Time) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isInBody {
		return since.Add(s.limit)
	}
	return s.headerDeadline(now)
}

// headerDeadline returns s.due, after extending it if it has passed while the request is in S3's queue. The caller
// holds mu.
func (s *silence) headerDeadline(now time.Time) time.Time {
	mayExtend := s.extension >= queueStep && s.queue != nil
	if !now.Before(s.due) && mayExtend && s.queue.IsQueued() {
		s.due, s.extension = now.Add(queueStep), s.extension-queueStep
	}
	return s.due
}

// startTimer arms the timer for the first time.
func (s *silence) startTimer(giveUp func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.timer = time.AfterFunc(time.Until(s.due), func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if now := time.Now(); !s.isInBody && s.headerDeadline(now).After(now) {
			s.timer.Reset(s.due.Sub(now))
		} else {
			giveUp()
		}
	})
}

// beginBody ends the wait for the response's header.
func (s *silence) beginBody() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isInBody = true
	s.disarm()
}

// arm restarts the timer, if there is one.
func (s *silence) arm() {
	if s.timer != nil {
		s.timer.Reset(max(s.limit, time.Duration(s.long.Load())))
	}
}

func (s *silence) disarm() {
	if s.timer != nil {
		s.timer.Stop()
	}
}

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
