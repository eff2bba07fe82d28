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
	// leadPieces is how far a relay reads ahead of its fastest reader.
	leadPieces = 2
	// slowFactor is how many times slower than both the relay and its fastest reader another one may be. In a healthy
	// tree a node shares its link between two children, and at times with two readers of its own extents.
	slowFactor = 6
)

var (
	// errDropped ends a reader that has held up the others, or has paused.
	errDropped  = fmt.Errorf("the relay has dropped its reader: %w", object.ErrBusy)
	errNoMemory = fmt.Errorf("other relays have all of the memory: %w", errDropped)
	errCrawling = fmt.Errorf("the relay has only slow readers: %w", errDropped)
	errFarAhead = fmt.Errorf("the relay is far from the reader's first byte: %w", errDropped)
)

// cursor is how far a reader has come in a relay. relays.mu guards it.
type cursor struct {
	from, pos, to int64
	// idle is how long the relay has waited for this reader and all others. perByte is that time for each byte
	// that it had read by the last such wait, in nanoseconds.
	idle    time.Duration
	perByte float64
	// due is when the reader counts as too slow. Each byte that it reads moves that time on.
	due       time.Time
	isChild   bool
	isDropped bool
}

// earn moves the reader's due time on, to at most LagCredit from now.
func (c *cursor) earn(credit time.Duration) {
	c.due = c.due.Add(min(credit, timing.LagCredit-time.Until(c.due)))
}

// relay has the bytes that a node is receiving from its parent. It waits for its slowest reader, so that the readers of
// a tree stay together and a small window is enough. It drops a reader that is far slower than the bytes came before
// that. relays.mu guards the fields, and the callers of its methods hold it.
type relay struct {
	span   // whole blocks
	all    *relays
	part   *flight.Part // for the key, the pin, and the purge mark, which is the purge index of the bytes
	cancel context.CancelFunc

	pieces []*piece // without a gap; the last one may be incomplete
	end    int64    // the bytes before it have arrived
	stored int64    // the bytes before it are on the disk
	// readers are the node's clients and children. storer stands for the disk, and is nil if that gets no more bytes.
	readers []*cursor
	storer  *cursor

	hasEnded  bool
	err       error     // why it has ended before its last byte
	crawledAt time.Time // its end, if it was crawling then

	began          time.Time
	receivedBefore int64 // relays.received at that time
	// perByte is the nanoseconds that the node has needed for a byte of any relay, from the start of this one until it
	// first waited for its slowest reader, or had waited mostly for its fastest one. It is 0 until then.
	perByte float64
	idle    time.Duration // how long it has waited for its fastest reader
	// waitBegan is the start of such a wait that idle does not include yet; zero if there is none.
	waitBegan time.Time
	// shared is the most relays that have run beside this one, itself included. They share the node's link.
	shared int64
	// starved is how long it has waited for its parent since its last report. readBegan is the start of such a wait
	// that starved does not include yet; zero if there is none.
	starved   time.Duration
	readBegan time.Time

	arrived, consumed signal
}

// first returns the first byte that is in memory, or would be.
func (r *relay) first() int64 {
	if len(r.pieces) == 0 {
		return r.end
	}
	return r.pieces[0].from
}

// offers reports whether a reader can begin at an offset, now or when the byte arrives.
func (r *relay) offers(offset int64) bool {
	if !r.has(offset) {
		return false
	}
	isOnDisk := offset < r.stored
	isInMemoryOrComing := offset >= r.first() && (offset < r.end || !r.hasEnded)
	return isOnDisk || isInMemoryOrComing
}

// isCrawling reports whether all readers are much slower than the source, and would hold up a new one. They hold up
// nobody while the bytes go to the disk, or once all have arrived.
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

// slowest returns the reader that needs the oldest byte in memory, and that byte. It returns nil if none needs any.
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

// fastest returns the reader that has come furthest. The relay must have one.
func (r *relay) fastest() *cursor {
	return slices.MaxFunc(r.readers, func(a, b *cursor) int { return cmp.Compare(a.pos, b.pos) })
}

// hasSparePiece reports whether the first piece is complete, and no reader needs it.
func (r *relay) hasSparePiece() bool {
	_, needed := r.slowest()
	return len(r.pieces) > 0 && (r.pieces[0].to <= r.end || r.hasEnded) && r.pieces[0].to <= needed
}

func (r *relay) dropFirstPiece() {
	r.all.release(r.pieces[0])
	r.pieces = slices.Delete(r.pieces, 0, 1)
}

// pieceAt returns the piece that has a byte in memory.
func (r *relay) pieceAt(offset int64) *piece {
	size := r.all.pieceBytes
	return r.pieces[offset/size-r.pieces[0].from/size]
}

// pace returns perByte, or what it would be now.
func (r *relay) pace() float64 {
	if r.perByte > 0 {
		return r.perByte
	}
	return float64(time.Since(r.began)) / float64(max(r.all.received-r.receivedBefore, 1))
}

// measure sets perByte, unless it is set.
func (r *relay) measure() { r.perByte = r.pace() }

// countIdle ends a wait for the fastest reader. No reader has held up another in that time. Once such waits are most
// of the relay's life, its speed is that of a slow client, so the speed without them is kept.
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

// advance moves a reader past n bytes.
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

// remove takes a reader out of the relay. A relay that nobody reads ends, unless it is about to complete its last
// block.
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

// drop ends a reader that holds up the others. It may still read what is on the disk.
func (r *relay) drop(slow *cursor) {
	if slow.isDropped = true; slow.isChild {
		r.all.droppedAt.Store(new(time.Now()))
	}
	r.remove(slow)
	r.arrived.notify()
}

// dropIfLate drops a child that is too slow and far behind, and reports whether it did. With the bytes on the disk it
// holds up nobody, but this node's link may be what slows it down. Unlike the other methods, it takes the lock.
func (r *relay) dropIfLate(child *cursor) bool {
	r.all.mu.Lock()
	defer r.all.mu.Unlock()
	isLate := r.end-child.pos > r.all.window() && time.Now().After(child.due)
	if isLate {
		r.drop(child)
	}
	return isLate
}

// stop ends the relay, unless it has ended. err is nil after the last byte.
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
	r.arrived.notify()
	r.consumed.notify()
}
