package store

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/zeebo/xxh3"

	"rookery/internal/object"
)

// recovery is the part of the store that opens the index, at the start and after a failure.
type recovery struct {
	dir        *directory
	sizes      indexSizes
	db         *database
	segments   *segments
	writer     *writer
	reclaimer  *reclaimer
	home       *volume
	extra      *extraDisks
	popularity *popularity
	counts     *counters
	now        func() time.Time
	log        *slog.Logger

	// The following fields are used only within reclaimer.whilePaused, which serialises its callers.

	corrupt bool // true if the index's files are unusable
	// failedFirst and failedLast are the first and the latest time at which the index was closed because its flushes
	// and compactions failed (see wornOut).
	failedFirst, failedLast time.Time
}

// openIndex opens the index and makes it consistent with the segments. If the index is corrupt, it deletes the index
// and all segments. Otherwise openIndex restores the entries that were lost from the end of Pebble's log. Open calls
// openIndex at the start. The maintenance loop calls it after a failure, when other goroutines may be using the store.
// After an error the index is either closed or read-only, and openIndex may be called again.
func (r *recovery) openIndex() error {
	return r.reclaimer.whilePaused(func() error {
		err := r.replaceIndex()
		if err != nil && !r.corrupt {
			r.openToRead(err)
		}
		return err
	})
}

// openToRead opens the index read-only, so that the stored records stay usable while the disk refuses writes. The index
// may lack its latest changes, so every info must be revalidated with S3.
func (r *recovery) openToRead(reason error) {
	ix, err := openToRead(r.dir.fs, r.dir.indexDir(), r.sizes, r.log)
	if err != nil {
		r.log.Warn("opening the index for reading failed", "err", err)
		return
	}
	if value, err := ix.get(nil, []byte(tailKey)); err == nil {
		// Ignore the error: the records that were not indexed before the error are simply misses.
		_ = r.replayFrom(ix, value)
	}
	ix.failure.Store(&indexFailure{err: reason})
	r.db.outage.Store(r.now().UnixNano())
	r.db.index.Store(ix)
}

// replaceIndex closes the index if one is open, and opens it again. No segment may be reclaimed meanwhile.
func (r *recovery) replaceIndex() error {
	if old := r.db.close(); old != nil {
		r.corrupt = isCorrupt(old.failed()) || r.wornOut(old)
	}
	r.writer.seal()
	if err := r.openSegments(r.home); err != nil {
		return err
	}
	if err := r.dir.removeLost(); err != nil {
		return err
	}
	var ix *index
	var err error
	if !r.corrupt {
		ix, err = r.adoptIndex()
	}
	if r.corrupt || isCorrupt(err) {
		r.log.Error("index is corrupt; deleting all segments", "error", err)
		if err := r.startEmpty(); err != nil {
			return err
		}
		r.corrupt = false
		ix, err = r.adoptIndex()
	}
	if err != nil {
		return err
	}
	// A failed index still serves reads but records no changes, so its infos may become outdated. When the index fails,
	// record the time, which Store.Doubted uses to find those infos.
	ix.onFail.Store(new(func() { r.db.outage.Store(r.now().UnixNano() + 1) }))
	r.db.adopt(ix)
	return nil
}

const (
	// wornAfter is how long the store keeps reopening an index whose flushes and compactions fail again soon after each
	// reopening. After this time, the store replaces the index with an empty one.
	wornAfter = 10 * time.Minute
	// wornPause is the longest gap between two failures of the index that still count as one series. A failure here
	// means that the index was closed because its flushes or compactions failed. After a longer gap, the period
	// wornAfter starts again from zero.
	wornPause = time.Minute
)

func isCorrupt(err error) bool {
	var failure *indexFailure
	return errors.As(err, &failure) && failure.corrupt
}

// adoptIndex opens the database, and adds index entries for the records that are in the segments but not yet in the
// index.
func (r *recovery) adoptIndex() (*index, error) {
	ix, err := openIndex(r.dir.fs, r.dir.indexDir(), r.sizes, r.log)
	if err != nil {
		return nil, err
	}
	if err = ix.identify(); err == nil {
		err = r.extra.adopt(ix, r.openSegments)
	}
	if err == nil {
		err = r.catchUp(ix)
	}
	if err == nil {
		return ix, nil
	}
	ix.close()
	if failed := ix.failed(); failed != nil {
		return nil, failed
	}
	return nil, err
}

