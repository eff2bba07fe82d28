package trees

import (
	"context"
	"io"
	"time"

	"rookery/internal/object"
	"rookery/node/internal/timing"
)

// maxCopy limits how many bytes one Read copies out of a relay, because the copy is made while relays.mu is held.
const maxCopy = 256 << 10

// reader reads the bytes of a relay, from its memory or from the disk. Only one goroutine at a time may use it.
type reader struct {
	*cursor
	ctx   context.Context
	relay *relay

	disk    io.ReadCloser // reads the bytes [pos, diskEnd) from the disk; nil if no such read is open
	diskEnd int64
}

// newReader adds a reader for a range of the relay's bytes. The relay must be able to supply the range (see offers).
// The caller holds mu.
func (r *relay) newReader(ctx context.Context, bytes span, isChild bool) *reader {
	c := r.newCursor(bytes)
	c.isChild, r.readers = isChild, append(r.readers, c)
	r.consumed.notify()
	return &reader{cursor: c, ctx: ctx, relay: r}
}

// isFarAhead reports whether the reader starts so far beyond the bytes that have arrived that waiting is not
// worthwhile. That is the case if the gap is longer than the range that the reader has left to read.
func (r *reader) isFarAhead() bool {
	r.relay.all.mu.Lock()
	defer r.relay.all.mu.Unlock()
	return r.pos-r.relay.end > r.to-r.pos
}

// awaitFirst waits until the reader's first byte has arrived. A zero deadline means no deadline.
func (r *reader) awaitFirst(deadline time.Time) error {
	r.relay.all.mu.Lock()
	defer r.relay.all.mu.Unlock()
	return r.awaitByte(deadline)
}

// awaitByte waits until the byte at pos can be read. The caller holds mu.
func (r *reader) awaitByte(deadline time.Time) error {
	for from := r.relay; ; {
		switch isStored := r.pos < from.stored; {
		case r.isDropped && (r.isChild || !isStored), r.pos < from.first() && !isStored:
			return errDropped
		case r.pos < from.end:
			return nil
		case r.ctx.Err() != nil:
			return r.ctx.Err()
		case from.hasEnded && r.isChild, !deadline.IsZero() && !time.Now().Before(deadline):
			// A child gets errDropped instead of the relay's own error, which is of no use to another node.
			return errDropped
		case from.hasEnded:
			return from.err
		}
		from.all.await(&from.arrived, r.ctx.Done(), deadline)
		r.due = time.Now().Add(timing.LagCredit)
	}
}

// Read implements io.Reader.
func (r *reader) Read(p []byte) (n int, err error) {
	if r.pos == r.to {
		return 0, io.EOF
	}
	if r.isChild && r.relay.dropIfLate(r.cursor) {
		return 0, errDropped
	}
	if r.disk == nil {
		if n, err = r.readMemory(p); n > 0 || err != nil || len(p) == 0 {
			return n, err
		}
	}
	return r.readDisk(p)
}

// readMemory waits for the next bytes, and copies them to p. If the bytes are no longer in memory but are on the disk,
// it sets diskEnd for readDisk and returns 0.
func (r *reader) readMemory(p []byte) (int, error) {
	from := r.relay
	from.all.mu.Lock()
	defer from.all.mu.Unlock()
	if err := r.awaitByte(time.Time{}); err != nil {
		return 0, err
	}
	if r.pos < from.first() {
		r.diskEnd = min(from.stored, object.ChunkEnd(r.pos, r.to))
		return 0, nil
	}
	in := from.pieceAt(r.pos)
	n := copy(p, in.data[r.pos-in.from:min(in.to, from.end, r.to, r.pos+maxCopy)-in.from])
	r.relay.advance(r.cursor, int64(n))
	return n, nil
}

func (r *reader) readDisk(p []byte) (int, error) {
	all := r.relay.all
	if r.disk == nil {
		stored := *r.relay.part
		stored.From, stored.To, stored.OnlyStored = r.pos, r.diskEnd, true
		body, err := all.flights.Open(r.ctx, stored)
		if err != nil {
			// The bytes have been evicted from the disk, so the reader cannot continue in this relay.
			return 0, errDropped
		}
		r.disk = body
	}
	n, _ := r.disk.Read(p)
	if n == 0 || r.pos+int64(n) == r.diskEnd {
		r.closeDisk()
	}
	if n == 0 {
		return 0, errDropped
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	r.relay.advance(r.cursor, int64(n))
	return n, nil
}

func (r *reader) closeDisk() {
	if r.disk != nil {
		r.disk.Close()
		r.disk = nil
	}
}

// Close implements io.Closer. It may be called more than once.
func (r *reader) Close() error {
	r.closeDisk()
	r.leave()
	return nil
}

func (r *reader) leave() {
	r.relay.all.mu.Lock()
	defer r.relay.all.mu.Unlock()
	r.relay.remove(r.cursor)
}
