package congestion

import "time"

const (
	// A request has stalled if it has waited stallFactor times as long as the last successful request took, and at
	// least shortestStall.
	stallFactor, shortestStall = 4, 500 * time.Millisecond
	// Spare requests (see Request.IsSpare) pause after a request has stalled. The pause begins at shortestStallPause,
	// and quadruples with each further stall.
	shortestStallPause = time.Second
)

// StallsAfter returns how long a HEAD or GET waits for its response before the caller should call Stall.
func (c *Controller) StallsAfter(t *Ticket) time.Duration {
	return max(shortestStall, stallFactor*c.newestTook[t.request.Class])
}

// Stall reports whether a request is still waiting while the store has stopped responding to other requests too.
// Downloads for spare requests (see Request.IsSpare) may then be occupying all of the store's workers. Stall therefore
// pauses new spare requests, and the caller should cancel the running ones.
func (c *Controller) Stall(t *Ticket, now time.Time) bool {
	bucket := c.all.bucket
	if t.hasEnded || now.Sub(bucket.succeededAt) < now.Sub(t.began)/2 {
		return false
	}
	if now.Before(bucket.sparesFrom) {
		return true
	}
	if now.Sub(bucket.sparesFrom) > calmAfter {
		c.stallPause = 0
	}
	c.stallPause = min(max(shortestStallPause, 4*c.stallPause), calmAfter)
	bucket.sparesFrom = now.Add(c.stallPause)
	return true
}
