package store

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"syscall"
	"time"

	"rookery/internal/lib/eviction"
)

// inserter adds new records to the disk. It calls the reclaimer when the writer has no room, and pauses all writes
// while the disk is full or failing.
type inserter struct {
	segmentBytes int64
	writer       *writer
	reclaimer    *reclaimer
	popularity   *popularity
	full         *fullness
	counts       *counters
	now          func() time.Time
	log          *slog.Logger

	prewarmed prewarmedKeys
}

// put appends a record and updates the index entry to point to it. It evicts old segments if there is no room. It
// returns ErrFull if the disk accepts no data, and another error if the record is too large.
func (n *inserter) put(r *newRecord) error {
	n.putAll([]*newRecord{r})
	return r.err
}

// putAll is like put for several records, and sets the field err of each. An info goes to the same stream as the chunk
// that follows it.
func (n *inserter) putAll(records []*newRecord) {
	now := n.now()
	isFull := n.full.is(now)
	for i, r := range records {
		switch h := &r.h; {
		case len(h.key) > maxKeyBytes || h.recordBytes() > n.segmentBytes:
			r.err = fmt.Errorf("store: a record of %d bytes with a key of %d bytes does not fit a segment of %d bytes",
				h.recordBytes(), len(h.key), n.segmentBytes)
		case isFull:
			r.err = ErrFull
		default:
			r.complete(now)
			r.lanes, r.err = n.lanesFor(r, now), nil
			if i > 0 && r.follows(records[i-1]) {
				records[i-1].lanes = r.lanes
			}
		}
	}
	for _, to := range [...]*lanes{n.writer.probation, n.writer.main} {
		isOther := func(r *newRecord) bool { return r.err != nil || r.lanes != to }
		for rest := slices.DeleteFunc(slices.Clone(records), isOther); len(rest) > 0; {
			rest = rest[n.putSome(to, rest, now):]
		}
	}
}

// putSome appends the first records to a group of streams, and returns their number. If it cannot append any, all
// records have failed.
func (n *inserter) putSome(to *lanes, records []*newRecord, now time.Time) int {
	count, err := n.writer.append(to, records)
	for n.mayRetry(err) {
		count, err = n.writer.append(to, records)
	}
	if errors.Is(err, syscall.ENOSPC) && n.full.mayGiveUpSegment(now) && n.reclaimer.reclaimAny() {
		if count, err = n.writer.append(to, records); err == nil {
			n.full.keptRoom()
		}
	}
	if err != nil {
		err = n.refuse(err)
		for _, r := range records {
			r.err = err
		}
		return len(records)
	}
	bytes := bytesOf(records[:count])
	n.full.clear()
	n.counts.written.Add(int(bytes))
	n.reclaimer.budget.earn(bytes)
	n.reclaimer.makeRoomAhead()
	return count
}

// lanesFor counts a new record as a cache miss, and returns the group of streams to write it to. Most records go to
// writer.probation, whose segments are evicted early unless they are read. Records that are expected to be read again
// go to writer.main.
func (n *inserter) lanesFor(r *newRecord, now time.Time) *lanes {
	request := eviction.ByReader
	if n.prewarmed.has(r.hash, now) {
		request = eviction.ForLater
	} else if r.h.kind == kindChunk && n.reclaimer.windows.protects(r.hash, &r.h) {
		request = eviction.AheadOfReader
	}
	if n.popularity.countMiss(r, request) {
		return n.writer.main
	}
	return n.writer.probation
}

// mayRetry reports whether an append that returned err should be repeated. If the append failed for lack of room,
// mayRetry first evicts segments. If an extra disk failed or a disk is very slow, the repeated append goes to another
// disk.
func (n *inserter) mayRetry(err error) bool {
	if errors.Is(err, errExtraDisk) {
		n.counts.writeErrors.Inc()
		return true
	}
	if errors.Is(err, errLimps) {
		return true
	}
	if !errors.Is(err, errNoRoom) {
		return false
	}
	n.reclaimer.turns.waiting.Add(1)
	defer n.reclaimer.turns.waiting.Add(-1)
	return n.reclaimer.makeRoom()
}

// refuse returns err wrapped in an ErrFull. It also records err as a fault of the disk, which pauses all writes. Two
// errors are not recorded, because they are not faults of the disk and end by themselves. errNoRoom ends when a reader
// closes its chunk and so frees space, and errIndexClosed ends when the maintenance loop reopens the index.
func (n *inserter) refuse(err error) error {
	if !errors.Is(err, errNoRoom) && !errors.Is(err, errIndexClosed) {
		n.counts.writeErrors.Inc()
		if n.full.record(n.now(), err) {
			n.log.Error("writing to the disk failed; the store pauses writing", "error", err)
		}
	}
	return fmt.Errorf("%w: %w", ErrFull, err)
}
