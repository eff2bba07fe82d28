package peer

import (
	"time"

	"rookery/internal/object"
)

const (
	// shortestPause is the least time between two reads that counts as a pause.
	shortestPause = 100 * time.Millisecond
	// backoffFrom is how long a body's reader must have paused, in total, before the client allows for TCP's
	// exponential backoff. After pauses of this length, the sender may wait longer than resumeAfter before it
	// retransmits a packet.
	backoffFrom = time.Second
	// maxBackoff is the longest time that TCP waits before it sends a packet again.
	maxBackoff = 2 * time.Minute
	// resumeAfter is a short read timeout. It applies to a body whose reader has paused for at least backoffFrom in
	// total. If no bytes arrive within resumeAfter, the rest of the body is requested on another connection.
	resumeAfter = 2 * keepaliveInterval
)

// readerPauses records how long the reader of a body has paused.
//
// While a reader pauses, the full receive buffer may drop the last packets. The sender retransmits them with
// exponential backoff, and is not notified when there is room again. So after a pause the connection may stay silent
// for as long as the pause lasted, even though the node is healthy.
type readerPauses struct {
	isResumable bool      // the rest of the body can be requested again
	since       time.Time // the end of the last read; zero during a read
	total       time.Duration
}

// end is called before each read. If the time since the previous read is at least shortestPause, end adds that time to
// p.total.
func (p *readerPauses) end(now func() time.Time) {
	if p.since.IsZero() {
		return
	}
	if pause := now().Sub(p.since); pause >= shortestPause {
		p.total = min(p.total+pause, maxBackoff)
	}
	p.since = time.Time{}
}

// shouldResume reports whether the body should continue on another connection if no bytes arrive on its current
// connection.
func (p *readerPauses) shouldResume() bool { return p.isResumable && p.total >= backoffFrom }

// patience returns how long the client waits for more bytes on the connection. The argument usual is the timeout that
// applies if the reader has not paused.
func (p *readerPauses) patience(usual time.Duration) time.Duration {
	switch {
	case p.total < backoffFrom:
		return usual
	case p.isResumable:
		return resumeAfter
	}
	return usual + p.total
}

// isResumable reports whether the rest of a body can be requested again. A variant (an object that a node derives from
// another object) cannot be resumed, because the node may generate different bytes the second time.
func (h *head) isResumable(req *object.ReadRequest) bool {
	if h.outcome == object.Bypass || req.Key.Variant != "" {
		return false
	}
	if req.Pin != nil {
		return req.Pin.Strong()
	}
	return h.info.Strong()
}
