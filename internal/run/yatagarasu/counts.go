package yatagarasu

import (
	"maps"
	"net/http"
	"sync"
	"sync/atomic"
)

// methods are those that are counted by name. The last one stands for all others.
var methods = [...]string{
	http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodPost, http.MethodPut, http.MethodDelete, "other",
}

// counts are what Rookery's own metrics do not tell apart.
type counts struct {
	statuses [600]atomic.Uint64
	methods  [len(methods)]atomic.Uint64
	badPaths atomic.Uint64

	mu      sync.Mutex
	limited map[string]uint64 // by bucket
}

// Answered counts an answer to a client. It is observe.Options.Answered.
func (f *Facade) Answered(bucket, method string, status int, failure string) {
	c := &f.counts
	if status >= 0 && status < len(c.statuses) {
		c.statuses[status].Add(1)
	}
	m := 0
	for m < len(methods)-1 && methods[m] != method {
		m++
	}
	c.methods[m].Add(1)
	switch {
	case status == http.StatusBadRequest && failure == "InvalidURI":
		c.badPaths.Add(1)
	case status == http.StatusTooManyRequests:
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.limited == nil {
			c.limited = map[string]uint64{}
		}
		c.limited[bucket]++
	}
}

// limitedBy returns the answers with 429 by bucket.
func (c *counts) limitedBy() map[string]uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.limited)
}
