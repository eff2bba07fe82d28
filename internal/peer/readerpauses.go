package peer

import (
	"time"

	"rookery/internal/object"
)

const (
	// shortestPause is the least time between two reads that counts as a pause.
	shortestPause = 100 * time.Millisecond
	// backoffFrom is a threshold for the total time that a body's reader has paused. From this total on, the sender's
	// TCP retransmission delay may have grown beyond resumeAfter.
	backoffFrom = time.Second
	// maxBackoff is the longest time that TCP waits before it sends a packet again.
	maxBackoff = 2 * time.Minute
	// resumeAfter is how long the client waits for more bytes of a body once the body's reader has paused for
	// backoffFrom in total. If none arrive, the rest of the body is requested on another connection.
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

// end adds the time since the last read to the total, if that was a pause. It is called before each read.
func (p *readerPauses) end(now func() time.Time) {
	if p.since.IsZero() {
		return
	}
	if pause := now().Sub(p.since); pause >= shortestPause {
		p.total = min(p.total+pause, maxBackoff)
	}
	p.since = time.Time{}
}

// shouldResume reports whether the body should continue on another connection if this one is silent.
func (p *readerPauses) shouldResume() bool { return p.isResumable && p.total >= backoffFrom }

// patience returns how long the connection may be silent. usual is the limit if the reader has not paused.
func (p *readerPauses) patience(usual time.Duration) time.Duration {
	switch {
	case p.total < backoffFrom:
		return usual
	case p.isResumable:
		return resumeAfter
	}
	return usual + p.total
}

// isResumable reports whether the rest of a body can be requested again. That is not possible for a variant, because
// the node may generate different bytes the second time.
func (h *head) isResumable(req *object.ReadRequest) bool {
	if h.outcome == object.Bypass || req.Key.Variant != "" {
		return false
	}
	if req.Pin != nil {
		return req.Pin.Strong()
	}
	return h.info.Strong()
}
