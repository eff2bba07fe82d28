package store

import (
	"iter"

	"rookery/internal/object"
)

// blockRunFlag marks a chunk number as the number of a block run.
//
// A block run is a part of a chunk: consecutive whole blocks that were fetched for a small read. The run is stored in a
// chunk record. That record's chunk number is blockRunFlag plus the number of the run's first block in the object.
// No object has that many chunks, so the number cannot be that of an ordinary chunk.
const blockRunFlag = 1 << 31

// blockRunNumber returns the chunk number of the block run that begins at offset. ok is false if no block run can begin
// at that offset.
func blockRunNumber(offset int64) (n uint32, ok bool) {
	block := offset / object.BlockBytes
	return blockRunFlag | uint32(block), offset >= 0 && offset%object.BlockBytes == 0 && block < blockRunFlag
}

// offsetOf returns the offset in the object of the chunk or block run with the given chunk number.
func offsetOf(number uint32) int64 {
	if number&blockRunFlag != 0 {
		return int64(number&^blockRunFlag) * object.BlockBytes
	}
	return int64(number) * object.ChunkBytes
}

// hasValidLength reports whether the record's payload has a possible length. A chunk's payload must be the whole chunk.
// A block run's payload must be whole blocks that lie within one chunk.
func (h *header) hasValidLength() bool {
	from := offsetOf(h.chunk)
	to, chunkEnd := from+int64(h.payload), object.ChunkEnd(from, h.size)
	isBlockRun := h.chunk&blockRunFlag != 0
	endsAtInnerBlock := to < chunkEnd && to%object.BlockBytes == 0
	isShortRun := isBlockRun && endsAtInnerBlock
	return from < to && (to == chunkEnd || isShortRun)
}

// PutBlocks stores data, which holds whole blocks of one chunk and begins at offset in an object of size bytes. If the
// blocks make up the whole chunk, PutBlocks stores a chunk, as PutChunk does. Otherwise it stores a block run (a part
// of a chunk), which replaces any block run that begins at the same offset. PutBlocks returns the same errors as
// PutChunk.
func (s *Store) PutBlocks(
	key object.Key, v object.Version, size, offset int64, purgeIndex object.PurgeIndex, data []byte,
) error {
	r, err := (&Blocks{Key: key, Version: v, Size: size, Offset: offset, PurgeIndex: purgeIndex, Data: data}).record()
	switch {
	case err != nil:
		return err
	case s.tiers.isOffDisk(key):
		return s.hot.putBytes(key, &r.h, data)
	case s.chunks != nil:
		return s.chunks.addCopy(r)
	}
	return s.inserter.put(r)
}

// BlockRuns returns the byte range [from, to) of each stored block run (a part of a chunk) in the given chunk, ordered
// by from. The ranges may overlap. Like Has, BlockRuns does not read the segments, so opening a listed run with
// BlockRun may still fail with a miss.
func (s *Store) BlockRuns(key object.Key, v object.Version, size, chunk int64) iter.Seq2[int64, int64] {
	return func(yield func(from, to int64) bool) {
		hash, start := key.Hash(), chunk*object.ChunkBytes
		end := object.ChunkEnd(start, size)
		// A chunk of a single block has no block runs, because its only block is the whole chunk.
		if end-start <= object.BlockBytes {
			return
		}
		for from := start; from < end; from += object.BlockBytes {
			number, ok := blockRunNumber(from)
			if !ok {
				return
			}
			if n, ok := s.storedLength(key, hash, v, number); ok && !yield(from, from+n) {
				return
			}
		}
	}
}

// BlockRun opens the block run that begins at offset. Offsets in the returned Chunk are relative to the run's start.
func (s *Store) BlockRun(key object.Key, v object.Version, offset int64) (*Chunk, error) {
	number, ok := blockRunNumber(offset)
	if !ok {
		return nil, ErrMiss
	}
	return s.openBytes(key, v, number)
}
