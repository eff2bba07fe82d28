package flight

import (
	"context"
	"slices"
	"sync"

	"golang.org/x/sync/semaphore"

	"rookery/internal/obs/trace"
)

// maxRatio limits each bucket's use of the budget: a bucket may hold at most maxRatio times the bytes that remain free.
// A single bucket can thus hold four fifths of the budget. Each further bucket gets less, but always something. This is
// the dynamic threshold of switch buffers (Choudhury and Hahne, 1998).
const maxRatio = 4

// Budget limits how many bytes of memory all buckets hold together. No single bucket can hold the whole budget, so a
// bucket whose S3 hangs does not stop the other buckets. Bytes that belong to no bucket are counted under the name "".
// Safe for concurrent use.
type Budget struct {
	max int64
	// spare is the number of bytes that only a bucket that holds nothing may use. This reserve keeps many small
	// requests of other buckets from starving that bucket's large request.
	spare int64

	mu       sync.Mutex
	used     int64
	byBucket map[string]*account // has entries only for the buckets that hold bytes or wait for bytes
	unused   *account            // an empty account for the next bucket, which saves each small fetch an allocation
}

type account struct {
	held    int64
	waiting []*request // the requests that wait for bytes: urgent requests first, and otherwise in order of arrival
}

type request struct {
	bytes    int64
	isUrgent bool
	granted  chan struct{} // closed when the bytes are granted
}

// NewBudget returns a budget of max bytes. largest is the size of the largest request. Twice this size is kept as a
// reserve, so that a large request still fits while many buckets each hold a few bytes.
func NewBudget(max, largest int64) *Budget {
	return &Budget{max: max, spare: min(2*largest, max-largest), byBucket: make(map[string]*account)}
}

// Acquire waits until the bucket gets the bytes. It returns ctx's error if ctx ends first.
func (b *Budget) Acquire(ctx context.Context, bucket string, bytes int64) error {
	return b.acquire(ctx, bucket, bytes, false)
}

// acquire implements Acquire. An urgent request is queued ahead of the bucket's non-urgent requests.
func (b *Budget) acquire(ctx context.Context, bucket string, bytes int64, isUrgent bool) error {
	b.mu.Lock()
	a := b.account(bucket)
	if len(a.waiting) == 0 && b.fits(a, bytes) {
		a.held, b.used = a.held+bytes, b.used+bytes
		b.mu.Unlock()
		return nil
	}
	r := &request{bytes, isUrgent, make(chan struct{})}
	at := len(a.waiting)
	for isUrgent && at > 0 && !a.waiting[at-1].isUrgent {
		at--
	}
	a.waiting = slices.Insert(a.waiting, at, r)
	b.grant()
	b.mu.Unlock()
	select {
	case <-r.granted:
		return nil
	default:
	}
	_, span := trace.Begin(ctx, trace.Slot, "wait for memory")
	defer span.End(nil)
	select {
	case <-r.granted:
		return nil
	case <-ctx.Done():
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	i := slices.Index(a.waiting, r)
	if i < 0 {
		return nil // the bytes were granted just as ctx ended
	}
	a.waiting = slices.Delete(a.waiting, i, i+1)
	b.grant() // a smaller request that was queued behind r may fit now
	return ctx.Err()
}

// Extend gives the bucket more bytes without waiting, and returns false if the budget does not have that many free. It
// ignores the limit per bucket, because the caller needs the bytes for data that has already arrived, and a refusal
// would discard that data.
func (b *Budget) Extend(bucket string, bytes int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.used+bytes > b.max {
		return false
	}
	b.used += bytes
	b.account(bucket).held += bytes
	return true
}

// Move transfers held bytes from one bucket's account to another's.
func (b *Budget) Move(from, to string, bytes int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.account(to).held += bytes
	b.account(from).held -= bytes
	b.grant()
}

// Release gives back bytes that the bucket holds.
func (b *Budget) Release(bucket string, bytes int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used -= bytes
	b.account(bucket).held -= bytes
	b.grant()
}

// Held returns how many bytes all buckets hold.
func (b *Budget) Held() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used
}

// HalfFree reports whether at least half of the budget is free.
func (b *Budget) HalfFree() bool { return b.Held() <= b.max/2 }

// The callers of the functions below hold mu.

