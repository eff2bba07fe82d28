package trees

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"rookery/internal/object"
	"rookery/node/internal/timing"
)

// This file has the two goroutines that move a relay's bytes: pump receives them, and store writes them to the disk.

// pump reads the relay's bytes from the parent node into memory. When the relay has ended, pump frees that memory. ctx
// ends when the relay stops.
func (r *relay) pump(ctx context.Context, open source) {
	var err error
	for pos := r.from; pos < r.to && err == nil; {
		var res *object.Result
		if res, err = open(ctx, pos, r.to); err == nil {
			end := pos + res.Length
			pos, err = r.receive(ctx, res.Body, end)
			res.Body.Close()
		}
		if errors.Is(err, object.ErrInterrupted) {
			// The connection was closed while the relay waited for its readers, so request the remaining bytes again.
			err = nil
		}
	}
	r.all.mu.Lock()
	defer r.all.mu.Unlock()
	r.stop(err)
	r.linger()
}

// receive reads body into the relay up to the offset end, and returns the offset that it has reached.
func (r *relay) receive(ctx context.Context, body io.Reader, end int64) (int64, error) {
	r.all.mu.Lock()
	defer r.all.mu.Unlock()
	for r.end < end {
		p, err := r.awaitRoom(ctx)
		if err != nil {
			return r.end, err
		}
		room := p.data[r.end-p.from : min(p.to, end)-p.from]
		p.refs++ // keeps the piece alive, because the relay may stop and drop it during the read
		n, err := r.readParent(body, room)
		if r.all.release(p); r.hasEnded {
			return r.end, r.err
		}
		if !r.hasReceived() {
			r.all.changed.notify()
		}
		r.end, r.all.received = r.end+int64(n), r.all.received+int64(n)
		r.arrived.notify()
		if errors.Is(err, io.EOF) && r.end < end {
			return r.end, io.ErrUnexpectedEOF
		} else if err != nil && r.end < end {
			return r.end, err
		}
	}
	return r.end, nil
}

// The callers of the next three methods hold relays.mu.

// readParent reads once from the parent's body, with mu released, and adds the time that the read took to r.starved.
func (r *relay) readParent(body io.Reader, room []byte) (int, error) {
	r.readBegan = time.Now()
	r.all.mu.Unlock()
	n, err := body.Read(room)
	r.all.mu.Lock()
	r.starved, r.readBegan = r.starved+time.Since(r.readBegan), time.Time{}
	return n, err
}

// awaitRoom waits until the relay's readers have caught up enough for the relay to receive more. It returns the buffer
// (piece) that will hold the next byte.
func (r *relay) awaitRoom(ctx context.Context) (*piece, error) {
	for idleSince := time.Now(); ctx.Err() == nil; {
		if n := len(r.pieces); n > 0 && r.end < r.pieces[n-1].to {
			return r.pieces[n-1], nil
		}
		slowest, needed := r.slowest()
		if len(r.readers) > 0 && r.lead() >= leadPieces*r.all.pieceBytes {
			if r.awaitFastest(ctx, &idleSince) {
				continue
			}
			return nil, errDropped
		}
		if r.end-needed < r.all.window() {
			if p := r.all.newPiece(r.end, r.to); p != nil {
				r.pieces = append(r.pieces, p)
				return p, nil
			}
		}
		switch r.measure(); {
		case needed >= r.end:
			return nil, errNoMemory
		case time.Now().Before(slowest.due):
			r.all.await(&r.consumed, ctx.Done(), slowest.due)
		default:
			r.drop(slowest)
		}
	}
	return nil, ctx.Err()
}

// awaitFastest waits until the fastest reader has advanced. It returns false if all readers have paused for so long
// that the relay should release its parent and its memory.
func (r *relay) awaitFastest(ctx context.Context, idleSince *time.Time) bool {
	before, deadline := r.lead(), idleSince.Add(timing.LagCredit)
	r.waitBegan = time.Now()
	r.all.await(&r.consumed, ctx.Done(), deadline)
	r.countIdle()
	if r.lead() < before {
		*idleSince = time.Now()
		return true
	}
	return time.Now().Before(deadline)
}

// linger frees the buffers of a relay that has ended. It first waits until the current readers have read the buffers.
// It also waits for timing.Linger, so that children that arrive late can still get the bytes. The caller holds mu.
func (r *relay) linger() {
	closing := r.all.Tasks.Context
	for until := time.Now().Add(timing.Linger); len(r.pieces) > 0 && closing.Err() == nil; {
		slowest, needed := r.slowest()
		isNeeded := slowest != nil && needed < r.end
		switch now := time.Now(); {
		case isNeeded && now.Before(slowest.due):
			r.all.await(&r.consumed, closing.Done(), slowest.due)
		case now.Before(until):
			r.all.await(&r.consumed, closing.Done(), until)
		case isNeeded:
			r.drop(slowest)
		default:
			r.dropFirstPiece()
		}
	}
	for len(r.pieces) > 0 {
		r.dropFirstPiece()
	}
	r.all.holding = slices.DeleteFunc(r.all.holding, func(other *relay) bool { return other == r })
}

// store passes each complete buffer (piece) of the relay to the function keep, which writes it to the disk. The
// parameter own is this goroutine's read position in the relay. store stops if keep fails, or if the disk is so slow
// that the relay drops this goroutine like a slow reader.
func (r *relay) store(own *cursor, keep func(offset int64, data []byte) error) {
	r.all.mu.Lock()
	defer r.all.mu.Unlock()
	defer r.remove(own)
	for !own.isDropped && r.stored < r.to {
		if r.isIncompleteAt(r.stored) {
			if r.hasEnded {
				return
			}
			r.all.await(&r.arrived, nil, time.Time{})
			own.due = time.Now().Add(timing.LagCredit)
			continue
		}
		if r.stored < r.first() {
			// The next piece has already been freed, because the node is closing.
			return
		}
		p := r.pieceAt(r.stored)
		p.refs++
		r.all.mu.Unlock()
		err := keep(p.from, p.data)
		r.all.mu.Lock()
		if r.all.release(p); err != nil {
			return
		}
		r.stored = p.to
		r.advance(own, p.to-p.from)
	}
}

// isIncompleteAt reports whether the piece that contains offset is still waiting for some of its bytes.
func (r *relay) isIncompleteAt(offset int64) bool {
	if offset == r.end {
		return true
	}
	return offset >= r.first() && r.pieceAt(offset).to > r.end
}
