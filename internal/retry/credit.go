package retry

import (
	"cmp"
	"sync"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
)

// HedgePolicy is s3.hedge. The zero value turns it off.
type HedgePolicy struct {
	// Quantile, between 0 and 1, sets the wait before a hedge from the times that recent response headers have taken.
	Quantile float64
	MaxExtra float64 // limits the hedges to this fraction of all requests; 0 means 0.05
}

// maxCredit is the most hedges that may be sent in one burst.
const maxCredit = 5

// Credit pays for the hedges of s3.hedge at one replica. A nil Credit allows none. Safe for concurrent use.
type Credit struct {
	Policy HedgePolicy
	// HasSlot reports whether the replica's limit would admit a hedge without a wait.
	HasSlot             func() bool
	Won, Lost, Withheld *metrics.Counter

	mu     sync.Mutex
	hedges float64 // how many hedges may be sent
}

// Cover applies s3.hedge to an attempt that the replica is about to send, and to the body of its response. The attempt
// earns MaxExtra hedges, unless it is a hedge itself. Cover ignores an attempt that does not come from Retries.Send.
func (c *Credit) Cover(a object.Attempt) {
	q, ok := a.Sender.(*Request)
	if c == nil || !ok {
		return
	}
	q.credit.Store(c)
	w := q.watch.Load()
	if w == nil {
		return
	}
	c.mu.Lock()
	c.hedges = min(maxCredit, c.hedges+cmp.Or(c.Policy.MaxExtra, 0.05))
	c.mu.Unlock()
	w.scheduleHeaderHedge(c)
}

// spend reports whether a hedge may be sent now, and if so, pays for it.
func (c *Credit) spend() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.hedges < 1 || !c.HasSlot() {
		return false
	}
	c.hedges--
	return true
}
