package store

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"

	"rookery/internal/object"
)

// Chunk is a stored chunk or block run that is open for reading. Its method ReadAt is safe for concurrent use.
type Chunk struct {
	*head
	reader *reader
	ix     *index
	seg    *segment

	// queued is the chunk's pending write, if the chunk was opened before it was written. ix and seg are then nil.
	queued *Write
	// memory holds the bytes if the chunk is stored only in memory; reader, ix and seg are then nil. lender keeps those
	// bytes counted against the hot set's limit until Close.
	memory *memoryRun
	lender object.Lender // may be nil
}

// Len returns the chunk's length in bytes.
func (c *Chunk) Len() int { return int(c.at.payload) }

// Size returns the length in bytes of the whole object.
func (c *Chunk) Size() int64 { return c.size }

// PurgeIndex returns the index that was stored with the chunk.
func (c *Chunk) PurgeIndex() object.PurgeIndex { return c.purgeIndex }

// Close releases the chunk's segment. Call it exactly once.
func (c *Chunk) Close() error {
	if c.seg != nil {
		return c.seg.release()
	}
	if c.lender != nil {
		c.lender.Release()
	}
	return nil
}

// ReadAt reads the chunk's bytes at offset off (io.ReaderAt). It verifies each 64 KiB block before it returns any of
// the block's bytes. The one exception is a read of only a part of a block: ReadAt skips the check if that block was
// verified recently (see Span). If a block is bad or cannot be read, the error is ErrMiss, and the bytes before that
// block are valid.
func (c *Chunk) ReadAt(p []byte, off int64) (int, error) {
	length := int64(c.at.payload)
	if off < 0 || off > length {
		return 0, fmt.Errorf("store: offset %d is outside a chunk of %d bytes", off, length)
	}
	var done int
	for done < len(p) && off < length {
		n, err := c.readSome(p[done:], off)
		if err != nil {
			return done, err
		}
		done += n
		off += int64(n)
	}
	if done < len(p) {
		return done, io.EOF
	}
	return done, nil
}

// readSome reads some bytes at off into p from the chunk's current location: memory, the write queue or a segment.
func (c *Chunk) readSome(p []byte, off int64) (int, error) {
	switch {
	case c.memory != nil:
		return copy(p, c.memory.data[off:]), nil
	case c.queued != nil:
		if n, ok := c.queued.readAt(p, off); ok {
			return n, nil
		}
	default:
		if n, err := c.readFromFile(p, off); err == nil || !c.seg.isEmptied.Load() {
			return n, err
		}
	}
	return c.readMoved(p, off)
}

// readMoved looks the chunk up again and reads from its new record, which was written or copied after the chunk was
// opened. If the new record has a different purge index or length, readMoved returns a miss: the record then comes from
// another fetch, and the caller has not checked whether that fetch's bytes were purged.
func (c *Chunk) readMoved(p []byte, off int64) (int, error) {
	v, number := parseChunkKey(c.entry[:])
	moved, err := c.reader.reopen(c.key, v, number, false)
	if err != nil {
		return 0, err
	}
	defer c.reader.segments.release(moved.seg)
	if moved.purgeIndex != c.purgeIndex || moved.Len() != c.Len() {
		return 0, ErrMiss
	}
	return moved.readFromFile(p, off)
}

// readFromFile reads some bytes at off from the segment into p, in one of three ways. If off is the start of a block
// and p has room for that block, it reads as many whole blocks as fit directly into p. Otherwise, if the requested
// bytes were verified recently, it reads only those bytes. In all other cases it reads one whole block into a buffer,
// verifies the block, and copies the requested part.
func (c *Chunk) readFromFile(p []byte, off int64) (int, error) {
	length := int64(c.at.payload)
	first := off / object.BlockBytes
	from := first * object.BlockBytes
	whole := min(int64(len(p)), length-off)
	if from+whole < length {
		whole -= whole % object.BlockBytes
	}
	if off == from && whole > 0 {
		return int(whole), c.readBlocks(p[:whole], int(first))
	}
	if n := c.readTrusted(p[:min(int64(len(p)), length-off, object.BlockBytes)], off); n > 0 {
		return n, nil
	}
	buf := getBuffer()
	defer buffers.Put(buf)
	block := buf[:min(object.BlockBytes, length-from)]
	if err := c.readBlocks(block, int(first)); err != nil {
		return 0, err
	}
	return copy(p, block[off-from:]), nil
}

// readBlocks reads whole blocks into p, starting with block number first, and verifies them.
func (c *Chunk) readBlocks(p []byte, first int) error {
	from, to := int64(first)*object.BlockBytes, int64(first)*object.BlockBytes+int64(len(p))
	state := c.seg.settledState()
	err := c.seg.readCached(p, c.start+from)
	for n := first; err == nil && len(p) > 0; n++ {
		block := p[:min(len(p), object.BlockBytes)]
		if crc32.Checksum(block, castagnoli) != binary.LittleEndian.Uint32(c.sums[4*n:]) {
			err = errBadBlock
		}
		p = p[len(block):]
	}
	if err == nil {
		c.recordVerified(state, from, to)
		return nil
	}
	return c.reader.badRecord(&found{ix: c.ix, seg: c.seg, at: c.at}, c.entry[:chunkKeyBytes], err)
}
