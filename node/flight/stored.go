package flight

import (
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/store"
)

// target identifies the version of an object that a reader needs, together with the reader's purge mark.
type target struct {
	key  object.Key
	pin  object.Pin
	mark object.PurgeIndex // bytes with a lower purge index are dead
}

// Has reports whether a whole chunk is stored and not dead under the purge mark.
func (t *Table) Has(key object.Key, v object.Version, chunk int64, mark object.PurgeIndex) bool {
	if mark.Applied == 0 {
		return t.store.Has(key, v, chunk)
	}
	c, err := t.store.Chunk(key, v, chunk)
	return closed(alive(c, err, mark))
}

// StoredEnd returns how far the bytes [from, to) are stored without a gap, and not dead under the purge mark.
// It returns from if the first byte is missing.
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
		// Fetches are checked before the store, because a fetch stores its bytes before it ends.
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

// blockSet is the stored blocks of one chunk.
type blockSet struct {
	bits      uint16 // one bit for each block
	blockRuns int    // the number of stored block runs that hold these blocks
}

// has reports whether the set includes the block at an offset in the object.
func (s blockSet) has(offset int64) bool { return s.bits&blockBit(offset) != 0 }

func blockBit(offset int64) uint16 { return 1 << (offset % object.ChunkBytes / object.BlockBytes) }

// blocksOf returns a function that calls storedBlocks for one version.
func (t *Table) blocksOf(g *target) blocks {
	return func(chunk int64) blockSet { return t.storedBlocks(g, chunk) }
}

// storedBlocks returns the blocks of a chunk that are stored and not dead.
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

// open opens the stored chunk or block run that contains the byte at offset and is not dead. start is its offset in the
// object. c is nil if there is none.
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
		closed(c) // a shorter block run may have replaced it
	}
	return nil, 0
}

func (t *Table) openBlockRun(g *target, from int64) *store.Chunk {
	c, err := t.store.BlockRun(g.key, g.pin.Version, from)
	return alive(c, err, g.mark)
}

// canOpen reports whether the byte at offset is stored and not dead. Unlike storedEnd, it always reads the chunk's
// header from the disk, because the store's index may still list a chunk that is lost.
func (t *Table) canOpen(g *target, offset int64) bool {
	c, _ := t.open(g, offset)
	return closed(c)
}

// alive filters the result of opening a chunk. It returns c, or nil if err is set or c is dead under the purge mark.
func alive(c *store.Chunk, err error, mark object.PurgeIndex) *store.Chunk {
	if err != nil {
		return nil
	}
	if purge.DeadUnder(c.Note(), mark) {
		c.Close()
		return nil
	}
	return c
}

// closed closes a chunk, and reports whether there was one.
func closed(c *store.Chunk) bool {
	if c != nil {
		c.Close()
	}
	return c != nil
}
