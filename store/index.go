package store

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"rookery/internal/lib/disksize"
)

var (
	// errAbsent means that the index has no entry for the key.
	errAbsent = errors.New("no such index entry")
	// errIndexClosed means that the index has failed, or was closed to be reopened.
	errIndexClosed = errors.New("index is closed")
)

// maxBackgroundErrors is the number of failed flushes and compactions after which the index fails.
// An index without compactions would grow without limit.
const maxBackgroundErrors = 64

// index wraps the Pebble database from the time it is opened until it is closed. After a failure the index accepts no
// writes, and the store reopens the database as a new index value.
type index struct {
	db   engine
	fs   *failStopFS
	log  *slog.Logger
	disk [16]byte // the database's random id, see Store.DiskID
	// isReadOnly is true if openToRead opened the database.
	isReadOnly bool

	heads     *heads
	locations *locations
	filter    filter
	preloaded sync.Once

	mu     sync.RWMutex // each use of db holds the read lock, and close holds the write lock
	closed bool

	isDirty    atomic.Bool // true if entries have changed since the last call of sync
	failure    atomic.Pointer[indexFailure]
	onFail     atomic.Pointer[func()] // called when the index fails; nil until the index is in use
	background atomic.Int64           // the number of failed flushes and compactions
}

// indexFailure is the reason why an index is no longer usable. If corrupt is set, the index's files are unusable too.
type indexFailure struct {
	err     error
	corrupt bool
}

func (e *indexFailure) Error() string { return "index: " + e.err.Error() }
func (e *indexFailure) Unwrap() error { return e.err }

// indexSizes holds the size in bytes of each of the index's caches and tables. The sizes are derived from
// Options.IndexMemory and Options.LocationMemory.
type indexSizes struct {
	memtable, cache, locations, heads, filter, verified, eviction, marks int64
	files                                                                int
	// takesTurns makes the index's background work pause often, so that requests get the processor (see turns).
	takesTurns bool
}

func sizesFor(opt *Options) indexSizes {
	s := disksize.DivideIndex(opt.IndexMemory, opt.Capacity)
	return indexSizes{
		memtable: s.Memtable, cache: max(s.Cache, memtables*s.Memtable), locations: opt.LocationMemory, heads: s.Heads,
		filter: s.Filter, verified: s.Verified, eviction: cmp.Or(opt.GhostMemory, s.Ghosts),
		marks: cmp.Or(opt.MarkMemory, s.Marks), files: cmp.Or(opt.IndexFiles, s.Files), takesTurns: needsTurns(opt),
	}
}

// reserve returns how many bytes of the capacity are reserved for Pebble's flushes and manifests.
func (s indexSizes) reserve() int64 { return (memtables+1)*s.memtable + 512<<10 }

// memtables is the number of memtables that Pebble may hold before writes must wait.
const memtables = 3

// openIndex opens the database in dir. Every error is an *indexFailure. The error is marked as corrupt if Pebble could
// not open the database although no disk operation failed.
func openIndex(inner vfs.FS, dir string, sizes indexSizes, log *slog.Logger) (*index, error) {
	ix, err := newIndex(inner, dir, sizes, log)
	if err != nil {
		return nil, err
	}
	ix.db, err = openEngine(dir, pebbleOptions(ix, sizes))
	if err != nil {
		return nil, &indexFailure{err: err, corrupt: ix.fs.faults.Load() == 0}
	}
	if failed := ix.failed(); failed != nil {
		ix.close()
		return nil, failed
	}
	return ix, nil
}

// openToRead opens the database in dir without writing to the disk; any changes stay in memory. Before other goroutines
// use the index, the caller must mark it as failed, so that it refuses their writes.
func openToRead(inner vfs.FS, dir string, sizes indexSizes, log *slog.Logger) (*index, error) {
	ix, err := newIndex(inner, dir, sizes, log)
	if err != nil {
		return nil, err
	}
	ix.fs.stopped.Store(true)
	opts := pebbleOptions(ix, sizes)
	opts.ErrorIfNotExists, opts.DisableAutomaticCompactions, ix.isReadOnly = true, true, true
	// Never let Pebble stall a write. A stalled write waits for a compaction, and compactions are off, so the write
	// would wait forever.
	opts.L0StopWritesThreshold = math.MaxInt32
	if ix.db, err = openEngine(dir, opts); err != nil {
		return nil, err
	}
	return ix, nil
}

