package store

import (
	"bytes"
	"errors"
	"log/slog"

	"github.com/zeebo/xxh3"

	"rookery/internal/object"
)

// These constants limit how much the scrubber verifies in one tick of the maintenance loop, which is one second. At 4
// MiB a second, verifying 50 GiB takes three and a half hours. The limit on entries keeps a tick within a few
// milliseconds.
const (
	scrubBytesPerTick   = 4 << 20
	scrubEntriesPerTick = 1024
	// scrubEntriesIfBusy is how many entries the scrubber verifies per tick while the store is busy. The store counts
	// as busy if it has served more than this same number of requests since the last tick. The scrubber slows down
	// because each entry costs a random read, and clients need the disk more. The clients' reads verify records too.
	scrubEntriesIfBusy = 64
)

// scrubber verifies all records on the disk, a few in each tick. Only the maintenance loop calls it, so it has no lock.
type scrubber struct {
	db         *database
	segments   *segments
	reader     *reader
	popularity *popularity // provides the count of requests, which shows whether the store is busy
	log        *slog.Logger

	next     []byte // the index key at which the next tick continues; nil means the start of the index
	payload  []byte // a buffer that is reused for the payload of each record
	lastTick int64  // the value of popularity.clock at the last tick
}

// verifySome verifies the records of the next index entries, including all their blocks, and deletes
// the entries whose records are corrupt or missing. After the last entry it starts again with the
// first.
func (s *scrubber) verifySome(ix *index) {
	most, now := scrubEntriesPerTick, s.popularity.now()
	if now-s.lastTick > scrubEntriesIfBusy {
		most = scrubEntriesIfBusy
	}
	s.lastTick = now
	var entries []indexEntry // copies, so that no iterator is open during the reads
	rest, err := ix.scan(s.next, most, func(e indexEntry) {
		entries = append(entries, indexEntry{bytes.Clone(e.key), bytes.Clone(e.value)})
	})
	if err != nil {
		s.log.Warn("reading the index for the scrub failed", "error", err)
		return
	}
	var done int64
	for _, e := range entries {
		if done >= scrubBytesPerTick {
			s.next = e.key
			return
		}
		for _, part := range e.parts() {
			done += s.verifyEntry(ix, part)
		}
	}
	s.next = rest
}

// verifyEntry verifies the record of one entry and returns how many bytes it read.
func (s *scrubber) verifyEntry(ix *index, e indexEntry) int64 {
	at, err := parseLocation(e.value)
	if err != nil {
		s.dropDangling(ix, e.key, at)
		return 0
	}
	seg := s.segments.acquire(at.segment)
	if seg == nil {
		s.dropDangling(ix, e.key, at)
		return 0
	}
	defer s.segments.release(seg)
	err = s.verifyRecord(seg, at, e.key)
	if err != nil {
		_ = s.reader.badRecord(&found{ix: ix, seg: seg, at: at}, e.key, err) // badRecord counts the error in a metric
	}
	return int64(at.payload)
}

// verifyRecord verifies that the record at a location is complete and belongs to the entry's key.
func (s *scrubber) verifyRecord(seg *segment, at location, entryKey []byte) error {
	buf := getBuffer()
	defer buffers.Put(buf)
	_, h, err := seg.readHeader(buf[:], walkBytes, int64(at.offset), seg.size.Load())
	if err != nil {
		return err
	}
	var scratch [maxEntryKey]byte
	want := h.entryKey(scratch[:0], object.Hash(xxh3.Hash128(h.key).Bytes()))
	if h.segment != seg.id || h.payload != at.payload || !bytes.Equal(want, entryKey) {
		return errNoRecord
	}
	if len(s.payload) < int(h.payload) {
		s.payload = make([]byte, h.payload)
	}
	return seg.readPayload(at, &h, s.payload[:h.payload])
}

// dropDangling deletes an index entry whose record does not exist.
func (s *scrubber) dropDangling(ix *index, key []byte, at location) {
	if err := s.db.dropIf(ix, key, at); err != nil && !errors.Is(err, errIndexClosed) {
		s.log.Warn("deleting a dangling index entry failed", "error", err)
	}
}
