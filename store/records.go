package store

import (
	"context"
	"errors"
	"iter"
	"log/slog"
	"slices"

	"github.com/zeebo/xxh3"

	"rookery/internal/object"
)

// InfoRecord is the value of Record.Chunk for an info.
const InfoRecord = -1

// Record describes a stored record: an info, or a chunk or block run of one version.
type Record struct {
	Key     object.Key
	Version object.Version
	Size    int64 // the size of the whole object in bytes
	Chunk   int64 // the chunk's number, or InfoRecord
	// From and To are the byte range of a block run in the object. Both are 0 for other records.
	From, To int64
	// PurgeIndex is the index that a chunk was stored with. For an info it may be the purge index of a later
	// revalidation.
	PurgeIndex object.PurgeIndex
	// Read is true if the record counts as popular, for one of three reasons: it was read again after it was written,
	// it is in memory, or it is in one of the eviction policy's main segments. A main segment holds records that have
	// passed or skipped probation, the trial period for new data.
	Read bool
	// Reserved is true if a reserve keeps the record.
	Reserved bool
}

// setBytes sets Chunk, From and To for the chunk or block run with the given number and length.
func (r *Record) setBytes(number uint32, length int) {
	r.Chunk = object.ChunkOf(offsetOf(number))
	if number&blockRunFlag != 0 {
		r.From = offsetOf(number)
		r.To = r.From + int64(length)
	}
}

// Records iterates over descriptions of the stored records, until ctx ends. It omits the records that a purge has
// invalidated. The records come in four groups: first the records that reserves keep, second the objects in memory,
// third the records that were read since they were written, and last all others. The objects in memory are ordered from
// the most popular to the least. The last two groups are each ordered from the newest segment to the oldest.
//
// A record that is stored, moved or evicted during the iteration may be skipped or yielded twice. The iteration blocks
// no other caller.
func (s *Store) Records(ctx context.Context) iter.Seq[Record] {
	return func(yield func(Record) bool) {
		s.flush(func() bool { return ctx.Err() != nil || s.backlog.isHung() || s.backlog.pace.isBehind() })
		w := recordWalk{
			hot: s.hot, db: s.db, segments: s.segments, liveness: s.liveness, openChunk: s.Chunk, log: s.opt.Log,
			reserves: s.reclaimer.reserves.plan.Load(), ctx: ctx, yield: yield,
		}
		w.all()
	}
}

// recordWalk is one iteration of Records.
type recordWalk struct {
	hot       *hotSet
	db        *database
	segments  *segments
	liveness  liveness
	openChunk func(key object.Key, v object.Version, chunk int64) (*Chunk, error)
	log       *slog.Logger
	reserves  *reservePlan // may be nil

	ctx   context.Context
	yield func(Record) bool
}

// all yields the records in the order that Records describes.
func (w *recordWalk) all() {
	segments := w.segments.sorted()
	slices.Reverse(segments)
	// Copy the segments' read marks (the bits that tell which records were read) now, because w.inMemory below opens
	// chunks and so marks them as read.
	marks := make([][]uint64, len(segments))
	for i, seg := range segments {
		marks[i] = seg.readMarks()
	}
	for i, seg := range segments {
		if seg.isReserved.Load() && !w.segment(seg.id, marks[i], reservedRecords) {
			return
		}
	}
	if !w.inMemory() {
		return
	}
	for _, group := range []recordGroup{readRecords, unreadRecords} {
		for i, seg := range segments {
			isUnread := !seg.use.IsMain() && !slices.ContainsFunc(marks[i], func(word uint64) bool { return word != 0 })
			if group == readRecords && isUnread {
				continue
			}
			if !w.segment(seg.id, marks[i], group) {
				return
			}
		}
	}
}

// recordGroup is a class of records (reserved, read or unread). Records yields the classes one after the other.
type recordGroup int

const (
	reservedRecords recordGroup = iota
	readRecords
	unreadRecords
)

func groupOf(isReserved, isRead bool) recordGroup {
	switch {
	case isReserved:
		return reservedRecords
	case isRead:
		return readRecords
	}
	return unreadRecords
}

// errStopWalk ends the walk through a segment.
var errStopWalk = errors.New("the caller needs no more records")

// isLast yields a record, and reports whether the iteration must end.
func (w *recordWalk) isLast(r Record) bool { return w.ctx.Err() != nil || !w.yield(r) }

// inMemory yields the records of the objects in memory. It returns false if the iteration must end.
func (w *recordWalk) inMemory() bool {
	for _, o := range w.hot.hottest() {
		if o.records != nil {
			if slices.ContainsFunc(o.records.list(o.key), w.isLast) {
				return false
			}
			continue
		}
		r := Record{
			Key: o.key, Version: o.Info.Version, Size: o.Info.Size, Chunk: InfoRecord,
			PurgeIndex: o.Info.PurgeIndex, Read: true,
		}
		if w.isLast(r) {
			return false
		}
		c, err := w.openChunk(r.Key, r.Version, 0)
		if err != nil {
			continue
		}
		r.Chunk, r.PurgeIndex = 0, c.PurgeIndex()
		// Ignore the error: errors of closing a file are reported when the segment is removed.
		_ = c.Close()
		if !w.yield(r) {
			return false
		}
	}
	return true
}

// segment yields one group of a segment's records. It returns false if the iteration must end.
func (w *recordWalk) segment(id uint64, marks []uint64, group recordGroup) bool {
	ix, seg := w.db.readable(), w.segments.acquire(id)
	if seg == nil {
		return true
	}
	defer w.segments.release(seg)
	if ix == nil {
		return false
	}
	err := seg.walk(0, func(offset int64, h *header) error {
		if w.ctx.Err() != nil {
			return errStopWalk
		}
		at := location{segment: seg.id, offset: uint32(offset), payload: h.payload}
		word, bit := seg.markOf(at.offset, h.kind)
		read := marks[word]&bit != 0 || seg.use.IsMain()
		reserved := seg.isReserved.Load() && w.reserves.reserveOf(h) >= 0
		if groupOf(reserved, read) != group {
			return nil
		}
		hash := object.Hash(xxh3.Hash128(h.key).Bytes())
		key, current, dead := w.liveness.check(ix, h.entryKey(make([]byte, 0, maxEntryKey), hash), at, h)
		if !current || dead {
			return nil
		}
		r := Record{Key: key, Version: h.version, Size: h.size, Chunk: InfoRecord, PurgeIndex: h.purgeIndex, Read: read}
		if r.Reserved = reserved; h.kind != kindInfo {
			r.setBytes(h.chunk, int(h.payload))
		}
		if !w.yield(r) {
			return errStopWalk
		}
		return nil
	})
	if err != nil && !errors.Is(err, errStopWalk) {
		w.log.Warn("listing the records of a segment failed", "segment", seg.path, "error", err)
	}
	return !errors.Is(err, errStopWalk)
}
