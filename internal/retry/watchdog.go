package retry

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"
)

// never is the due time of a request that needs no check.
const never = time.Duration(math.MaxInt64)

// watchdog has all open requests of a bucket. It calls their Watches when a check is due, and cancels them when the
// node closes. Its one timer runs only while a check is scheduled. A new request is rarely due before the older ones,
// so it rarely resets the timer. Safe for concurrent use.
type watchdog struct {
	node  context.Context // ends when the node closes
	epoch time.Time       // due times count from here

	mu      sync.Mutex
	open    []openRequest // in no order
	timer   *time.Timer
	firesAt time.Duration // never if the timer is not running
}

type openRequest struct {
	request *Request
	due     time.Duration // when the request is checked next
}

func (d *watchdog) start(node context.Context) {
	d.node, d.epoch, d.firesAt = node, time.Now(), never
	context.AfterFunc(node, d.cancelAll)
}

// add registers a new request, and cancels it if the node has closed. The request is not checked until it is scheduled.
func (d *watchdog) add(q *Request) {
	d.mu.Lock()
	defer d.mu.Unlock()
	q.index, d.open = len(d.open), append(d.open, openRequest{q, never})
	if d.node.Err() != nil {
		q.Cancel(nil)
	}
}

// remove undoes add. It may be called more than once.
func (d *watchdog) remove(q *Request) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if q.index < 0 {
		return
	}
	last := len(d.open) - 1
	d.open[last].request.index, d.open[q.index] = q.index, d.open[last]
	q.index, d.open = -1, slices.Delete(d.open, last, last+1)
}

// schedule sets the time of the request's next check. It replaces the time that was set before.
func (d *watchdog) schedule(q *Request, at time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if q.index >= 0 {
		d.open[q.index].due = at.Sub(d.epoch)
		d.fireBy(d.open[q.index].due)
	}
}

// fireBy makes the timer fire no later than due. The caller holds mu.
func (d *watchdog) fireBy(due time.Duration) {
	if due >= d.firesAt {
		return
	}
	d.firesAt = due
	if d.timer == nil {
		d.timer = time.AfterFunc(due-time.Since(d.epoch), d.checkDue)
		return
	}
	d.timer.Reset(due - time.Since(d.epoch))
}

// checkDue checks the requests that are due. A Watch that needs another check schedules it.
func (d *watchdog) checkDue() {
	var due []*Request
	d.mu.Lock()
	now, next := time.Since(d.epoch), never
	for i, open := range d.open {
		if open.due <= now {
			due, d.open[i].due = append(due, open.request), never
		}
		next = min(next, d.open[i].due)
	}
	d.firesAt = never
	d.fireBy(next)
	d.mu.Unlock()
	for _, q := range due {
		q.watch.Load().checkOnSchedule(q)
	}
}

func (d *watchdog) cancelAll() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, open := range d.open {
		open.request.Cancel(nil)
	}
}
