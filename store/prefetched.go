package store

import (
	"sync/atomic"
	"time"

	"github.com/zeebo/xxh3"

	"rookery/internal/object"
)

// guessedFor is how long the store remembers that a chunk was prefetched (see SkipNextRead). If the chunk's next read
// comes later than this, the read is counted as usual.
const guessedFor = 2 * time.Minute

// SkipNextRead tells the store that the bytes [from, to) were prefetched for a reader that has not read them yet.
// Storing the bytes already counted as one request, so the store does not count the next read. Otherwise bytes that are
// read only once would look popular.
func (s *Store) SkipNextRead(key object.Key, v object.Version, from, to int64) {
	for chunk := object.ChunkOf(from); chunk <= object.ChunkOf(to-1); chunk++ {
		s.reader.popularity.guessed.add(xxh3.Hash(chunkKey(nil, key.Hash(), v, uint32(chunk))))
	}
}

// guessedChunks is a fixed-size table of the hashes of prefetched chunks. A new chunk replaces the chunk in its slot.
// The table is lock-free and safe for concurrent use.
type guessedChunks [2048]atomic.Pointer[guessedChunk]

type guessedChunk struct {
	hash uint64
	at   time.Time
}

func (g *guessedChunks) add(hash uint64) {
	g[hash%uint64(len(g))].Store(&guessedChunk{hash, time.Now()})
}

// take removes a chunk from the table, and reports whether the chunk had been added less than guessedFor ago.
func (g *guessedChunks) take(hash uint64) bool {
	slot := &g[hash%uint64(len(g))]
	c := slot.Load()
	return c != nil && c.hash == hash && slot.CompareAndSwap(c, nil) && time.Since(c.at) < guessedFor
}