func (b *Budget) account(bucket string) *account {
	a := b.byBucket[bucket]
	if a == nil {
		if a, b.unused = b.unused, nil; a == nil {
			a = new(account)
		}
		b.byBucket[bucket] = a
	}
	return a
}

func (b *Budget) fits(a *account, bytes int64) bool {
	free := b.max - b.used - bytes
	leavesEnough := free >= b.spare && a.held+bytes <= maxRatio*free
	return free >= 0 && (a.held == 0 || leavesEnough)
}

// grant gives free bytes to waiting requests.
func (b *Budget) grant() {
	for bucket, a := range b.byBucket {
		for len(a.waiting) > 0 && b.fits(a, a.waiting[0].bytes) {
			r := a.waiting[0]
			a.waiting = a.waiting[1:]
			a.held, b.used = a.held+r.bytes, b.used+r.bytes
			close(r.granted)
		}
		if a.held == 0 && len(a.waiting) == 0 {
			delete(b.byBucket, bucket)
			b.unused = a
		}
	}
}

// share is a fraction of the memory budget that is used for one kind of data other than the chunks of fetches.
type share struct {
	budget  *Budget
	account string // the share's name in the budget; its leading slash sets it apart from bucket names
	max     int64
	free    *semaphore.Weighted
}

func (b *Budget) newShare(account string, divisor int64) share {
	return share{budget: b, account: account, max: b.max / divisor, free: semaphore.NewWeighted(b.max / divisor)}
}

// hold waits until it can reserve size bytes of the share, and returns the function that frees these bytes. It returns
// nil if ctx ends first.
func (s *share) hold(ctx context.Context, size int64) (free func()) {
	if s.free.Acquire(ctx, size) != nil {
		return nil
	}
	return s.settle(size, s.budget.Acquire(ctx, s.account, size) == nil)
}

// tryHold is like hold, but does not wait.
func (s *share) tryHold(size int64) (free func()) {
	if !s.free.TryAcquire(size) {
		return nil
	}
	return s.settle(size, s.budget.Extend(s.account, size))
}

// settle finishes a reservation. A reservation needs size bytes from the share, which the caller has acquired, and the
// same number from the whole budget. If the budget has granted them (hasBudget), settle returns the function that frees
// both. Otherwise it gives the bytes back to the share and returns nil.
func (s *share) settle(size int64, hasBudget bool) (free func()) {
	if !hasBudget {
		s.free.Release(size)
		return nil
	}
	return func() {
		s.budget.Release(s.account, size)
		s.free.Release(size)
	}
}

// RecordMemory is a quarter of the memory budget, used for the records of an external cache (a tier, such as Redis).
// The node has one RecordMemory for reading records and another for writing them, so that slow writes to a tier delay
// no read. The other half of the budget is left for fetches, because reads and writes of records both depend on
// fetches. Safe for concurrent use.
type RecordMemory struct{ share }

// NewRecordMemory returns a RecordMemory that may use up to a quarter of the table's memory.
func (t *Table) NewRecordMemory() *RecordMemory {
	return &RecordMemory{t.budget.newShare("/records", 4)}
}

// Max returns the size of the largest object that fits.
func (m *RecordMemory) Max() int64 { return m.max }

// Hold reserves memory for the record of an object of the given size. It waits for the memory, and returns nil if ctx
// ends first. The caller calls free when it has dropped the record.
func (m *RecordMemory) Hold(ctx context.Context, size int64) (free func()) { return m.hold(ctx, size) }

// TryHold is like Hold, but does not wait.
func (m *RecordMemory) TryHold(size int64) (free func()) { return m.tryHold(size) }

// RelayMemory is a third of the budget, for bytes that a node passes on to other nodes. Prewarming and parallel fetches
// pause when half of the budget is in use, so this share is kept well below a half, and does not pause them by itself.
// Safe for concurrent use.
type RelayMemory struct{ share }

// NewRelayMemory returns a RelayMemory that may use up to a third of the table's memory.
func (t *Table) NewRelayMemory() *RelayMemory { return &RelayMemory{t.budget.newShare("/relays", 3)} }

// Max returns the size of the share.
func (m *RelayMemory) Max() int64 { return m.max }

// TryHold reserves size bytes of memory without waiting. It returns nil if that much memory is not free. The caller
// calls free when it has dropped the bytes.
func (m *RelayMemory) TryHold(size int64) (free func()) { return m.tryHold(size) }
