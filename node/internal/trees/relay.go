package trees

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/timing"
)

const (
	// leadPieces is how many buffers (pieces) a relay may receive ahead of its fastest reader.
	leadPieces = 2
	// A relay drops a reader that is more than slowFactor times slower than both the relay itself and the relay's
	// fastest reader. The factor must be large enough for a healthy tree. There a node divides its bandwidth between
	// two children, and at times also between two readers of the extents that the node owns.
	slowFactor = 6
)

var (
	// errDropped is the error for a reader that a relay has dropped, because the reader delayed the other readers or
	// paused for too long.
	errDropped  = fmt.Errorf("the relay has dropped its reader: %w", object.ErrBusy)
	errNoMemory = fmt.Errorf("other relays have all of the memory: %w", errDropped)
	errCrawling = fmt.Errorf("the relay has only slow readers: %w", errDropped)
	errFarAhead = fmt.Errorf("the relay is far from the reader's first byte: %w", errDropped)
)

// cursor is a reader's position in a relay. relays.mu guards it.
type cursor struct {
	from, pos, to int64
	// idle is the total time that the relay has waited because all its readers, including this one, were behind.
	// perByte estimates how many nanoseconds this reader needs for a byte. The estimate is the idle time divided by the
	// number of bytes that this reader had read when the relay last waited.
	idle    time.Duration
	perByte float64
	// due is the deadline after which the reader counts as too slow. Each byte that it reads extends the deadline.
	due       time.Time
	isChild   bool
	isDropped bool
}

// earn extends the reader's deadline by credit, to at most timing.LagCredit from now.
func (c *cursor) earn(credit time.Duration) {
	c.due = c.due.Add(min(credit, timing.LagCredit-time.Until(c.due)))
}

// relay buffers the bytes that a node is receiving from its parent in a distribution tree. The node's own clients and
// its children read from the relay.
//
// The relay waits for its slowest reader, so that the readers of a tree stay close together and a small buffer is
// enough. However, the relay drops a reader that is far slower than the relay's own receiving speed, as measured before
// the relay first had to wait.
//
// relays.mu guards the fields, and callers of the methods hold that lock.
type relay struct {
	span // the relay's range, in whole blocks
	all  *relays
	// part provides the object's key, the version to read (Pin) and the purge mark. The bytes that the relay
	// receives count as fetched after that purge.
	part   *flight.Part
	cancel context.CancelFunc

	pieces []*piece // the buffers in memory, in order and without gaps; the last may be incomplete
	end    int64    // the offset up to which bytes have arrived
	stored int64    // the offset up to which bytes are on the disk
	// readers are the read positions of the node's clients and children. storer is the read position of the goroutine
	// that writes the bytes to the disk, or nil if no such goroutine is running.
	readers []*cursor
	storer  *cursor

	hasEnded  bool
	err       error     // why the relay ended early
	crawledAt time.Time // when the relay ended, if all its readers were slow then (see isCrawling)

	began          time.Time
	receivedBefore int64 // the value of relays.received when the relay began
	// perByte is how many nanoseconds the node needs to receive a byte, counting the bytes of all its relays together.
	// It is 0 while the measurement is in progress. The measurement starts when this relay starts. It ends when the
	// relay first waits for its slowest reader, or has spent most of its time waiting for its fastest reader.
	perByte float64
	idle    time.Duration // how long the relay has waited for its fastest reader in total
	// waitBegan is when the relay began its current wait for the fastest reader, or zero if the relay is not waiting.
	// The field idle does not include the current wait yet.
	waitBegan time.Time
	// shared is the highest number of relays, including this one, that have run at once and so have shared the node's
	// network link.
	shared int64
	// starved is how long the relay has waited for bytes from its parent since the last progress report. It does not
	// include the current wait, which began at readBegan. readBegan is zero if the relay is not waiting.
	starved   time.Duration
	readBegan time.Time

	arrived, consumed signal
}

// first returns the offset of the first byte in memory. If no bytes are in memory, it returns the offset of the next
// byte to arrive.
func (r *relay) first() int64 {
	if len(r.pieces) == 0 {
		return r.end
	}
	return r.pieces[0].from
}

func (r *relay) hasReceived() bool { return r.end > r.from }

// offers reports whether the relay can serve a new reader from offset on, either now or once that byte arrives.
func (r *relay) offers(offset int64) bool {
	if !r.has(offset) {
		return false
	}
	isOnDisk := offset < r.stored
	isInMemoryOrComing := offset >= r.first() && (offset < r.end || !r.hasEnded)
	return isOnDisk || isInMemoryOrComing
}

// isCrawling reports whether all readers are much slower than the parent, and would therefore delay a new reader. Slow
// readers cause no delay while the bytes are being stored on the disk, or once all bytes have arrived.
func (r *relay) isCrawling() bool {
	if r.hasEnded {
		return time.Since(r.crawledAt) < timing.CrawledFor
	}
	if r.storer != nil || r.end == r.to {
		return false
	}
	idle := r.idle
	if !r.waitBegan.IsZero() {
		idle += time.Since(r.waitBegan)
	}
	busy := time.Since(r.began) - idle
	return idle > max(timing.CrawlAfter, busy)
}

