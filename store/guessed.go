package store

import (
	"sync/atomic"
	"time"

	"github.com/zeebo/xxh3"

	"rookery/internal/object"
)

// guessedFor is how long a chunk that was fetched ahead waits for its reader.
const guessedFor = 2 * time.Minute

// SkipNextRead says that the bytes [from, to) were stored for a reader that has yet to come. Storing them has counted
// as its read, so the next read does not count. Otherwise a single scan would look popular.
func (s *Store) SkipNextRead(key object.Key, v object.Version, from, to int64) {
	for chunk := object.ChunkOf(from); chunk <= object.ChunkOf(to-1); chunk++ {
		s.reader.popularity.guessed.add(xxh3.Hash(chunkKey(nil, key.Hash(), v, uint32(chunk))))
	}
}

// guessedChunks remembers chunks by their hash, and forgets one when another takes its slot. It is safe for concurrent
// use, and has no lock.
type guessedChunks [2048]atomic.Pointer[guessedChunk]

type guessedChunk struct {
	hash uint64
	at   time.Time
}

func (g *guessedChunks) add(hash uint64) {
	g[hash%uint64(len(g))].Store(&guessedChunk{hash, time.Now()})
}

// take reports whether a chunk was waiting for its reader, and forgets it.
func (g *guessedChunks) take(hash uint64) bool {
	slot := &g[hash%uint64(len(g))]
	c := slot.Load()
	return c != nil && c.hash == hash && slot.CompareAndSwap(c, nil) && time.Since(c.at) < guessedFor
}
