package prewarm

import (
	"slices"
	"sync"
)

// rates divides a node's requests and bytes per second among the tasks that read at the same time. Together they get
// the highest rate that one of them has, and each a share in proportion to its own. The zero value is ready for use.
// Safe for concurrent use.
type rates struct {
	mu      sync.Mutex
	reading []*Limits
}

// join adds a task until it calls leave.
func (r *rates) join(l *Limits) (leave func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reading = append(r.reading, l)
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.reading = slices.DeleteFunc(r.reading, func(other *Limits) bool { return other == l })
	}
}

// weights returns how many times each request and each byte count against their task's own limits.
func (r *rates) weights() (ofRequest, ofByte float64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.reading) == 0 {
		return 1, 1
	}
	var sum, most Limits
	for _, l := range r.reading {
		sum.Requests, most.Requests = sum.Requests+l.Requests, max(most.Requests, l.Requests)
		sum.Bytes, most.Bytes = sum.Bytes+l.Bytes, max(most.Bytes, l.Bytes)
	}
	return float64(sum.Requests) / float64(most.Requests), float64(sum.Bytes) / float64(most.Bytes)
}
