package store

import (
	"errors"
	"log/slog"
	"sync"
	"syscall"
	"time"
)

// maintenance is the maintenance loop. It calls the other parts of the store for the work that no request triggers, and
// none of those parts calls the loop.
type maintenance struct {
	db        *database
	segments  *segments
	verifier  *verifier
	space     *space
	full      *fullness
	writer    *writer
	reclaimer *reclaimer
	extra     *extraDisks
	recovery  *recovery
	scrubber  *scrubber
	recounter *recounter
	queued    *queuedInfos // nil without Options.Background
	counts    *counters
	now       func() time.Time
	log       *slog.Logger

	stop chan struct{} // closed by the method close to end the loop
	done sync.WaitGroup
}

// start starts the maintenance loop, which calls the method tick for each value that it receives from ticks. If ticks
// is nil, the loop uses a real ticker.
func (m *maintenance) start(ticks <-chan time.Time) { m.done.Go(func() { m.run(ticks) }) }

// close ends the loop and waits for it.
func (m *maintenance) close() {
	close(m.stop)
	m.done.Wait()
}

func (m *maintenance) run(ticks <-chan time.Time) {
	if ticks == nil {
		ticker := time.NewTicker(tickEvery)
		defer ticker.Stop()
		ticks = ticker.C
	}
	m.updateFilter()
	for {
		select {
		case <-m.stop:
			return
		case <-ticks:
			m.tick()
		}
	}
}

// tick does the background work that is due. It checks the disks, reopens a failed index, releases the held changes to
// infos, syncs the index, and counts the bytes of reserves. If Pebble's files have grown so much that no room is left
// for a new segment, it evicts segments. It also forgets which blocks were verified too long ago, builds the index's
// Bloom filter, and verifies the checksums of some records. Once for each newly opened index, it caches the locations
// of small objects.
func (m *maintenance) tick() {
	m.verifier.expire(m.segments.sorted(), m.now())
	m.extra.check()
	m.probeLimping()
	ix := m.db.usable()
	if ix == nil {
		m.reopen()
		m.updateFilter()
		return
	}
	m.queued.release()
	if m.full.isProbeDue(m.now()) {
		m.probe(ix)
	}
	if ix.isDirty.Load() {
		// Ignore the error: a failed sync marks the index as failed, and the index logs the failure.
		_ = ix.sync()
	}
	m.recounter.tick(ix)
	if !m.space.hasRoom() {
		m.reclaimer.makeRoom()
	}
	m.updateFilter()
	ix.preloaded.Do(func() {
		if err := ix.preload(m.stop); err != nil {
			m.log.Warn("loading the locations of small objects failed; they are loaded at their first reads",
				"error", err)
		}
	})
	m.scrubber.verifySome(ix)
}

// updateFilter builds the index's Bloom filter if the filter is missing or has outgrown its size.
func (m *maintenance) updateFilter() {
	ix := m.db.readable()
	if ix == nil || !ix.filter.isDue() {
		return
	}
	if err := ix.buildFilter(m.stop); err != nil {
		m.log.Warn("building the index filter failed; lookups continue without it", "error", err)
	}
}

// reopen opens a failed index again, unless it is too early to retry the disk. If the index is open read-only, reopen
// replaces it only after a test write to the disk has succeeded.
func (m *maintenance) reopen() {
	if m.full.is(m.now()) {
		return
	}
	var err error
	if ix := m.db.readable(); ix != nil && ix.isReadOnly {
		err = m.tryHome()
	}
	if err == nil {
		err = m.openIndex()
	}
	if errors.Is(err, syscall.ENOSPC) && m.full.mayGiveUpSegment(m.now()) && m.reclaimer.reclaimAny() {
		err = m.openIndex()
	}
	if err != nil {
		m.full.record(m.now(), err)
		m.log.Warn("opening the index failed; it will be retried", "after", retryAfter, "error", err)
		return
	}
	m.full.clear()
	m.queued.release()
	m.log.Info("index reopened")
}

func (m *maintenance) openIndex() error {
	m.counts.indexReopens.Inc()
	m.db.outage.Store(m.now().UnixNano())
	return m.recovery.openIndex()
}

// probeBytes is how much free space a full disk must have to pass the test in tryHome.
const probeBytes = 256 << 10

// tryHome tests whether the home disk accepts a write.
func (m *maintenance) tryHome() error {
	dir := m.space.home().dir
	return tryFile(dir.fs, dir.probePath(), probeBytes)
}

// probe checks whether a full disk has free space again, by creating the next segment. Without the probe, the store
// would notice the space only at its next write.
//
// If the disk has room for at least a small test file, probe also allows the store to evict another segment (see
// fullness.mayGiveUpSegment). The free space shows that no other program takes all the space that evictions free.
func (m *maintenance) probe(ix *index) {
	var err error
	isPaused := m.full.err() != nil
	if isPaused {
		err = m.writer.prepare(ix)
	}
	if (!isPaused || errors.Is(err, syscall.ENOSPC)) && m.tryHome() == nil {
		m.full.keptRoom()
	}
	if !isPaused {
		return
	}
	if err == nil {
		m.full.clear()
		m.log.Info("disk has free space again; the store resumes writing")
		return
	}
	if !errors.Is(err, errNoRoom) && !errors.Is(err, errExtraDisk) {
		m.full.record(m.now(), err)
	}
}

// probeLimping tests the disks that the writer avoids because they are very slow. If a test write to one of these disks
// is fast, the writer uses that disk again.
func (m *maintenance) probeLimping() {
	for _, v := range m.space.volumes {
		if !v.isWritable() || !m.space.avoids(v) || m.now().Sub(v.probed) < retryAfter {
			continue
		}
		began := time.Now()
		if tryFile(v.dir.fs, v.dir.probePath(), 1) == nil && time.Since(began) < limpsAfter {
			v.limps.Store(false)
		}
		v.probed = m.now()
	}
}
