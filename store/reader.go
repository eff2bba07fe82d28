package store

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"

	"github.com/zeebo/xxh3"

	"rookery/internal/object"
)

var (
	// errBadBlock means that a block does not match its CRC32C.
	errBadBlock = errors.New("block does not match its checksum")
	// errOtherKey means that a record is valid but belongs to another key with the same hash.
	errOtherKey = errors.New("record belongs to another key")
)

// reader reads records from the disk. It finds them through the index or its caches, verifies them, and counts the
// requests. It has no state of its own. With Options.Background it never waits for a write, and waits at most slowAfter
// for a read.
type reader struct {
	db         *database
	segments   *segments
	verifier   *verifier
	popularity *popularity
	home       *volume
	queued     *queuedInfos // nil without Options.Background
	counts     *counters
	log        *slog.Logger
}

// found is the result of reader.lookup. It holds a reference to the record's segment.
type found struct {
	ix    *index
	seg   *segment
	at    location
	value [maxEntryBytes]byte // the index entry
	h     header              // the record's header, which points into the buffer that was passed to lookup
}

// lookup finds the record of key through the index, reads its header into buf, and checks that the
// header matches the key and the index entry. If there is no error, the caller must release
// found.seg. Every error is an ErrMiss.
func (r *reader) lookup(ix *index, entryKey, key, buf []byte) (found, error) {
	f := found{ix: ix}
	slot, since, ok := ix.locations.get(entryKey)
	if cached, has := slot.entry(entryKey); ok && has && r.segments.readCached(&f, &cached, entryKey, key, buf) {
		return f, nil
	}
	if err := r.locate(&f, entryKey); err != nil {
		return f, err
	}
	left := max(f.seg.size.Load()-int64(f.at.offset), 0)
	b := buf[:min(int64(headerBytes(len(key), f.at.payload)), left)]
	err := f.seg.readCached(b, int64(f.at.offset))
	if err == nil {
		f.h, err = matchHeader(b, &f, key)
	}
	if err == nil && f.h.recordBytes() > left {
		err = errShortRecord
	}
	if err == nil {
		if e, ok := slotEntry(&f.h, f.value[:]); ok {
			ix.locations.put(entryKey, &e, since)
		}
		return f, nil
	}
	err = r.badRecord(&f, entryKey, err)
	r.segments.release(f.seg)
	return f, err
}

// readCached fills f from the record that the cached entry e points to. It returns false if that record's header is
// damaged or belongs to another record. The caller can then consult the index to find out what is wrong.
func (t *segments) readCached(f *found, e *infoEntry, entryKey, key, buf []byte) bool {
	seg := t.acquire(e.segment)
	if seg == nil {
		return false
	}
	left := max(seg.size.Load()-int64(e.offset), 0)
	b := buf[:min(int64(headerBytes(len(key), HotMax)), left)]
	var h header
	err := seg.readCached(b, int64(e.offset))
	if err == nil {
		h, err = parseHeader(b)
	}
	var scratch [maxEntryKey]byte
	if err != nil || h.segment != seg.id || h.recordBytes() > left || !bytes.Equal(h.key, key) ||
		!bytes.Equal(h.entryKey(scratch[:0], hashOf(entryKey)), entryKey) {
		t.release(seg)
		return false
	}
	e.payload, e.version = h.payload, h.version
	e.append(f.value[:0])
	f.seg, f.at, f.h = seg, e.location, h
	return true
}

// locate reads the index entry and acquires its segment. If the segment was removed between these two steps, the record
// may have been copied to another segment, so locate reads the entry once more if it may have changed.
func (r *reader) locate(f *found, entryKey []byte) error {
	since := f.ix.heads.changes(entryKey)
	for range 2 {
		value, err := r.entry(f.ix, f.value[:0], entryKey)
		if errors.Is(err, errAbsent) {
			return ErrMiss
		}
		if err != nil {
			r.counts.readErrors.Inc()
			return fmt.Errorf("%w: %w", ErrMiss, err)
		}
		if f.at, err = parseLocation(value); err != nil {
			return fmt.Errorf("%w: %w", ErrMiss, err)
		}
		if f.seg = r.segments.acquire(f.at.segment); f.seg != nil {
			return nil
		}
		if f.ix.heads.changes(entryKey) == since {
			break
		}
	}
	return ErrMiss // the segment was evicted, and the sweeper will delete the entry
}

