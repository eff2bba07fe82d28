package congestion

import (
	"maps"
	"math"
	"time"
)

const (
	// unlimited is the initial size of a window that imposes no limit until the store refuses requests.
	unlimited = math.MaxInt32
	// maxIdlePrefixes limits how many congestion windows are kept for prefixes that have no request in progress.
	maxIdlePrefixes = 1000
)

// lane holds the windows of a bucket and of its prefixes. A request must fit into both the bucket's window and its
// prefix's window.
type lane struct {
	bucket      *window
	prefixes    map[string]*window
	lastRefused *string // prefix of the last refusal
}

func newLane(initial, ceiling, outageSize float64) *lane {
	return &lane{bucket: newWindow(initial, ceiling, outageSize), prefixes: map[string]*window{}}
}

// allows implements Controller.Allows.
func (l *lane) allows(r Request, now time.Time) (ok bool, retryIn time.Duration) {
	if p := l.prefixes[r.Prefix]; p != nil {
		if ok, retryIn = p.allows(r, now); !ok {
			return false, retryIn
		}
	}
	return l.bucket.allows(r, now)
}

// add counts a request against the windows of the bucket and of the request's prefix. The prefix's window is kept at
// least until leave is called.
func (l *lane) add(r Request, now time.Time) {
	p := l.prefixes[r.Prefix]
	if p == nil {
		p = newWindow(unlimited, unlimited, l.bucket.outageSize)
		l.prefixes[r.Prefix] = p
	}
	p.tickets++
	p.add(r, now)
	l.bucket.add(r, now)
}

func (l *lane) remove(r Request) {
	l.prefixes[r.Prefix].remove(r)
	l.bucket.remove(r)
}

func (l *lane) succeeded(prefix string, e event) {
	l.prefixes[prefix].succeeded(e)
	l.bucket.succeeded(e)
}

// refused counts a refusal against the prefix's window. If the previous refusal was for another prefix, the refusal
// also counts against the bucket's window.
func (l *lane) refused(prefix string, e event) {
	l.prefixes[prefix].failed(e)
	if l.lastRefused != nil && *l.lastRefused != prefix {
		l.bucket.failed(e)
	}
	l.lastRefused = &prefix
}

// leave records that a request for a prefix has ended. After the prefix's last request, leave normally deletes the
// prefix's window. It keeps a window that has shrunk, has seen recent failures, or is holding back prefetches.
//
// If too many idle windows are kept, leave deletes the idle windows that have not shrunk. If there are still too many,
// it deletes all idle windows.
func (l *lane) leave(prefix string, now time.Time) {
	p := l.prefixes[prefix]
	if p.tickets--; p.tickets > 0 {
		return
	}
	if !p.hasShrunk(now) && !p.isStrained(now) && !now.Before(p.sparesFrom) {
		delete(l.prefixes, prefix)
		return
	}
	if len(l.prefixes) > maxIdlePrefixes+l.bucket.awaiting {
		maps.DeleteFunc(l.prefixes, func(_ string, p *window) bool { return p.tickets == 0 && !p.hasShrunk(now) })
	}
	if len(l.prefixes) > maxIdlePrefixes+l.bucket.awaiting {
		maps.DeleteFunc(l.prefixes, func(_ string, p *window) bool { return p.tickets == 0 })
	}
}

func (l *lane) forget() {
	l.lastRefused = nil
	l.bucket.forget()
	for _, p := range l.prefixes {
		p.forget()
	}
}