// slowest returns the reader that needs the oldest byte in memory, and the offset of that byte. The reader is nil if no
// reader needs bytes from memory.
func (r *relay) slowest() (slowest *cursor, offset int64) {
	if slowest, offset = r.storer, r.stored; slowest == nil {
		offset = r.to
	}
	for _, reader := range r.readers {
		if next := max(reader.pos, r.stored); next < min(offset, reader.to) {
			slowest, offset = reader, next
		}
	}
	return slowest, offset
}

// lead returns how far the relay is ahead of its fastest reader.
func (r *relay) lead() int64 {
	lead := r.end - r.from
	for _, reader := range r.readers {
		lead = min(lead, r.end-reader.pos)
	}
	return lead
}

// fastest returns the reader that has read furthest. The relay must have at least one reader.
func (r *relay) fastest() *cursor {
	return slices.MaxFunc(r.readers, func(a, b *cursor) int { return cmp.Compare(a.pos, b.pos) })
}

// hasSparePiece reports whether the relay's oldest buffer can be freed, because it is complete and no reader needs it.
func (r *relay) hasSparePiece() bool {
	_, needed := r.slowest()
	return len(r.pieces) > 0 && (r.pieces[0].to <= r.end || r.hasEnded) && r.pieces[0].to <= needed
}

func (r *relay) dropFirstPiece() {
	r.all.release(r.pieces[0])
	r.pieces = slices.Delete(r.pieces, 0, 1)
}

// pieceAt returns the piece that contains the byte at offset, which must be in memory.
func (r *relay) pieceAt(offset int64) *piece {
	size := r.all.pieceBytes
	return r.pieces[offset/size-r.pieces[0].from/size]
}

// pace returns how many nanoseconds the node needs to receive a byte. It returns r.perByte once the measurement has
// ended, and until then the average since the relay began.
func (r *relay) pace() float64 {
	if r.perByte > 0 {
		return r.perByte
	}
	return float64(time.Since(r.began)) / float64(max(r.all.received-r.receivedBefore, 1))
}

// measure ends the measurement of the receiving speed by setting perByte. Later calls change nothing.
func (r *relay) measure() { r.perByte = r.pace() }

// countIdle records that the relay has waited for its fastest reader. No reader has delayed another during this wait,
// so countIdle extends the deadlines of all readers.
//
// Once such waits make up most of the relay's life, the relay's average speed shows only how slow the client is.
// countIdle then ends the measurement of the receiving speed, and leaves the waits out of the result (r.perByte).
func (r *relay) countIdle() {
	waited := time.Since(r.waitBegan)
	r.waitBegan = time.Time{}
	for _, reader := range r.readers {
		reader.idle += waited
		reader.perByte = float64(reader.idle) / float64(max(reader.pos-reader.from, r.all.pieceBytes))
		reader.earn(waited)
	}
	r.idle += waited
	age := time.Since(r.began)
	if r.perByte == 0 && r.idle > max(timing.LongPause, age/2) {
		r.perByte = r.pace() * float64(max(age-r.idle, 1)) / float64(age)
	}
}

func (r *relay) newCursor(bytes span) *cursor {
	r.shared = max(r.shared, r.all.running, 1)
	return &cursor{from: bytes.from, pos: bytes.from, to: bytes.to, due: time.Now().Add(timing.LagCredit)}
}

// advance moves a reader forward by n bytes. It extends the reader's deadline by the time that a reader is allowed to
// take for n bytes.
func (r *relay) advance(c *cursor, n int64) {
	r.shared = max(r.shared, r.all.running)
	pace := r.pace() * float64(r.shared)
	if len(r.readers) > 0 {
		pace = max(pace, r.fastest().perByte)
	}
	c.earn(time.Duration(float64(n*slowFactor) * pace))
	if c.pos += n; c.isChild {
		r.all.sentBytes.AddInt64(n)
	}
	r.consumed.notify()
}

// remove takes a reader out of the relay. When the last reader is gone, remove stops the relay. A relay that has less
// than one block left to receive is allowed to finish.
func (r *relay) remove(gone *cursor) {
	if gone == r.storer {
		r.storer = nil
	}
	r.readers = slices.DeleteFunc(r.readers, func(other *cursor) bool { return other == gone })
	if len(r.readers) == 0 && r.to-r.end >= object.BlockBytes {
		r.stop(errDropped)
	}
	r.consumed.notify()
}

// drop removes a reader that delays the others. The reader may still read the bytes that are on the disk.
func (r *relay) drop(slow *cursor) {
	if slow.isDropped = true; slow.isChild {
		r.all.droppedAt.Store(new(time.Now()))
	}
	r.remove(slow)
	r.arrived.notify()
}

// dropIfLate drops a child that is too slow and far behind, and reports whether it did. A child that reads from the
// disk delays no other reader, but is dropped all the same: this node's link may be the bottleneck, and another parent
// may be faster. Unlike the other methods, dropIfLate takes the lock.
func (r *relay) dropIfLate(child *cursor) bool {
	r.all.mu.Lock()
	defer r.all.mu.Unlock()
	isLate := r.end-child.pos > r.all.window() && time.Now().After(child.due)
	if isLate {
		r.drop(child)
	}
	return isLate
}

// stop ends the relay with err, unless the relay has already ended. err is nil if all bytes have arrived.
func (r *relay) stop(err error) {
	if r.hasEnded {
		return
	}
	if r.isCrawling() {
		r.crawledAt = time.Now()
	}
	r.hasEnded, r.err = true, err
	r.all.running--
	r.measure()
	r.cancel()
	r.all.changed.notify()
	r.arrived.notify()
	r.consumed.notify()
}
