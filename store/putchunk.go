package store

import (
	"fmt"

	"rookery/internal/object"
)

// Has reports whether the index has an entry for the chunk. It reads no segment, so the method Chunk may still return a
// miss.
func (s *Store) Has(key object.Key, v object.Version, chunk int64) bool {
	if chunk < 0 || chunk >= maxChunksStored {
		return false
	}
	_, ok := s.storedLength(key, key.Hash(), v, uint32(chunk))
	return ok
}

// storedLength returns the length of a chunk or block run, without reading it. hash must be key.Hash().
func (s *Store) storedLength(key object.Key, hash object.Hash, v object.Version, number uint32) (int64, bool) {
	if !s.tiers.isOffDisk(key) {
		if w := s.chunks.find(hash, v, number); w != nil {
			return int64(w.h.payload), true
		}
		at, ok := s.reader.indexed(hash, v, number)
		return int64(at.payload), ok
	}
	if run, _ := s.hot.findRun(key, v, number); run != nil {
		return int64(len(run.data)), true
	}
	return 0, false
}

// PutChunk stores one whole chunk of an object of size bytes. The caller may reuse data after PutChunk returns. It
// returns ErrFull if the chunk cannot be stored, and another error if an argument is invalid.
func (s *Store) PutChunk(
	key object.Key, v object.Version, size, chunk int64, purgeIndex object.PurgeIndex, data []byte,
) error {
	if chunk < 0 || chunk >= min(object.Chunks(size), maxChunksStored) || len(data) != object.ChunkLen(size, chunk) {
		return fmt.Errorf("store: %d bytes cannot be chunk %d of an object of %d bytes", len(data), chunk, size)
	}
	return s.PutBlocks(key, v, size, chunk*object.ChunkBytes, purgeIndex, data)
}

// Blocks holds whole blocks of one chunk. Data begins at Offset in an object of Size bytes.
type Blocks struct {
	Key          object.Key
	Version      object.Version
	Size, Offset int64
	PurgeIndex   object.PurgeIndex
	Data         []byte
}

// record returns the record that stores the blocks: a chunk if they fill a whole chunk, and otherwise a block run.
func (b *Blocks) record() (*newRecord, error) {
	number, ok := blockRunNumber(b.Offset)
	if b.Offset%object.ChunkBytes == 0 && b.Offset+int64(len(b.Data)) == object.ChunkEnd(b.Offset, b.Size) {
		number, ok = uint32(object.ChunkOf(b.Offset)), b.Offset >= 0 && object.ChunkOf(b.Offset) < maxChunksStored
	}
	if r := newBytesRecord(b, number); ok && len(b.Data) <= object.ChunkBytes && r.h.hasValidLength() {
		return r, nil
	}
	return nil, fmt.Errorf("store: %d bytes at %d are not whole blocks of one chunk of an object of %d bytes",
		len(b.Data), b.Offset, b.Size)
}

// QueueBlocks stores blocks like PutBlocks, but neither copies the data nor waits for the disk. When the store no
// longer needs the data, it calls the function done once with the result. done must not call the store. QueueBlocks
// returns the queued write, or nil if done has already been called. Without Options.Background the result is always
// nil.
func (s *Store) QueueBlocks(b *Blocks, done func(error)) *Write {
	if s.chunks == nil || s.tiers.isOffDisk(b.Key) {
		done(s.PutBlocks(b.Key, b.Version, b.Size, b.Offset, b.PurgeIndex, b.Data))
		return nil
	}
	r, err := b.record()
	if err != nil {
		done(err)
		return nil
	}
	return s.chunks.add(r, done)
}

// Chunk opens a stored chunk, which the caller must close. Without Options.Background, the chunk stays readable until
// it is closed, even if its segment is evicted. With that option, a read after the eviction may be a miss. Every error
// is ErrMiss.
func (s *Store) Chunk(key object.Key, v object.Version, chunk int64) (*Chunk, error) {
	if chunk < 0 || chunk >= maxChunksStored {
		return nil, ErrMiss
	}
	return s.openBytes(key, v, uint32(chunk))
}

// openBytes opens a chunk or block run.
func (s *Store) openBytes(key object.Key, v object.Version, number uint32) (*Chunk, error) {
	if s.tiers.isOffDisk(key) {
		return s.hot.open(key, v, number)
	}
	if c := s.chunks.open(s.reader, key, v, number); c != nil {
		return c, nil
	}
	return s.reader.open(key, v, number)
}
