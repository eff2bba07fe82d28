package origin

import (
	"sync/atomic"
	"time"
)

// Budget is a node-wide pool of extra request slots. A concurrency limit borrows from the pool when all its own slots
// are in use. The pool bounds the connections to S3, however many buckets there are. The zero value has no slots. Safe
// for concurrent use.
type Budget struct{ size, used atomic.Int64 }

// Resize sets the number of slots. Requests in progress keep their slots.
func (b *Budget) Resize(slots int) { b.size.Store(int64(slots)) }

func (b *Budget) free() int { return int(max(0, b.size.Load()-b.used.Load())) }

// Growth lets the limits of a node grow beyond Protection.MaxRequests.
type Growth struct {
	// Ceiling is the maximum number of slots that one replica gets for reads. The same maximum applies separately to
	// the replica's writes without a body.
	Ceiling int
	// Reads and Writes are separate budgets, so that slow uploads cannot take slots from reads.
	Reads, Writes Budget
}

// newSharedLimit returns a limit that has the given number of slots to itself. It borrows further slots from b, up to a
// total of ceiling.
func newSharedLimit(slots, ceiling int, b *Budget, now func() time.Time, c limitCounters) *limit {
	l := newLimit(max(slots, ceiling), now, c)
	l.base, l.budget = slots, b
	return l
}