// openSegments adds every segment file of a disk to the table.
func (r *recovery) openSegments(v *volume) error {
	ids, err := v.segmentIDs()
	if err != nil {
		return fmt.Errorf("list segments: %w", err)
	}
	var opened []*segment
	defer func() { r.popularity.inherit(opened) }()
	for _, id := range ids {
		if r.segments.has(id) {
			continue
		}
		seg, err := r.segments.open(v, id)
		if err != nil {
			return fmt.Errorf("open segment %s: %w", segmentName(id), err)
		}
		opened = append(opened, seg)
		r.segments.add(seg)
		r.writer.continueAfter(id)
	}
	return nil
}

// wornOut reports whether disk errors have made the index's flushes and compactions fail so often, and for so long,
// that the index must be replaced with an empty one.
func (r *recovery) wornOut(old *index) bool {
	if old.background.Load() < maxBackgroundErrors {
		return false
	}
	now := r.now()
	if now.Sub(r.failedLast) > wornPause {
		r.failedFirst = now
	}
	r.failedLast = now
	return now.Sub(r.failedFirst) >= wornAfter
}

// startEmpty deletes the index and all segments. It renames the index's directory first: after a
// crash during the deletion, the remaining files could otherwise be opened as a valid index that
// lacks the last synced changes.
func (r *recovery) startEmpty() error {
	r.counts.indexResets.Inc()
	if err := r.dir.putIndexAside(); err != nil {
		return err
	}
	if err := r.segments.deleteAll(); err != nil {
		return err
	}
	return r.dir.removeLost()
}

// catchUp adds the missing entries to an index that was just opened. It starts at the index's tail, the position up to
// which the segments are already indexed. An index without a tail has no entries for any record, so in that case
// catchUp deletes all segments.
func (r *recovery) catchUp(ix *index) error {
	value, err := ix.get(nil, []byte(tailKey))
	if errors.Is(err, errAbsent) {
		if err := r.segments.deleteAll(); err != nil {
			return err
		}
		return ix.setTail(tail{segment: r.writer.lastID()})
	}
	if err != nil {
		return err
	}
	if err := r.replayFrom(ix, value); err != nil {
		return err
	}
	return ix.sync()
}

// replayFrom indexes the records that were written after the tail, the position up to which the segments are indexed.
// value is the encoded tail.
func (r *recovery) replayFrom(ix *index, value []byte) error {
	t, err := parseTail(value)
	if err != nil {
		return &indexFailure{err: err, corrupt: true}
	}
	r.writer.continueAfter(t.segment)
	for _, seg := range r.segments.sorted() {
		if seg.id < t.segment {
			continue
		}
		if err := r.replay(ix, seg, t); err != nil && !errors.Is(err, errExtraDisk) {
			return err
		}
	}
	return nil
}

// replay indexes the records of a segment that come after t, the position up to which the segments are already indexed.
func (r *recovery) replay(ix *index, seg *segment, t tail) error {
	var from int64
	if seg.id == t.segment {
		from = int64(t.end)
	}
	err := seg.walk(from, func(offset int64, h *header) error {
		at := location{segment: seg.id, offset: uint32(offset), payload: h.payload}
		entry, err := seg.entryFor(at, h)
		if err != nil {
			return nil // skip the corrupt record, so that it stays out of the index
		}
		key := h.entryKey(nil, object.Hash(xxh3.Hash128(h.key).Bytes()))
		return ix.set([]indexEntry{{key, entry}}, &tail{segment: seg.id, end: uint32(offset + h.recordBytes())})
	})
	return err
}

// entryFor returns the index entry of a record. For an info, entryFor reads and verifies the payload, because the entry
// repeats some of the info's fields. For a chunk it reads nothing, because a chunk is verified later, when it is read.
func (g *segment) entryFor(at location, h *header) ([]byte, error) {
	if h.kind == kindChunk {
		return at.append(nil), nil
	}
	payload := make([]byte, h.payload)
	if err := g.readPayload(at, h, payload); err != nil {
		return nil, err
	}
	info, err := object.DecodeInfo(payload)
	if err != nil {
		return nil, err
	}
	e := entryOf(&info)
	e.location = at
	return e.append(nil), nil
}
