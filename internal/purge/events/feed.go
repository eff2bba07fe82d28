package events

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/lib/wakeup"
	"rookery/internal/object"
	"rookery/internal/purge"
)

// The errors that end a reader. Its client can resume on another node.
var (
	ErrDraining = errors.New("the node is stopping")
	ErrNoLease  = errors.New("the node has no lease, so it may miss events")
	ErrOff      = errors.New("the node has no bucket with events")
)

// Options are the parts of a Feed. All but Now are required.
type Options struct {
	// State is the node's purge state, for its lease and its place in the log.
	State *purge.State
	// Complete waits until all purges up to an index are complete, as council.Council.AwaitComplete does.
	Complete func(ctx context.Context, upTo object.PurgeIndex) error
	// Disk returns the storage of the journal. It is called only while the feed runs.
	Disk    func(ctx context.Context) (Disk, error)
	Now     func() time.Time // nil is time.Now
	Log     *slog.Logger
	Metrics *metrics.Set
}

// Limits bound the journal.
type Limits struct {
	Keep      time.Duration
	DiskBytes int64
}

// Feed is a node's source of events. It costs nothing until Start. It is safe for concurrent use, except that calls of
// Start, Stop, Erase and EraseFormer must not overlap.
type Feed struct {
	o        Options
	counts   *counts // nil until the first Start
	limits   atomic.Pointer[Limits]
	buckets  atomic.Pointer[Buckets] // never nil; changed under mu
	journal  atomic.Pointer[journal] // nil while the feed is stopped or has no council; changed under mu
	running  atomic.Bool             // changed under mu
	advanced chan struct{}           // wakes the watcher; room for one
	begun    chan struct{}           // wakes the saver when beginnings have changed; room for one
	loading  chan struct{}           // has an element for each read from the disk

	saver saver
	stop  context.CancelFunc
	loops sync.WaitGroup

	mu       sync.Mutex // guards all below, and the readers' states
	released uint64     // all purges up to this index of the journal are complete
	readers  map[*Reader]struct{}
	draining bool
}

// maxLoads bounds the reads from the disk, for when thousands of clients resume at once.
const maxLoads = 4

// New returns a Feed that is stopped.
func New(o Options) *Feed {
	if o.Now == nil {
		o.Now = time.Now
	}
	f := &Feed{
		o: o, advanced: make(chan struct{}, 1), loading: make(chan struct{}, maxLoads),
		begun: make(chan struct{}, 1), readers: make(map[*Reader]struct{}),
	}
	f.buckets.Store(new(Buckets))
	return f
}

// Start loads the journal and begins to record events. If the feed runs already, it only changes the limits. A journal
// that cannot be read is replaced by an empty one. ctx applies only to the call.
func (f *Feed) Start(ctx context.Context, l Limits) {
	f.limits.Store(&l)
	if f.running.Load() {
		return
	}
	if f.counts == nil {
		f.counts = f.register()
	}
	f.saver = f.loadSaver(ctx)
	f.mu.Lock()
	f.replaceJournal(f.saver.journal, ErrOff)
	f.running.Store(true)
	f.mu.Unlock()
	now := f.o.State.PurgeIndex()
	f.Record(&purge.Step{Council: now.Council, After: now.Applied})

	own, stop := context.WithCancel(context.Background())
	f.stop = stop
	f.loops.Go(func() { f.watch(own) })
	f.loops.Go(func() { every(own, saveEvery, f.begun, func() { f.save(own, false) }) })
	f.loops.Go(func() { every(own, checkLeaseEvery, nil, f.checkLease) })
}

// loadSaver returns a saver with the disk's journal, if there is one.
func (f *Feed) loadSaver(ctx context.Context) saver {
	disk, err := f.o.Disk(ctx)
	var j *journal
	if err == nil {
		j, err = load(disk, *f.buckets.Load())
	}
	if err != nil {
		f.o.Log.Error("cannot read the journal of events: clients that resume may get a reset", "err", err)
		f.counts.gaps.Inc()
	}
	s := newSaver(&f.o, f.counts)
	if j != nil {
		s.disk, s.journal, s.stored = disk, j, j.extent()
	}
	return s
}

// save passes the journal to the saver, if there is one.
func (f *Feed) save(ctx context.Context, final bool) {
	if j := f.journal.Load(); j != nil {
		f.saver.save(ctx, j, *f.limits.Load(), final)
	}
}

// Stop saves the journal, and ends all readers with ErrOff. It does nothing if the feed is stopped.
func (f *Feed) Stop(ctx context.Context) {
	if !f.running.Load() {
		return
	}
	f.stop()
	f.loops.Wait()
	f.save(ctx, true)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.running.Store(false)
	f.replaceJournal(nil, ErrOff)
}

// Erase is Stop for a node that no longer has events. It frees the journal's disk space.
func (f *Feed) Erase(ctx context.Context) {
	if !f.running.Load() {
		return
	}
	f.Stop(ctx)
	f.deleteJournal(ctx)
}

// EraseFormer deletes the journal of a former process, for a node that starts without events. A later process would
// otherwise continue that journal with the log's entries from the time without events.
func (f *Feed) EraseFormer(ctx context.Context) {
	if disk, err := f.o.Disk(ctx); err == nil {
		if head, err := disk.Get([]byte(headKey)); err == nil && head == nil {
			return
		}
	}
	f.saver = newSaver(&f.o, f.counts)
	f.deleteJournal(ctx)
}

func (f *Feed) deleteJournal(ctx context.Context) {
	if err := f.saver.write(ctx, [][2][]byte{allKeys}, nil); err != nil {
		f.o.Log.Warn("cannot delete the journal of events", "err", err)
	}
	f.saver = saver{}
}

// Drain ends all readers with ErrDraining, and refuses new ones. The feed goes on recording.
func (f *Feed) Drain() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.draining = true
	f.endReaders(ErrDraining)
}

// Record adds a step of the council's log to the journal. It waits neither for the disk nor for readers.
func (f *Feed) Record(step *purge.Step) {
	if !f.running.Load() || step.Council == ([16]byte{}) {
		return
	}
	j := f.journal.Load()
	if j == nil || j.council != step.Council {
		if j = f.journalOf(step.Council); j == nil {
			return
		}
	}
	if j.beginnings.Load().hasPending {
		f.mu.Lock()
		f.settleBeginnings(j)
		f.mu.Unlock()
	}
	added, gap := j.add(step, *f.buckets.Load())
	f.counts.recorded.Add(added)
	if gap {
		f.counts.gaps.Inc()
	}
	wakeup.Send(f.advanced)
}

// journalOf returns the journal of the node's new council, or nil if the feed has stopped.
func (f *Feed) journalOf(council [16]byte) *journal {
	f.mu.Lock()
	defer f.mu.Unlock()
	if j := f.journal.Load(); f.running.Load() && (j == nil || j.council != council) {
		f.replaceJournal(newJournal(council), ErrNoLease)
	}
	return f.journal.Load()
}

// replaceJournal ends the readers of the present journal with an error. The caller holds mu.
func (f *Feed) replaceJournal(j *journal, err error) {
	f.endReaders(err)
	f.journal.Store(j)
	f.released = 0
	f.renewBeginnings()
}

// endReaders ends all readers. The caller holds mu.
func (f *Feed) endReaders(err error) {
	for r := range f.readers {
		r.end(err)
	}
}

// every calls do in an interval, and when wake receives, until ctx ends.
func every(ctx context.Context, interval time.Duration, wake <-chan struct{}, do func()) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			do()
		case <-wake:
			do()
		case <-ctx.Done():
			return
		}
	}
}