// newIndex returns an index whose database is not open yet.
func newIndex(inner vfs.FS, dir string, sizes indexSizes, log *slog.Logger) (*index, error) {
	ix := &index{
		log: log, heads: newHeads(sizes.heads), locations: newLocations(sizes.locations),
		filter: filter{max: sizes.filter},
	}
	guard, err := newFailStopFS(inner, dir, func(err error) { ix.fail(err, false) })
	if err != nil {
		return nil, &indexFailure{err: err}
	}
	ix.fs, guard.takesTurns = guard, sizes.takesTurns
	if err := checkFormat(guard, dir); err != nil {
		return nil, &indexFailure{err: err}
	}
	return ix, nil
}

// pebbleOptions returns the options of an index's database. It is not a method, because Pebble's types in a method's
// signature would slow down builds (see engine).
func pebbleOptions(ix *index, sizes indexSizes) *pebble.Options {
	opts := &pebble.Options{
		FS:                          ix.fs,
		Logger:                      indexLogger{ix},
		CacheSize:                   sizes.cache,
		MemTableSize:                uint64(sizes.memtable),
		MemTableStopWritesThreshold: memtables,
		FormatMajorVersion:          indexFormat,
		MaxManifestFileSize:         1 << 20,
		MaxOpenFiles:                sizes.files,
		EventListener: &pebble.EventListener{
			BackgroundError: ix.backgroundError,
			DataCorruption:  func(info pebble.DataCorruptionInfo) { ix.failIfCorrupt(info.Details) },
		},
	}
	// Pebble's default scheduler leaves a goroutine running if Open fails (Pebble v2.1.7), so use a scheduler without a
	// goroutine. That goroutine is needed only if the number of concurrent compactions changes, and here that number is
	// always 1.
	opts.CompactionConcurrencyRange = func() (int, int) { return 1, 1 }
	opts.Experimental.CompactionScheduler = pebble.NewConcurrencyLimitSchedulerWithNoPeriodicGrantingForTest()
	for i := range opts.TargetFileSizes {
		opts.TargetFileSizes[i] = 2 << 20
	}
	return opts
}

// backgroundError counts Pebble's failed flushes and compactions, which Pebble retries at once and without limit. After
// maxBackgroundErrors failures it marks the index as failed. If the disk caused the errors, the index's files may be
// intact. The store then reopens the index, and discards the index only if the failures continue (see
// recovery.wornOut).
func (ix *index) backgroundError(err error) {
	if ix.failed() != nil {
		return
	}
	ix.log.Warn("index flush or compaction failed", "error", err)
	if ix.background.Add(1) == maxBackgroundErrors {
		ix.fail(err, ix.fs.faults.Load() == 0)
	}
}

// failIfCorrupt marks the index as failed if err means that the index's files are corrupt. Once any disk operation has
// failed, failIfCorrupt does nothing, because err may then come from the disk and not from corrupt files.
func (ix *index) failIfCorrupt(err error) {
	if pebble.IsCorruptionError(err) && ix.fs.faults.Load() == 0 {
		ix.fail(err, true)
	}
}

// fail marks the index as unusable and stops its writes to the disk.
func (ix *index) fail(err error, corrupt bool) {
	if ix.failure.CompareAndSwap(nil, &indexFailure{err: err, corrupt: corrupt}) {
		ix.log.Error("index failed", "error", err, "corrupt", corrupt)
		if onFail := ix.onFail.Load(); onFail != nil {
			(*onFail)()
		}
	}
	ix.fs.stopped.Store(true)
}

// failed returns the reason why the index is unusable, or nil.
func (ix *index) failed() error {
	if f := ix.failure.Load(); f != nil {
		return f
	}
	return nil
}

func (ix *index) isCorrupt() bool {
	f := ix.failure.Load()
	return f != nil && f.corrupt
}

// use calls the function do with the database, which stays open during the call. It returns errIndexClosed if the index
// has failed.
func (ix *index) use(do func(engine) error) error {
	if ix.failure.Load() != nil {
		return errIndexClosed
	}
	return ix.read(do)
}

// read calls the function do with the database, which stays open during the call. Unlike the method use, read also
// works on an index that has failed, as long as the index is not corrupt. A failed index may not match the disk, so the
// function may read only the entries of cached records, and must not read the data of a Durable.
func (ix *index) read(do func(engine) error) error {
	ix.mu.RLock()
	defer ix.mu.RUnlock()
	if ix.closed || ix.isCorrupt() {
		return errIndexClosed
	}
	return do(ix.db)
}

