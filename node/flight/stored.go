package flight

import (
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/store"
)

// target identifies the version of an object that a reader needs, together with the newest purge that the reader must
// respect.
type target struct {
	key  object.Key
	pin  object.Pin
	mark object.PurgeIndex // the position of the newest purge; bytes fetched before that purge must not be used
}

// Has reports whether a whole chunk is stored, and the purge identified by mark has not invalidated the chunk.
func (t *Table) Has(key object.Key, v object.Version, chunk int64, mark object.PurgeIndex) bool {
	if mark.Applied == 0 {
		return t.store.Has(key, v, chunk)
	}
	c, err := t.store.Chunk(key, v, chunk)
	return closed(alive(c, err, mark))
}

// StoredEnd returns the offset up to which the bytes [from, to) are stored without a gap. Bytes that the purge
// identified by mark has invalidated count as missing. If the first byte is missing, StoredEnd returns the start of the
// range.
func (t *Table) StoredEnd(key object.Key, pin object.Pin, mark object.PurgeIndex, from, to int64) int64 {
	return t.storedEnd(&target{key, pin, mark}, from, to)
}

func (t *Table) storedEnd(g *target, from, to int64) int64 {
	for from < to {
		blocks, chunkEnd := t.storedBlocks(g, object.ChunkOf(from)), object.ChunkEnd(from, to)
		for ; from < chunkEnd; from = object.BlockEnd(from, to) {
			if !blocks.has(from) {
				return from
			}
		}
	}
	return to
}

// HeldEnd is like StoredEnd, but also counts the bytes that a fetch in progress will bring.
func (t *Table) HeldEnd(key object.Key, pin object.Pin, mark object.PurgeIndex, from, to int64) int64 {
	for from < to {
		// Check the fetches before the store. A fetch stores its bytes before it ends, so in this order the bytes of a
		// fetch that is just ending are not missed.
		end, _ := t.endOfFetch(versionKey{key.Hash(), pin.Version}, mark, from)
		if end == from {
			end = t.StoredEnd(key, pin, mark, from, to)
		}
		if end == from {
			return from
		}
		from = end
	}
	return to
}

// blockSet records which blocks of one chunk are stored.
type blockSet struct {
	bits      uint16 // one bit for each block, set if the block is stored
	blockRuns int    // the number of separately stored pieces of the chunk (block runs) that hold these blocks
}

// has reports whether the set includes the block at an offset in the object.
func (s blockSet) has(offset int64) bool { return s.bits&blockBit(offset) != 0 }

func blockBit(offset int64) uint16 { return 1 << (offset % object.ChunkBytes / object.BlockBytes) }

// blocksOf returns a function that calls storedBlocks for one version.
func (t *Table) blocksOf(g *target) blocks {
	return func(chunk int64) blockSet { return t.storedBlocks(g, chunk) }
}

// storedBlocks returns the blocks of a chunk that are stored and not purged.
func (t *Table) storedBlocks(g *target, chunk int64) (s blockSet) {
	if t.Has(g.key, g.pin.Version, chunk, g.mark) {
		return blockSet{bits: ^uint16(0)}
	}
	for from, to := range t.store.BlockRuns(g.key, g.pin.Version, g.pin.Size, chunk) {
		if g.mark.Applied != 0 && !closed(t.openBlockRun(g, from)) {
			continue
		}
		for s.blockRuns++; from < to; from += object.BlockBytes {
			s.bits |= blockBit(from)
		}
	}
	return s
}

// open opens the stored chunk, or stored part of a chunk (a block run), that contains the byte at offset. The return
// value start is the offset in the object at which c begins. c is nil if the byte is not stored or is purged.
func (t *Table) open(g *target, offset int64) (c *store.Chunk, start int64) {
	chunk := object.ChunkOf(offset)
	c, err := t.store.Chunk(g.key, g.pin.Version, chunk)
	if c = alive(c, err, g.mark); c != nil {
		return c, chunk * object.ChunkBytes
	}
	for from, to := range t.store.BlockRuns(g.key, g.pin.Version, g.pin.Size, chunk) {
		if from > offset {
			break
		}
		if to <= offset {
			continue
		}
		if c = t.openBlockRun(g, from); c != nil && offset < from+int64(c.Len()) {
			return c, from
		}
		closed(c) // c does not reach offset: a shorter block run may have replaced the listed run
	}
	return nil, 0
}

func (t *Table) openBlockRun(g *target, from int64) *store.Chunk {
	c, err := t.store.BlockRun(g.key, g.pin.Version, from)
	return alive(c, err, g.mark)
}

// canOpen reports whether the byte at offset is stored and not purged. Unlike storedEnd, it always reads the chunk's
// header from the disk, because the store's index may still list a chunk that is lost.
func (t *Table) canOpen(g *target, offset int64) bool {
	c, _ := t.open(g, offset)
	return closed(c)
}

// alive takes the results c and err of opening a chunk, and returns c if the chunk is usable. It returns nil if err is
// set, or if the purge identified by mark has invalidated the chunk. It closes an invalidated chunk.
func alive(c *store.Chunk, err error, mark object.PurgeIndex) *store.Chunk {
	if err != nil {
		return nil
	}
	if purge.DeadUnder(c.PurgeIndex(), mark) {
		c.Close()
		return nil
	}
	return c
}

// closed closes c if c is not nil, and reports whether c was not nil.
func closed(c *store.Chunk) bool {
	if c != nil {
		c.Close()
	}
	return c != nil
}
