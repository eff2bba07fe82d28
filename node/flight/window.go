package flight

import (
	"slices"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/node/internal/timing"
	"rookery/store"
)

// This file decides how far fetches run ahead of a reader. That distance is called the reader's window. Many readers
// ask for the rest of an object and use little of it, so the window begins small, and grows with the number of bytes
// that the reader has consumed.

const (
	// minWindow and maxWindow limit the missing bytes that are fetched ahead of one reader.
	minWindow = object.ChunkBytes
	maxWindow = 32 << 20
	// windowSpan is how far ahead a reader looks for gaps between stored bytes, as a multiple of its window size.
	windowSpan = 8
	// maxGaps is how many gaps (ranges of missing bytes) may be fetched in parallel for one reader.
	maxGaps = 8
)

// window holds the fetches that a Body has joined, and how far the Body needs them to run.
type window struct {
	fetches []*ChunkFetch
	// isOpen is true once the reader has needed a fetch. Until then nothing is fetched ahead, because the reader may
	// disconnect before it reaches any missing bytes.
	isOpen bool
	// hasParts is true if parts of the object are being prefetched for this reader. The window then starts no fetches
	// itself, because a long GET would overlap the prefetched parts.
	hasParts bool
	moveAt   int64 // the window moves forward when the reader reaches this offset
	reach    int64 // the highest offset up to which the reader has asked fetches to run
	stored   struct{ from, to int64 }
	kept     *store.Window
}

// addFetch records a fetch that the reader has joined, and reports whether the reader had not joined that fetch before.
func (b *Body) addFetch(f *ChunkFetch) bool {
	w := &b.window
	if slices.Contains(w.fetches, f) {
		f.Leave()
		return false
	}
	f.arrive(b.pos, b.part.To)
	w.fetches, w.hasParts, w.moveAt = append(w.fetches, f), w.hasParts || f.readAhead, 0
	return true
}

// leaveBefore removes the reader from the fetches that end at or before pos.
func (w *window) leaveBefore(pos int64) {
	w.fetches = slices.DeleteFunc(w.fetches, func(f *ChunkFetch) bool {
		isPassed := f.lastEnd() <= pos
		if isPassed {
			f.Leave()
		}
		return isPassed
	})
}

func (w *window) close() {
	for _, f := range w.fetches {
		f.Leave()
	}
	w.kept.Close()
	w.fetches, w.kept, w.isOpen = nil, nil, false
}

// hesitate waits briefly before the body fetches its first missing bytes. It does so if the reader has asked for all
// remaining bytes, and has so far read only stored bytes. The bytes read so far may still be in socket buffers, so the
// client may yet disconnect without needing the missing bytes. In that case the wait saves a GET.
func (b *Body) hesitate() error {
	p := &b.part
	if b.window.isOpen || b.unreadable || b.tries > 0 || b.pos == p.From || p.Consumed > 0 ||
		p.To != object.ExtentEnd(b.pos, p.Pin.Size) || p.To-b.pos <= minWindow {
		return nil
	}
	return pause.For(b.ctx, timing.Hesitation)
}

// EndBeforeGap shortens a new body so that it ends before its first missing bytes (a gap), and returns the body's end.
// It does so only if the body begins with stored bytes, and the reader has asked for all remaining bytes. EndBeforeGap
// is meant for a reader on another node. The socket buffers to that node absorb several MiB that the node's client may
// never read, so without the shortening the gap might be fetched for nothing. The other node requests the rest when its
// client reaches the gap. The body's fetches wait for that request until Table.Release is called with requestID.
func (b *Body) EndBeforeGap(requestID string) int64 {
	p := &b.part
	if b.window.isOpen || p.Consumed > 0 {
		return p.To
	}
	gap := b.table.storedEnd(&b.target, b.pos, p.To)
	if gap > b.pos && p.To >= object.ExtentEnd(gap, p.Pin.Size) && p.To-gap > minWindow {
		p.To, b.endsBeforeGap, b.requestID = gap, true, requestID
		for _, f := range b.window.fetches {
			f.expect(requestID)
		}
	}
	return p.To
}

// moveWindow advances the reader's read-ahead window, and lets fetches run up to the window's new end. The window moves
// in steps of half its size, so that the pauses of the fetches are few and long.
func (b *Body) moveWindow() {
	w, p := &b.window, &b.part
	if !w.isOpen || b.pos < w.moveAt || object.ChunkEnd(b.pos, p.To) == p.To || !p.Pin.Strong() {
		return
	}
	if w.kept == nil {
		w.kept = b.table.store.OpenWindow(p.Key, p.Pin.Version)
	}
	w.leaveBefore(b.pos)
	size := min(max(minWindow, (p.Consumed+b.pos-p.From)/2), maxWindow)
	end := min(p.To, b.pos+min(windowSpan*size, object.ExtentBytes))
	wanted := min(p.To, max(w.reach, b.pos+size))
	if fits := w.kept.Move(b.pos, wanted); fits < wanted {
		b.want(min(size, fits-b.pos), fits, 0)
	} else {
		b.want(size, end, b.table.finishBytes)
		w.kept.Move(b.pos, max(w.reach, wanted))
	}
	w.moveAt = b.pos + size/2
}

// want lets fetches run ahead of the reader. The parameter bytes is how many missing bytes they may deliver, and end is
// the offset before which these bytes must lie. If a fetch would then have at most rest bytes left, that fetch reads
// its remaining bytes too.
func (b *Body) want(bytes, end, rest int64) {
	for at := b.pos; bytes > 0 && at < end; {
		f := b.fetchAt(at)
		if f == nil {
			if at = b.nextGap(at, end); at == end {
				return
			}
			if f = b.joinGap(at); f == nil {
				return
			}
		}
		to := f.want(at+bytes, rest)
		if to <= at {
			return
		}
		bytes, at, b.window.reach = bytes-(to-at), to, max(b.window.reach, min(to, b.part.To))
	}
}

// fetchAt returns the joined fetch that has delivered or will deliver the byte at offset, or nil.
func (b *Body) fetchAt(offset int64) *ChunkFetch {
	for _, f := range b.window.fetches {
		if f.first <= offset && offset < f.lastEnd() {
			return f
		}
	}
	return nil
}

// nextGap returns the offset of the first byte in [from, to) that is not stored. If all these bytes are stored, it
// returns the end of the range.
func (b *Body) nextGap(from, to int64) int64 {
	known := &b.window.stored
	if from < known.from || from > known.to {
		known.from, known.to = from, from
	}
	if known.to < to {
		known.to = b.table.storedEnd(&b.target, known.to, to)
	}
	return min(known.to, to)
}

// joinGap joins or starts the fetch of missing bytes that the reader has not reached yet, and returns that fetch. It
// starts no fetch while memory is short or the disk fails. The result may be nil: the reader then fetches the gap when
// it gets there.
func (b *Body) joinGap(at int64) *ChunkFetch {
	w, t := &b.window, b.table
	if f := b.fetchAt(at); f != nil {
		return f
	}
	if w.hasParts || len(w.fetches) >= maxGaps || !t.HalfFree() || !t.store.Accepts(b.part.Key, b.part.Pin.Size) {
		return nil
	}
	m := b.missingFrom(at)
	m.kind = object.KindAhead
	f, _, _ := t.join(m)
	if f != nil {
		b.addFetch(f)
	}
	return f
}