// getStored appends the value of key to dst. The error is errAbsent, errIndexClosed, or an error of
// Pebble or the disk.
func (ix *index) getStored(dst, key []byte) ([]byte, error) {
	if isRecord(key) && !ix.filter.mayHave(key) {
		return dst, errAbsent
	}
	err := ix.read(func(db engine) error {
		value, closer, err := db.Get(key)
		if errors.Is(err, pebble.ErrNotFound) {
			return errAbsent
		}
		if err != nil {
			ix.failIfCorrupt(err)
			return fmt.Errorf("index get: %w", err)
		}
		dst = append(dst, value...)
		return closer.Close()
	})
	return dst, err
}

// scan calls visit with the entries of records in the order of their keys, up to limit times. It begins at the key
// from, or at the first key if that is nil. It returns the key at which to continue, or nil at the end. An entry's
// slices are valid only during the call. Like the method read, scan also works on an index that has failed.
func (ix *index) scan(from []byte, limit int, visit func(indexEntry)) (rest []byte, err error) {
	if from == nil {
		from = []byte{chunkPrefix}
	}
	err = ix.read(func(db engine) error {
		it, err := db.newIterator(from, []byte{infoPrefix + 1})
		if err != nil {
			return err
		}
		more := it.First()
		for n := 0; more && n < limit; n, more = n+1, it.Next() {
			visit(indexEntry{it.Key(), it.Value()})
		}
		if more {
			rest = bytes.Clone(it.Key())
		}
		return it.Close()
	})
	return rest, err
}

// commit writes the entries in stored, and the tail if t is not nil, in one batch. Before the write, it adds their keys
// to the Bloom filter. After the write it removes the changed entries from the caches in front of Pebble.
func (ix *index) commit(changed, stored []indexEntry, t *tail) error {
	ix.filter.add(stored)
	defer ix.filter.added()
	err := ix.write(func(b batch) (err error) {
		for _, e := range stored {
			err = errors.Join(err, b.Set(e.key, e.value, nil))
		}
		if t != nil {
			err = errors.Join(err, b.Set([]byte(tailKey), t.append(make([]byte, 0, locationBytes)), nil))
		}
		return err
	}, pebble.NoSync)
	ix.isDirty.Store(true)
	for _, e := range changed {
		ix.forget(e.key)
	}
	return err
}

// sync makes all entries that have been written so far durable.
func (ix *index) sync() error {
	ix.isDirty.Store(false)
	return ix.write(func(b batch) error { return b.LogData(nil, nil) }, pebble.Sync)
}

// setTail writes the position up to which the segments are indexed, and syncs it to the disk.
func (ix *index) setTail(t tail) error {
	return ix.write(func(b batch) error {
		return b.Set([]byte(tailKey), t.append(nil), nil)
	}, pebble.Sync)
}

func (ix *index) delete(keys ...[]byte) error {
	err := ix.write(func(b batch) (err error) {
		for _, key := range keys {
			err = errors.Join(err, b.Delete(key, nil))
		}
		return err
	}, pebble.NoSync)
	ix.isDirty.Store(true)
	for _, key := range keys {
		ix.forget(key)
	}
	return err
}

// forget removes an entry from the caches in front of Pebble.
func (ix *index) forget(key []byte) {
	ix.heads.forget(key)
	ix.locations.forget(key)
}

func (ix *index) write(fill func(batch) error, opts *pebble.WriteOptions) error {
	err := ix.use(func(db engine) error {
		b := db.newBatch()
		if err := fill(b); err != nil {
			return err
		}
		if err := b.Commit(opts); err != nil {
			return err
		}
		return b.Close()
	})
	if err != nil {
		return fmt.Errorf("index write: %w", err)
	}
	return ix.failed()
}

// used returns the size of the database's files in bytes.
func (ix *index) used() int64 { return ix.fs.used.Load() }

// close waits until the database is not in use, and then closes it.
func (ix *index) close() {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	if ix.closed {
		return
	}
	ix.closed = true
	if err := ix.db.Close(); err != nil {
		ix.log.Warn("closing the index failed", "error", err)
	}
}

// indexLogger is Pebble's logger. Its Fatalf does not end the process. It marks the index as
// failed, and a failed index writes nothing more to the disk.
type indexLogger struct{ ix *index }

func (l indexLogger) Infof(string, ...any) {}

func (l indexLogger) Errorf(format string, args ...any) {
	l.ix.log.Warn("index: " + fmt.Sprintf(format, args...))
}

func (l indexLogger) Fatalf(format string, args ...any) {
	l.ix.fail(fmt.Errorf(format, args...), false)
}
