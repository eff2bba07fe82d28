package origin

import (
	"sync/atomic"
	"time"
)

// Budget is a number of slots that all limits of a node share beyond their own. It bounds the connections to S3,
// however many buckets there are. The zero value has no slots. Safe for concurrent use.
type Budget struct{ size, used atomic.Int64 }

// Resize sets the number of slots. Requests keep those that they have.
func (b *Budget) Resize(slots int) { b.size.Store(int64(slots)) }

func (b *Budget) free() int { return int(max(0, b.size.Load()-b.used.Load())) }

// Growth lets the limits of a node grow beyond Protection.MaxRequests.
type Growth struct {
	// Ceiling is the most slots that one replica gets for reads, and for writes without a body.
	Ceiling int
	// Reads and Writes are apart, so that slow uploads take nothing from reads.
	Reads, Writes Budget
}

// newSharedLimit returns a limit with so many slots of its own, and further ones up to a ceiling as far as the budget
// has them.
func newSharedLimit(slots, ceiling int, b *Budget, now func() time.Time, c limitCounters) *limit {
	l := newLimit(max(slots, ceiling), now, c)
	l.base, l.budget = slots, b
	return l
}
