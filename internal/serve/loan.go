package serve

import (
	"sync"
	"time"
)

// loan is the time for which the node waits for S3 on a request's goroutine, without selecting on Done. That saves a
// miss a goroutine of its own. If the client leaves meanwhile, the goroutine cannot return before S3 has responded, so
// the request stops counting against the limits instead.
type loan struct {
	limits  *Limits
	gone    func()
	stop    func() bool
	leaving sync.Once
	left    time.Time // when the client left, which ends the request for the log and the metrics
}

// Lend begins a loan, and reports whether it has. It refuses if the request has a time limit, or if only the
// connection's context shows that the client has left. gone is called when the client has left, until TakeBack. Only
// the request's goroutine calls these two methods.
func (c *requestContext) Lend(gone func()) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	isFree := c.watch != nil && c.within == 0 && c.waited == nil
	if isFree {
		c.loan.gone = gone
		c.loan.stop = c.watch(c.loan.leave)
	}
	return isFree
}

// TakeBack ends a loan. If the client has left meanwhile, it ends the context and returns its error.
func (c *requestContext) TakeBack() error {
	if c.loan.stop() {
		return nil
	}
	c.loan.leave()
	c.loan.limits.core.inFlight.Add(1) // finish subtracts it
	c.Done()
	c.close()
	return c.Err()
}

func (l *loan) leave() {
	l.leaving.Do(func() {
		l.gone()
		l.left = l.limits.core.Now()
		l.limits.core.inFlight.Add(-1)
		l.limits.freeSlot()
		l.limits.request.Disown()
	})
}
