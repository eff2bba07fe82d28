package store

import (
	"errors"
	"fmt"
	"sync/atomic"

	"rookery/internal/object"
)

var (
	// ErrMiss means that the store does not have the requested bytes. Every error
	// of a read is an ErrMiss.
	ErrMiss = errors.New("not in the store")
	// ErrFull means that the disk is full or fails. The caller continues without
	// storing the bytes, and the store tries the disk again by itself.
	ErrFull = errors.New("disk is full or failing")
)

// Store caches objects' metadata (infos) and bytes (chunks) on the disk, and popular objects in memory. All methods are
// safe for concurrent use. None may be called after Close.
//
// A Store has no state apart from its parts, which the package comment describes. Each method chooses between memory
// and the disk, and calls the part that does the work.
type Store struct {
	tiers *tiers
	hot   *hotSet

	dir         *directory
	db          *database
	segments    *segments
	space       *space
	full        *fullness
	reader      *reader
	writer      *writer
	windows     *windows
	liveness    liveness
	reclaimer   *reclaimer
	inserter    *inserter
	extra       *extraDisks
	maintenance *maintenance
	infos       infoTable
	// backlog and chunks are nil without Options.Background.
	backlog *backlog
	chunks  *queuedChunks

	opt    Options
	counts *counters
}

// Open opens the store in opt.Dir and creates it if necessary. It fails if an option is invalid, if the directory
// cannot be created, if another process still has the store open after a wait of 30 s, or if the index has a format
// that this program does not support (*IndexFormatError). After any other disk error Open returns a store whose reads
// are misses, and that store retries the disk by itself. A corrupt index is replaced by an empty one.
func Open(opt Options) (*Store, error) {
	if err := opt.complete(); err != nil {
		return nil, err
	}
	sizes := sizesFor(&opt)
	if least := minSegments*opt.SegmentBytes + sizes.reserve(); opt.totalCapacity() < least {
		return nil, fmt.Errorf(
			"store: capacity of %d bytes is too small: with segments of %d bytes it must be at least %d",
			opt.totalCapacity(), opt.SegmentBytes, least)
	}
	dir, err := openDirectory(&opt)
	if err != nil {
		return nil, err
	}
	s, recovery := assemble(opt, sizes, dir)
	if fs, ok := opt.FS.(simulatedFS); ok {
		simulateLocks(s.db, s.writer, s.reclaimer)
		opt.ticks = fs.MaintenanceTicks()
	}
	s.extra.open(opt)
	err = recovery.openIndex()
	if foreign := new(IndexFormatError); errors.As(err, &foreign) {
		return nil, errors.Join(fmt.Errorf("store: %w", foreign), s.closeFiles())
	}
	if err != nil {
		s.full.record(opt.Now(), err)
		opt.Log.Error("opening the index failed; the store starts without its disk", "dir", opt.Dir, "error", err)
	}
	if opt.Background {
		s.startBackground()
	}
	s.registerGauges()
	s.maintenance.start(opt.ticks)
	return s, nil
}

