package store

import (
	"iter"

	"rookery/internal/object"
)

// blockRunFlag marks a chunk number as the number of a block run.
//
// A block run is a part of a chunk: consecutive whole blocks that were fetched for a small read. It is stored in a
// chunk record, whose chunk number is blockRunFlag plus the number of the run's first block in the object. No object
// has as many as blockRunFlag chunks, so releases up to 0.2.0 never look such a record up, and evict it like any other.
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

// hasValidLength reports whether the payload is a whole chunk or, for a block run, whole blocks of one
// chunk.
func (h *header) hasValidLength() bool {
	from := offsetOf(h.chunk)
	to, chunkEnd := from+int64(h.payload), object.ChunkEnd(from, h.size)
	isBlockRun := h.chunk&blockRunFlag != 0
	endsAtInnerBlock := to < chunkEnd && to%object.BlockBytes == 0
	isShortRun := isBlockRun && endsAtInnerBlock
	return from < to && (to == chunkEnd || isShortRun)
}

// PutBlocks stores whole blocks of one chunk, which begin at offset in an object of size bytes. Blocks that make up the
// whole chunk are stored as a chunk, as by PutChunk. Otherwise they are stored as a block run, and replace any run that
// begins at the same offset. PutBlocks returns the same errors as PutChunk.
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

// BlockRuns returns the byte range [from, to) of each block run in a chunk, ordered by from. The ranges may overlap.
// Like Has, it does not read the segments, so BlockRun may still return a miss.
func (s *Store) BlockRuns(key object.Key, v object.Version, size, chunk int64) iter.Seq2[int64, int64] {
	return func(yield func(from, to int64) bool) {
		hash, start := key.Hash(), chunk*object.ChunkBytes
		end := object.ChunkEnd(start, size)
		if end-start <= object.BlockBytes { // a single block is the whole chunk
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
