package forecast

// Cache simulates a cache with a capacity in bytes. It evicts by S3-FIFO (Yang et al., SOSP 2023): new
// chunks enter a small queue with a tenth of the capacity. Those that are read there more than once move
// to the main queue, and the others are evicted. The hashes of evicted chunks are kept for a while, and a
// chunk that is read again in this time enters the main queue at once. In the main queue a chunk stays for
// one more round for each of up to three reads.
//
// Each chunk has a value of the type T. Not safe for concurrent use.
type Cache[T any] struct {
	capacity int64
	index    map[uint64]uint32 // hash → number of the chunk
	chunks   []chunk[T]        // by number; the first is not used
	free     uint32            // the first unused chunk; the others follow by next

	small, main, evicted queue
	removed              int // how many chunks in evicted were stored again
}

// chunk is a chunk in one of the queues.
type chunk[T any] struct {
	value T
	hash  uint64
	bytes int64
	next  uint32 // the one that entered the queue after it
	reads uint8
	in    queueID
}

// queueID says which queue a chunk is in.
type queueID uint8

const (
	inSmall queueID = iota
	inMain
	wasEvicted
	removed // it is still in the queue of evicted chunks, but was stored again
)

const (
	mostReads    = 3 // the highest number of reads that is counted
	promoteAbove = 1 // more reads than this in the small queue move a chunk to the main queue
	smallShare   = 10
)

// queue is a list of chunks, from the oldest to the newest.
type queue struct {
	oldest, newest uint32
	bytes          int64
}

// NewCache returns an empty cache.
func NewCache[T any](capacity int64) *Cache[T] {
	return &Cache[T]{capacity: capacity, index: map[uint64]uint32{}, chunks: make([]chunk[T], 1)}
}

// Used returns the bytes of the stored chunks.
func (s *Cache[T]) Used() int64 { return s.small.bytes + s.main.bytes }

// WasRead reports whether a chunk is stored, and was read since it entered the cache.
func (s *Cache[T]) WasRead(hash uint64) bool {
	c := s.stored(hash)
	return c != nil && (c.reads > 0 || c.in == inMain)
}

// Get is Peek, and counts a read.
func (s *Cache[T]) Get(hash uint64) *T {
	c := s.stored(hash)
	if c == nil {
		return nil
	}
	c.reads = min(c.reads+1, mostReads)
	return &c.value
}

func (s *Cache[T]) stored(hash uint64) *chunk[T] {
	if n, known := s.index[hash]; known && s.chunks[n].in != wasEvicted {
		return &s.chunks[n]
	}
	return nil
}

// Put stores a chunk, or changes the size and the value of a stored one. bytes must be positive.
func (s *Cache[T]) Put(hash uint64, bytes int64, value T) {
	n, known := s.index[hash]
	if c := &s.chunks[n]; known && c.in != wasEvicted {
		s.queue(c.in).bytes += bytes - c.bytes
		c.bytes, c.value = bytes, value
		s.shrink(s.capacity)
		return
	}
	if bytes > s.capacity {
		return
	}
	to := inSmall
	if known {
		s.chunks[n].in = removed
		s.evicted.bytes -= s.chunks[n].bytes
		to = inMain
		if s.removed++; s.removed > len(s.index)/4 {
			s.dropRemoved()
		}
	}
	s.shrink(s.capacity - bytes)
	s.add(chunk[T]{value: value, hash: hash, bytes: bytes, in: to})
}

// shrink evicts chunks until the others have at most that many bytes.
func (s *Cache[T]) shrink(bytes int64) {
	for s.Used() > max(0, bytes) {
		s.evict()
	}
}

func (s *Cache[T]) queue(in queueID) *queue {
	switch in {
	case inSmall:
		return &s.small
	case inMain:
		return &s.main
	default:
		return &s.evicted
	}
}

// add adds a chunk as the newest one of its queue.
func (s *Cache[T]) add(c chunk[T]) {
	n := s.free
	if n != 0 {
		s.free = s.chunks[n].next
	} else {
		n = uint32(len(s.chunks))
		s.chunks = append(s.chunks, chunk[T]{})
	}
	c.next = 0
	s.chunks[n] = c
	s.index[c.hash] = n
	q := s.queue(c.in)
	if q.newest == 0 {
		q.oldest = n
	} else {
		s.chunks[q.newest].next = n
	}
	q.newest = n
	q.bytes += c.bytes
}

// pop removes the oldest chunk of a queue. The queue must not be empty.
func (s *Cache[T]) pop(q *queue) chunk[T] {
	n := q.oldest
	c := s.chunks[n]
	if q.oldest = c.next; q.oldest == 0 {
		q.newest = 0
	}
	s.chunks[n] = chunk[T]{next: s.free}
	s.free = n
	if c.in != removed {
		q.bytes -= c.bytes
		delete(s.index, c.hash)
	} else {
		s.removed--
	}
	return c
}

// dropRemoved frees the removed chunks. They have no bytes, so nothing else pushes them out of their queue.
func (s *Cache[T]) dropRemoved() {
	old := s.evicted
	s.evicted = queue{}
	for old.oldest != 0 {
		if c := s.pop(&old); c.in != removed {
			s.add(c)
		}
	}
}

// evict evicts a chunk. There must be one.
func (s *Cache[T]) evict() {
	if s.main.oldest == 0 || s.small.oldest != 0 && s.small.bytes >= s.capacity/smallShare {
		s.evictSmall()
	} else {
		s.evictMain()
	}
}

// evictSmall evicts the oldest chunk of the small queue with too few reads. Older ones move to the main
// queue.
func (s *Cache[T]) evictSmall() {
	for s.small.oldest != 0 {
		c := s.pop(&s.small)
		if c.reads > promoteAbove {
			c.reads, c.in = 0, inMain
			s.add(c)
			continue
		}
		c.in = wasEvicted
		s.add(c)
		for s.evicted.bytes > s.capacity-s.capacity/smallShare {
			s.pop(&s.evicted)
		}
		return
	}
}

func (s *Cache[T]) evictMain() {
	for {
		c := s.pop(&s.main)
		if c.reads == 0 {
			return
		}
		c.reads--
		s.add(c)
	}
}
