package flight

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/lib/cache"
	"rookery/internal/lib/machine"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/store"
)

// versionKey identifies one version of an object.
type versionKey struct {
	key     object.Hash
	version object.Version
}

// Node is what a Table needs from the node that it fetches for. Safe for concurrent use.
type Node interface {
	// PurgeMark returns the position of the newest purge that covers the object and that the node
	// has applied. Bytes that were fetched before that purge must not be used. If info is nil, purges by tag are
	// ignored.
	PurgeMark(key object.Key, info *object.Info) object.PurgeIndex
	// AwaitBytes waits, for at most timing.PrecautionWait, while a GET that names no version is about to deliver some
	// of the bytes [from, to), but has no chunk fetch yet. size is the object's. hasOtherRanges is true if such GETs
	// for other ranges are in progress. The caller then fetches only its own range, so as not to fetch theirs again.
	AwaitBytes(ctx context.Context, key object.Key, size, from, to int64) (hasOtherRanges bool)
	// DropInfo tells the node to stop using the info of a version that S3 has refused to send.
	DropInfo(key object.Key, v object.Version)
	// EndDamaged tells the node that a version's bytes contradict the checksum in the field sum. When it returns, new
	// readers no longer get the bytes that were stored.
	EndDamaged(key object.Key, v object.Version, sum object.Field)
	// VerifyLater tells the node that a fetch has stored bytes without comparing them with the object's checksum. info
	// is nil unless this node owns the key.
	VerifyLater(key object.Key, pin object.Pin, info *object.Info)
	// KeepHot offers a complete small object to the hot set (the cache in memory), which then owns body. The argument
	// changes is the key's change count when the info was stored; see Whole.Changes.
	KeepHot(key object.Key, info *object.Info, body []byte, changes uint64)
	// OpenWithoutS3 opens the bytes [from, end) at a source that is tried before S3, such as a former owner or the
	// external cache. end is at most to. Bytes from before the purge mark are ignored. get is nil if no source has the
	// bytes. ctx is only used for tracing.
	OpenWithoutS3(
		ctx context.Context, key object.Key, pin object.Pin, mark object.PurgeIndex, from, to int64,
	) (get *Get, end int64)
}

// Options are the arguments of New. Only FinishBytes and Transitions are optional.
type Options struct {
	Node    Node
	Context context.Context // cancelling it stops all fetches
	Store   *store.Store
	Purges  *purge.State
	Gate    *Gate
	Now     func() time.Time
	// Bytes bounds the memory of the chunks that are being fetched. It must be at least one
	// chunk.
	Bytes int64
	// FinishBytes is how many more bytes a fetch may read after its last reader has left.
	FinishBytes int64
	// Transitions counts the state transitions of fetches, for tests.
	Transitions *machine.Counts
}

// Table holds all chunk fetches that are under way, by key. A reader that needs bytes joins the fetch that covers
// them, or starts one. Safe for concurrent use.
type Table struct {
	node        Node
	ctx         context.Context
	store       *store.Store
	purges      *purge.State
	gate        *Gate
	now         func() time.Time
	finishBytes int64
	budget      *Budget   // limits the memory of all chunk buffers (fills)
	buffers     sync.Pool // holds *[object.ChunkBytes]byte
	sequences   sequences
	transitions *machine.Counts // counts the state transitions of fetches, for tests; may be nil
	work        sync.WaitGroup  // the goroutines of fetches

	mu       sync.Mutex // guards the fields below, and the fields of ChunkFetch that name Table.mu as their guard
	closed   bool
	byKey    map[object.Hash][]*ChunkFetch
	unstored unstored
	// behind is the memory, in bytes, of the buffers that are queued for the disk and that their fetches no longer wait
	// for (the state leftBehind). See fill.weight.
	behind int64
	// herds records, for each version, when several readers last wanted the same bytes.
	herds cache.LRU[versionKey, time.Time]
	// skipped records the writes to the disk that were skipped, by the offset at which their chunk starts.
	skipped    cache.LRU[position, skip]
	inProgress int
}

// New returns an empty table. Close it before its store.
func New(o Options) *Table {
	fetchStates.List(o.Transitions)
	return &Table{
		node: o.Node, ctx: o.Context, store: o.Store, purges: o.Purges, gate: o.Gate, now: o.Now,
		budget: NewBudget(o.Bytes, object.ChunkBytes), unstored: newUnstored(o.Bytes), finishBytes: o.FinishBytes,
		herds:       cache.LRU[versionKey, time.Time]{Max: maxHerds},
		skipped:     cache.LRU[position, skip]{Max: maxSkipped},
		sequences:   sequences{reads: cache.LRU[position, int]{Max: maxSequences}},
		transitions: o.Transitions, byKey: make(map[object.Hash][]*ChunkFetch),
	}
}