// assemble creates the parts of a store, each after the parts that it depends on. It does not use the disk.
func assemble(opt Options, sizes indexSizes, dir *directory) (*Store, *recovery) {
	counts, tiers, full := newCounters(opt.Metrics), new(tiers), new(fullness)
	hot := newHotSet(opt.HotBytes, opt.HotObjectBytes, tiers, counts)
	capacity := opt.totalCapacity()
	windows := newWindows(capacity)
	popularity := newPopularity(capacity, sizes.eviction, windows, opt.OnRead)
	db := &database{counts: counts}
	verifier := &verifier{now: opt.Now, max: sizes.verified}
	segments := newSegments(&opt, verifier, markShiftFor(capacity, sizes.marks))
	space := &space{
		capacity: capacity, reserve: sizes.reserve(), segmentBytes: opt.SegmentBytes, volumes: newVolumes(&opt, dir),
		db: db, segments: segments,
	}
	reader := &reader{
		db: db, segments: segments, verifier: verifier, popularity: popularity, home: space.home(), counts: counts,
		log: opt.Log,
	}
	writer := &writer{
		db: db, segments: segments, verifier: verifier, space: space, popularity: popularity, counts: counts,
		probation: newLanes(space, false), main: newLanes(space, true), kept: stream{isMain: true},
	}
	liveness := liveness{tiers: tiers, isPurged: opt.Dead}
	reserves := &reserves{segments: segments, space: space, hot: hot, liveness: liveness, now: opt.Now}
	reclaimer := &reclaimer{
		db: db, segments: segments, space: space, writer: writer, popularity: popularity, hot: hot,
		windows: windows, reserves: reserves, liveness: liveness, counts: counts, log: opt.Log,
		budget:  reinsertBudget{share: opt.ReinsertShare, max: 2 * opt.SegmentBytes},
		sweeper: &sweeper{db: db, segments: segments}, turns: turns{isOn: sizes.takesTurns, waiting: new(atomic.Int32)},
		handOver: &handOver{popularity: popularity, now: opt.Now, opened: opt.Now()},
	}
	inserter := &inserter{
		segmentBytes: opt.SegmentBytes, writer: writer, reclaimer: reclaimer, popularity: popularity, full: full,
		counts: counts, now: opt.Now, log: opt.Log,
	}
	extra := &extraDisks{
		fs: opt.FS, db: db, segments: segments, space: space, writer: writer, reclaimer: reclaimer,
		now: opt.Now, log: opt.Log,
	}
	recovery := &recovery{
		dir: dir, sizes: sizes, db: db, segments: segments, writer: writer, reclaimer: reclaimer,
		home: space.home(), extra: extra, popularity: popularity, counts: counts, now: opt.Now, log: opt.Log,
	}
	scrubber := &scrubber{db: db, segments: segments, reader: reader, popularity: popularity, log: opt.Log}
	maintenance := &maintenance{
		db: db, segments: segments, verifier: verifier, space: space, full: full, writer: writer, reclaimer: reclaimer,
		extra: extra, recovery: recovery, scrubber: scrubber, counts: counts, now: opt.Now, log: opt.Log,
		recounter: &recounter{reclaimer: reclaimer}, stop: make(chan struct{}),
	}
	return &Store{
		tiers: tiers, hot: hot, dir: dir, db: db, segments: segments, space: space, full: full, reader: reader,
		writer: writer, windows: windows, liveness: liveness, reclaimer: reclaimer, inserter: inserter,
		extra: extra, maintenance: maintenance, infos: storedInfos{db, reader, inserter}, opt: opt, counts: counts,
	}, recovery
}

// startBackground implements Options.Background. It routes all writes through the backlog, and starts the reclaimer's
// goroutine.
func (s *Store) startBackground() {
	_, isSimulated := s.opt.FS.(simulatedFS)
	s.writer.pace = newPace(isSimulated)
	s.space.mostAhead = maxLanes
	s.backlog = newBacklog(s.writer.pace, len(s.writer.main.further), s.inserter.putGroup)
	infos := &queuedInfos{
		stored: storedInfos{s.db, s.reader, s.inserter}, backlog: s.backlog, refusal: s.refusal, now: s.opt.Now,
		byKey: make(map[object.Hash]*queuedInfo),
	}
	s.infos, s.reader.queued, s.maintenance.queued = infos, infos, infos
	s.chunks = &queuedChunks{
		inserter: s.inserter, backlog: s.backlog, refusal: s.refusal, byEntry: make(map[[maxEntryKey]byte]*Write),
	}
	s.reclaimer.wanted = make(chan struct{}, 1)
	s.maintenance.done.Go(func() { s.reclaimer.run(s.maintenance.stop) })
}

// Flush waits until the changes that were queued before the call have been written (see Options.Background). It does
// not sync the changes to the disk.
func (s *Store) Flush() { s.flush(func() bool { return false }) }

// flush is like Flush, but stops waiting when giveUp returns true.
func (s *Store) flush(giveUp func() bool) {
	s.reader.queued.release()
	s.backlog.flush(giveUp)
}

// Close waits for the maintenance loop and the queued changes, and closes the files. It drops the records that are
// still queued after 3 s. A chunk that is still open keeps its file open until the chunk is closed. No other method of
// the store may be running when Close is called.
func (s *Store) Close() error {
	s.maintenance.close()
	s.reader.queued.release()
	s.backlog.close()
	s.unregisterGauges()
	s.writer.seal()
	s.db.close()
	s.hot.clear()
	if err := s.closeFiles(); err != nil {
		return fmt.Errorf("store: close: %w", err)
	}
	return nil
}

// closeFiles closes the segments and unlocks the directories.
func (s *Store) closeFiles() error {
	err := s.segments.close()
	s.extra.close()
	return errors.Join(err, s.dir.close())
}

// Filling reports whether the store can still grow without evictions. Even a full store keeps room free for one or a
// few segments, and that room does not count as room to grow.
func (s *Store) Filling() bool { return s.space.room() >= 2+s.space.ahead() }
