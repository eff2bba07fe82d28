package peer

import (
	"time"

	"rookery/internal/object"
)

const (
	// shortestPause is the least time between two reads that counts as a pause.
	shortestPause = 100 * time.Millisecond
	// backoffFrom is the sum of pauses from which the sender's backoff may be longer than resumeAfter.
	backoffFrom = time.Second
	// maxBackoff is the longest time that TCP waits before it sends a packet again.
	maxBackoff = 2 * time.Minute
	// resumeAfter is the silence after which a body whose reader has paused is continued on another connection.
	resumeAfter = 2 * keepaliveInterval
)

// readerPauses records how long the reader of a body has not read.
//
// A full receive buffer may drop the last packets that TCP has asked for. The sender repeats them at intervals that
// double, and cannot be told when there is room again. So after a pause the connection may be silent for as long
// again, which says nothing about its node.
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

// patience returns how long the connection may be silent. usual is the time without pauses.
func (p *readerPauses) patience(usual time.Duration) time.Duration {
	switch {
	case p.total < backoffFrom:
		return usual
	case p.isResumable:
		return resumeAfter
	}
	return usual + p.total
}

// isResumable reports whether the rest of a body can be requested again. That of a variant cannot, because the node
// may make it again with other bytes.
func (h *head) isResumable(req *object.ReadRequest) bool {
	if h.outcome == object.Bypass || req.Key.Variant != "" {
		return false
	}
	if req.Pin != nil {
		return req.Pin.Strong()
	}
	return h.info.Strong()
}
