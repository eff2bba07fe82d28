package flight

import "rookery/internal/object"

// This file decides which bytes a new fetch covers. Each request to S3 costs money, and each extra byte makes the
// reader wait. Normally a fetch covers only the blocks that the reader needs. To save requests, it also covers the rest
// of a chunk if that chunk has had denseMisses misses, or if the reader reads sequentially. The decision is a pure
// function of the wanted bytes, the stored bytes and the fetches in progress.

const (
	// denseMisses is the number of misses in one chunk after which the rest of the chunk is fetched. With a value of 2,
	// clients that read single columns or rows of a table file would fetch several times the bytes that they need.
	denseMisses = 3
	// maxRefetch is how many consecutive stored bytes a fetch may always download again, to avoid a separate request
	// for the missing bytes after them. A longer stretch of stored bytes, up to a chunk, is downloaded again only if at
	// least as many missing bytes follow it.
	maxRefetch = 4 * object.BlockBytes
)

// span is the bytes [from, to) of a version.
type span struct{ from, to int64 }

// spans lists the ranges that are being fetched, one span for each fetch.
type spans []span

// blocks is a function that returns which blocks of the given chunk are stored, for one version.
type blocks func(chunk int64) blockSet

// plan returns the bytes [from, to) that a new fetch covers for a reader. The range consists of whole blocks of one
// extent, and includes m.from. It may overlap other fetches in progress, so the caller trims it with fit.
func (m *missing) plan(stored blocks, underWay func() spans) (from, to int64) {
	size := m.pin.Size
	if size <= smallBody { // fetch a small object whole: the hot set and the fastest disk reads need it in one piece
		return 0, size
	}
	from, to = object.BlockStart(m.from), min(object.BlockEnd(m.to-1, size), object.ExtentEnd(m.from, size))
	if m.sequential {
		to = object.ChunkEnd(to-1, size)
	}
	chunk := object.ChunkOf(from)
	if m.refetch { // fetch the whole chunk, because only a whole chunk replaces the unreadable chunk in the store
		chunkEnd := object.ChunkEnd(from, size)
		return chunk * object.ChunkBytes, stored.endBeforeStored(chunkEnd-1, max(to, chunkEnd))
	}
	m.stored = stored(chunk)
	if !m.exact && m.stored.blockRuns+underWay().countIn(chunk)+1 >= denseMisses {
		from, to = firstMissing(m.stored, from), max(to, object.ChunkEnd(from, size))
	}
	// Stop at the next fetch first. Otherwise its bytes would count as a reason to download stored bytes again.
	_, to = m.fit(underWay(), from, to)
	return from, stored.endBeforeStored(m.from, to)
}

// firstMissing extends a fetch backwards from its first block, which is at the offset in the parameter from. It returns
// the offset of the earliest missing block in the same chunk that is close enough to include in the same GET.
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
	var again, gained int64 // again counts the stored bytes in [end, at), and gained counts the missing bytes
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

// fit trims the range [from, to) at both ends, so that it overlaps none of the ranges that are being fetched (the
// parameter all), and does not begin with a stored block. The result still includes the byte at m.from, which must not
// be in any of those ranges.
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
