package congestion

import "time"

const (
	// A request has stalled if it has waited stallFactor times as long as the last successful request took. A wait of
	// less than shortestStall never counts as a stall.
	stallFactor, shortestStall = 4, 500 * time.Millisecond
	// Prefetches of parallel parts (see Request.IsSpare) pause after a request has stalled. The pause is
	// shortestStallPause at first, and quadruples with each further stall.
	shortestStallPause = time.Second
)

// StallsAfter returns how long the caller should wait for the response to a HEAD or GET before it calls Stall.
func (c *Controller) StallsAfter(t *Ticket) time.Duration {
	return max(shortestStall, stallFactor*c.newestTook[t.request.Class])
}

// Stall reports whether a request is still waiting while the store has stopped responding to other requests too. In
// that case, prefetches of parallel parts (see Request.IsSpare) may be occupying all of the store's workers. Stall
// therefore pauses new prefetches, and the caller should cancel the running ones.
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
