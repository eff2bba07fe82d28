package s3client

import (
	"context"
	"errors"
	"io"
	"net/http/httptrace"
	"sync/atomic"
	"time"

	"rookery/internal/lib/sockets"
)

var errAttemptEnded = errors.New("the connection to S3 has ended")

// These are the states of an attempt. The first Read changes attemptUnread to attemptReading. The method end changes
// either of those states to attemptEnded.
const (
	attemptUnread int32 = iota
	attemptReading
	attemptEnded
)

// attempt is one try to send a write. It acts as the request's body, and records how much of the request was sent.
// net/http reads it on a separate goroutine, even after RoundTrip has returned.
type attempt struct {
	upload  *upload
	silence *silence
	cancel  context.CancelCauseFunc // cancels the request to S3

	// conn and reused are set before net/http calls Read.
	conn   *lenientConn // nil until there is a connection, and for an empty body
	reused bool         // conn had already served an earlier request

	state     atomic.Int32
	ended     chan struct{}
	given     atomic.Int64 // how many bytes of the body net/http has read
	answered  atomic.Bool  // S3 has begun a response, which may be a "100 Continue"
	continued atomic.Bool  // S3 has sent a "100 Continue"
}

func newAttempt(body *upload, x *exchange) *attempt {
	return &attempt{upload: body, silence: &x.silence, cancel: x.cancel, ended: make(chan struct{})}
}

// observe returns a context whose httptrace hooks record the attempt's progress.
func (a *attempt) observe(ctx context.Context) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn:              a.gotConn,
		GotFirstResponseByte: func() { a.answered.Store(true) },
		Got100Continue:       func() { a.continued.Store(true) },
	})
}

// gotConn is called when net/http has a connection for the request. It aborts the write if Write.CheckBegin now forbids
// it, and otherwise prepares the connection for the upload. All waits (for a request slot, the credentials and the
// connection) are over at this point, so this is the last chance to stop the write before it reaches S3. For a request
// with a body, gotConn runs only once, because net/http cannot repeat such a request.
func (a *attempt) gotConn(info httptrace.GotConnInfo) {
	if err := a.upload.w.CheckBegin(); err != nil {
		a.cancel(err)
		info.Conn.Close() // otherwise net/http would write the request before it notices the cancellation
		return
	}
	if a.upload.w.Length == 0 {
		return
	}
	if a.conn, a.reused = sockets.Find[*lenientConn](info.Conn), info.Reused; a.conn != nil {
		a.conn.beginUpload(a)
	}
}

// Read passes the client's body to net/http. The timeout for S3 runs only between calls of Read, so that the wait for
// the client does not count against S3.
func (a *attempt) Read(p []byte) (int, error) {
	// net/http reads once more after the last byte, perhaps after S3 has responded. An error would then make it close
	// the connection, and cut a response that streams.
	if length := a.upload.w.Length; length > 0 && a.given.Load() == length {
		return 0, io.EOF
	}
	if a.state.Load() == attemptUnread && a.answered.Load() && !a.continued.Load() {
		a.awaitEnd()
	}
	if a.state.CompareAndSwap(attemptUnread, attemptReading); a.state.Load() == attemptEnded {
		return 0, errAttemptEnded
	}
	a.silence.disarm()
	n, err := a.upload.readAt(p, a.given.Load())
	a.silence.arm()
	if a.conn != nil && a.conn.isClosed() { // S3 cannot receive these bytes, so do not count them as sent
		return 0, errAttemptEnded
	}
	a.given.Add(int64(n))
	return n, err
}

// awaitEnd delays the first read of the body until the attempt has ended. Read calls it if S3 has already responded to
// the header alone. net/http would still send the body in that case, unless S3 closes the connection, and the body
// would then be lost for a retry. The wait is limited, because S3 may need the body to finish its response.
func (a *attempt) awaitEnd() {
	late := time.NewTimer(earlyAnswer)
	defer late.Stop()
	select {
	case <-a.ended:
	case <-late.C:
	}
}

// end makes further reads fail, and reports whether another attempt can read the body from its start. A second call
// does nothing and returns false.
func (a *attempt) end() (repeatable bool) {
	before := a.state.Swap(attemptEnded)
	if before == attemptEnded {
		return false
	}
	close(a.ended)
	if a.conn != nil {
		a.conn.endUpload(a)
	}
	return a.upload.failed() == nil && (before == attemptUnread || a.upload.keeps)
}

// isIncomplete reports whether a part of the body is certain not to have reached S3. Call it only after the attempt has
// ended.
func (a *attempt) isIncomplete() bool {
	given, length := a.given.Load(), a.upload.w.Length
	isUnreadStream := length < 0 && given == 0 && !a.upload.keeps
	return given < length || isUnreadStream
}
