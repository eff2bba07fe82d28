package flight

import "rookery/internal/object"

// This file decides which bytes a new fetch covers. S3 bills requests, and a reader waits for bytes. So a fetch covers
// only the blocks that the reader needs. It covers the rest of a chunk too if that chunk has had denseMisses misses, or
// if the reader reads sequentially. The decision is a pure function of the wanted bytes, the stored bytes and the
// fetches in progress.

const (
	// denseMisses is the number of misses in one chunk after which the rest of the chunk is fetched. With a value of 2,
	// reads of a table's columns or single rows would fetch several times the bytes that they need.
	denseMisses = 3
	// maxRefetch is the longest run of stored bytes that a fetch downloads again to avoid a separate request for the
	// missing bytes that follow. A longer run, up to a chunk, is downloaded again only if the missing bytes that follow
	// are at least as long as the run.
	maxRefetch = 4 * object.BlockBytes
)

// span is the bytes [from, to) of a version.
type span struct{ from, to int64 }

// spans lists the ranges that are being fetched, one span for each fetch.
type spans []span

// blocks returns the stored blocks of a version's chunk.
type blocks func(chunk int64) blockSet

// plan returns the bytes [from, to) that a new fetch covers for a reader. The range consists of whole blocks of one
// extent, and includes m.from. It may overlap other fetches in progress, so the caller trims it with fit.
func (m *missing) plan(stored blocks, underWay func() spans) (from, to int64) {
	size := m.pin.Size
	if size <= smallBody { // the hot set and the fastest disk reads need the object in one piece
		return 0, size
	}
	from, to = object.BlockStart(m.from), min(object.BlockEnd(m.to-1, size), object.ExtentEnd(m.from, size))
	if m.sequential {
		to = object.ChunkEnd(to-1, size)
	}
	chunk := object.ChunkOf(from)
	if m.refetch { // only a whole chunk replaces the unreadable one
		chunkEnd := object.ChunkEnd(from, size)
		return chunk * object.ChunkBytes, stored.endBeforeStored(chunkEnd-1, max(to, chunkEnd))
	}
	m.stored = stored(chunk)
	if !m.exact && m.stored.blockRuns+underWay().countIn(chunk)+1 >= denseMisses {
		from, to = firstMissing(m.stored, from), max(to, object.ChunkEnd(from, size))
	}
	return from, stored.endBeforeStored(m.from, to)
}

// firstMissing extends a fetch backwards from the block at from. It returns the offset of the earliest missing block in
// the same chunk that is worth including in the same GET.
func firstMissing(stored blockSet, from int64) int64 {
	start := object.ChunkOf(from) * object.ChunkBytes
	const maxDistance = maxRefetch + object.BlockBytes
	for at := from - object.BlockBytes; at >= start && from-at <= maxDistance; at -= object.BlockBytes {
		if !stored.has(at) {
			from = at
		}
	}
	return from
}

// endBeforeStored returns the end of a fetch that includes the byte at from. It extends the fetch over the missing
// blocks in [from, to), and stops at stored bytes that are not worth downloading again.
func (b blocks) endBeforeStored(from, to int64) int64 {
	end := object.BlockEnd(from, to)
	var stored blockSet
	var again, gained int64 // the stored and the missing bytes in [end, at)
	for at, chunk := end, int64(-1); at < to && again < object.ChunkBytes; at += object.BlockBytes {
		if c := object.ChunkOf(at); c != chunk {
			chunk, stored = c, b(c)
		}
		if stored.has(at) {
			again += object.BlockBytes
		} else if gained += object.BlockBytes; again <= max(maxRefetch, gained) {
			end, again, gained = object.BlockEnd(at, to), 0, 0
		}
	}
	return end
}

// countIn returns how many spans overlap a chunk.
func (all spans) countIn(chunk int64) (n int) {
	for _, s := range all {
		if object.ChunkOf(s.from) <= chunk && chunk <= object.ChunkOf(s.to-1) {
			n++
		}
	}
	return n
}

// fit trims the range [from, to) at both ends, so that it overlaps no span and does not begin with a stored block. The
// result still includes the byte at m.from, which must not be in any span.
func (m *missing) fit(all spans, from, to int64) (int64, int64) {
	for _, s := range all {
		switch {
		case s.from > m.from:
			to = min(to, s.from)
		case s.to <= m.from:
			from = max(from, s.to)
		}
	}
	for from < object.BlockStart(m.from) && m.stored.has(from) {
		from += object.BlockBytes
	}
	return from, to
}