// entry appends the index entry for entryKey to dst. With Options.Background it gives up after slowAfter, so that the
// caller is not blocked by a hanging disk.
func (r *reader) entry(ix *index, dst, entryKey []byte) ([]byte, error) {
	if r.home.reads == nil || !ix.filter.mayHave(entryKey) && !ix.filter.mayBeJoint(entryKey) {
		return ix.get(dst, entryKey)
	}
	key := bytes.Clone(entryKey)
	value, err := within(r.home.reads, slowAfter, func() ([]byte, error) { return ix.get(nil, key) })
	return append(dst, value...), err
}

// matchHeader parses the header that lookup has read, and checks that it matches the key and the
// index entry.
func matchHeader(b []byte, f *found, key []byte) (header, error) {
	keyBytes, payload, err := parseFixed(b)
	if err != nil {
		return header{}, err
	}
	if keyBytes != len(key) {
		return header{}, errOtherKey
	}
	if payload != f.at.payload {
		return header{}, errNoRecord
	}
	h, err := parseHeader(b)
	if err != nil {
		return header{}, err
	}
	if h.segment != f.seg.id {
		return header{}, errNoRecord
	}
	if !bytes.Equal(h.key, key) {
		return header{}, errOtherKey
	}
	return h, nil
}

// badRecord handles a record that could not be read or does not match its index entry, and returns an ErrMiss. If the
// record is corrupt or was lost in a power cut, badRecord counts it in a metric and removes it from the index. After a
// read error the entry remains, because the record may be readable later. The entry also remains if it points to a
// valid record of another key with the same hash.
func (r *reader) badRecord(f *found, entryKey []byte, err error) error {
	miss := fmt.Errorf("%w: %w", ErrMiss, err)
	if errors.Is(err, errOtherKey) || f.seg.isEmptied.Load() {
		return miss
	}
	isDamaged := errors.Is(err, errNoRecord) || errors.Is(err, errShortRecord) || errors.Is(err, errBadBlock) ||
		errors.Is(err, io.ErrUnexpectedEOF)
	switch {
	case !isDamaged:
		r.counts.readErrors.Inc()
	case f.seg.wasLost(f.at):
		r.counts.lost.Inc()
		r.unindex(f.ix, bytes.Clone(entryKey), f.at)
	default:
		r.counts.corrupt.Inc()
		r.log.Warn("record is corrupt", "segment", f.seg.path, "offset", f.at.offset, "error", err)
		r.unindex(f.ix, bytes.Clone(entryKey), f.at)
	}
	return miss
}

// unindex deletes the index entry of a damaged record. If the deletion fails, the next read detects the damage again.
func (r *reader) unindex(ix *index, entryKey []byte, at location) {
	drop := func() { _ = r.db.dropIf(ix, entryKey, at) }
	if r.queued == nil {
		drop()
	} else if !r.queued.backlog.isHung() {
		r.queued.backlog.add(drop)
	}
}

// appendKey appends the canonical key to dst. It also returns the key's hash.
func appendKey(dst []byte, key object.Key) ([]byte, object.Hash) {
	dst = key.AppendCanonical(dst)
	return dst, object.Hash(xxh3.Hash128(dst).Bytes())
}

// recall returns a record's cached head (its location and header) and the record's segment. If the head is not cached
// or the segment no longer exists, both results are nil. The caller must release the segment.
func (r *reader) recall(ix *index, entryKey []byte, key object.Key) (*head, *segment) {
	h := ix.heads.get(entryKey, key)
	if h == nil {
		return nil, nil
	}
	seg := r.segments.acquire(h.at.segment)
	if seg == nil {
		return nil, nil
	}
	return h, seg
}