// Close waits until all fetches have ended. The caller ends Options.Context first.
func (t *Table) Close() {
	t.mu.Lock()
	t.closed = true
	t.trimUnstored()
	t.mu.Unlock()
	t.work.Wait()
}

// add puts a fetch into the table. The caller holds mu.
func (t *Table) add(f *ChunkFetch) error {
	if t.closed || t.ctx.Err() != nil {
		return ErrClosed
	}
	t.byKey[f.version.key] = append(t.byKey[f.version.key], f)
	t.inProgress++
	return nil
}

// start puts a fetch into the table, and reads its chunks in the background. The caller holds mu.
func (t *Table) start(f *ChunkFetch) error {
	if err := t.add(f); err != nil {
		return err
	}
	t.work.Go(f.Fetch)
	return nil
}

// remove takes a fetch that has ended out of the table. If S3 has refused the fetch's version, no new GET can get that
// version's bytes. Fetches of the same version that had handed later bytes to parallel GETs then take these bytes back
// (see outlive). The caller holds mu.
func (t *Table) remove(f *ChunkFetch) {
	key := f.version.key
	others := slices.DeleteFunc(t.byKey[key], func(o *ChunkFetch) bool { return o == f })
	if t.byKey[key] = others; len(others) == 0 {
		delete(t.byKey, key)
	}
	for _, other := range others {
		if other.version == f.version && other.isSplit && errors.Is(f.err, object.ErrGone) {
			other.outlive(t.now())
		}
	}
	t.inProgress--
}

// find returns the first fetch of a version that matches, or nil. The caller holds mu.
func (t *Table) find(v versionKey, matches func(*ChunkFetch) bool) *ChunkFetch {
	for _, f := range t.byKey[v.key] {
		if f.version == v && matches(f) {
			return f
		}
	}
	return nil
}

// Load is a snapshot of a table's use of resources.
type Load struct {
	Fetches int   // the number of chunk fetches in progress
	Readers int   // the number of readers, summed over all chunk fetches
	Bytes   int64 // memory of chunks that are being fetched, or could not be stored
}

// HalfFree reports whether at least half of the memory for chunks is free.
func (t *Table) HalfFree() bool { return t.budget.HalfFree() }

// Load returns the current use of resources.
func (t *Table) Load() Load {
	t.mu.Lock()
	defer t.mu.Unlock()
	l := Load{Fetches: t.inProgress, Bytes: t.budget.Held()}
	for _, fetches := range t.byKey {
		for _, f := range fetches {
			l.Readers += f.demand.readers
		}
	}
	return l
}

// Gate limits how many reads wait for S3 or for another node before their first byte. Further
// reads are refused at once. Hits do not enter the gate, so they are served even when misses
// are refused. Safe for concurrent use.
type Gate struct {
	max     atomic.Int64 // the most reads that may wait; 0 means no limit
	waiting atomic.Int64
	refused *metrics.Counter
}

// NewGate returns a gate for maxWaiting reads; 0 means no limit.
func NewGate(maxWaiting int, set *metrics.Set) *Gate {
	g := &Gate{refused: set.NewCounter(`rookery_limits_hit_total{limit="waiting_reads"}`)}
	g.SetLimit(maxWaiting)
	set.NewGauge("rookery_waiting_reads", func() float64 { return float64(g.waiting.Load()) })
	return g
}

// SetLimit changes how many reads may wait; 0 means no limit.
func (g *Gate) SetLimit(maxWaiting int) { g.max.Store(int64(maxWaiting)) }

// HalfFree reports whether the number of waiting reads is at most half of the limit.
func (g *Gate) HalfFree() bool {
	most := g.max.Load()
	return most == 0 || 2*g.waiting.Load() <= most
}

// Enter admits a read that is about to wait for S3 or for another node. If too many reads wait already, Enter returns
// object.ErrBusy. Otherwise the read calls Leave when it no longer waits.
func (g *Gate) Enter() error {
	if n, most := g.waiting.Add(1), g.max.Load(); most > 0 && n > most {
		g.waiting.Add(-1)
		g.refused.Inc()
		return fmt.Errorf("%d reads already wait for S3 or other nodes: %w", most, object.ErrBusy)
	}
	return nil
}

// Leave ends a wait that Enter has admitted.
func (g *Gate) Leave() { g.waiting.Add(-1) }
