package flight

import "rookery/internal/object"

// This file decides which bytes a new run fetches. S3 bills requests, and a reader waits for bytes. So
// a run fetches only the reader's blocks, until the reads of a chunk prove dense or sequential.

const (
	// denseMisses is the miss of a chunk at which the rest of the chunk is fetched. With the second,
	// the reads of columns and of single rows fetch several times their bytes.
	denseMisses = 3
	// maxRefetch is the longest stretch of stored bytes that a run fetches again, to save the request
	// for the missing bytes behind it.
	maxRefetch = 4 * object.BlockBytes
)

// plan returns the bytes [from, to) that a new run fetches for a reader. They are whole blocks of one
// extent, and include w.from. Other runs are not considered: see fitBetweenRuns.
func (t *Table) plan(w *want) (from, to int64) {
	size := w.pin.Size
	if size <= smallBody { // the hot set and the fastest reads from the disk need it in one piece
		return 0, size
	}
	from, to = object.BlockStart(w.from), min(object.BlockEnd(w.to-1, size), object.ExtentEnd(w.from, size))
	if w.sequential {
		to = object.ChunkEnd(to-1, size)
	}
	chunk := object.ChunkOf(from)
	if w.refetch { // only a whole chunk replaces the unreadable one
		return chunk * object.ChunkBytes, t.endBeforeStored(&w.target, object.ChunkEnd(from, size)-1, max(to, object.ChunkEnd(from, size)))
	}
	if stored := t.storedBlocks(&w.target, chunk); stored.runs+t.runsIn(w, chunk)+1 >= denseMisses {
		from, to = firstMissing(stored, from), max(to, object.ChunkEnd(from, size))
	}
	return from, t.endBeforeStored(&w.target, w.from, to)
}

// firstMissing returns the first missing block of a chunk that one GET reaches together with the block
// at from.
func firstMissing(stored blockSet, from int64) int64 {
	start := object.ChunkOf(from) * object.ChunkBytes
	for at := from - object.BlockBytes; at >= start && from-at <= maxRefetch+object.BlockBytes; at -= object.BlockBytes {
		if !stored.has(at) {
			from = at
		}
	}
	return from
}

// endBeforeStored returns where a run ends that fetches the byte at from, and at most up to to: after
// the last missing block that no more than maxRefetch stored bytes separate from the one before.
func (t *Table) endBeforeStored(g *target, from, to int64) int64 {
	end := object.BlockEnd(from, to)
	var stored blockSet
	for at, chunk := end, int64(-1); at < to && at-end <= maxRefetch; at += object.BlockBytes {
		if c := object.ChunkOf(at); c != chunk {
			chunk, stored = c, t.storedBlocks(g, c)
		}
		if !stored.has(at) {
			end = object.BlockEnd(at, to)
		}
	}
	return end
}

// runsIn returns how many runs in progress have yet to store a part of a chunk.
func (t *Table) runsIn(w *want, chunk int64) (n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range t.runs[w.version()] {
		if r.isComing(w.floor) && object.ChunkOf(r.next) <= chunk && chunk <= object.ChunkOf(r.end-1) {
			n++
		}
	}
	return n
}

// fitBetweenRuns shortens the bytes [from, to) of a new run at both ends, so that it fetches nothing
// that another run will fetch. No run must be coming for the byte at w.from. The caller holds mu.
func (t *Table) fitBetweenRuns(w *want, from, to int64) (int64, int64) {
	for _, r := range t.runs[w.version()] {
		switch {
		case !r.isComing(w.floor):
		case r.next > w.from:
			to = min(to, r.next)
		case r.end <= w.from:
			from = max(from, r.end)
		}
	}
	return from, to
}
