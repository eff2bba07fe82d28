package eviction

import (
	"cmp"
	"slices"
)

// modelGhostBytes is the memory of a model's ghosts.
const modelGhostBytes = 512 << 10

// Model simulates a store that follows the policy. It keeps a value of the type T for each chunk, and no bytes. It is
// not safe for concurrent use.
type Model[T any] struct {
	// Capacity is in bytes. The next Put evicts what is too much.
	Capacity int64
	// IsInMemory reports whether a chunk is read from memory, so that the disk does not see its reads. It may be nil.
	IsInMemory func(*T) bool

	policy       *Policy
	segmentBytes int64
	used, budget int64 // in bytes
	now          int64

	index  map[uint64]uint32 // hash → slot in chunks
	chunks []modelChunk[T]
	free   []uint32 // slots

	closed          []*modelSegment
	probation, main *modelSegment // the open ones; nil if there is none
}

type modelChunk[T any] struct {
	value         T
	hash          uint64
	segment       *modelSegment // nil if the slot is free
	bytes, weight int32
	readIn        uint32 // the segment's round in which it was read; 0 for none
}

func (c *modelChunk[T]) chunk() Chunk { return Chunk{c.hash, int64(c.bytes), int64(c.weight)} }
func (c *modelChunk[T]) space() int64 { return int64(c.bytes) * int64(c.weight) }

type modelSegment struct {
	use   Segment
	slots []uint32 // some of these chunks may have left
	left  int      // how many have
	bytes int64
	round uint32 // rises when the reads are forgotten
}

func (s *modelSegment) Use() *Segment { return &s.use }
func (s *modelSegment) ForgetReads()  { s.round++ }

// NewModel returns an empty model. Sizes are in bytes.
func NewModel[T any](capacity, segmentBytes int64) *Model[T] {
	return &Model[T]{
		Capacity: capacity, policy: New(capacity, modelGhostBytes), segmentBytes: max(segmentBytes, 1), now: 1,
		index: map[uint64]uint32{},
	}
}

// Len returns the number of stored chunks.
func (m *Model[T]) Len() int { return len(m.index) }

// HasGhost reports whether a chunk was evicted lately.
func (m *Model[T]) HasGhost(hash uint64) bool { return m.policy.HasGhost(hash) }

// Find returns the value of a stored chunk, or nil. The pointer is valid until the next Put.
func (m *Model[T]) Find(hash uint64) *T {
	if n, ok := m.index[hash]; ok {
		return &m.chunks[n].value
	}
	return nil
}

// Read counts a read of a chunk, and reports whether it is stored.
func (m *Model[T]) Read(hash uint64) bool {
	n, ok := m.index[hash]
	if !ok {
		return false
	}
	c := &m.chunks[n]
	m.now += int64(c.weight)
	m.policy.Hit(hash, m.now)
	if s := c.segment; c.readIn != s.round && !m.policy.IsNew(&s.use, m.now) {
		c.readIn = s.round
		s.use.Read(c.space(), m.now)
	}
	return true
}

// Put stores a chunk. The bytes of one with the same hash stay until their segment is evicted, unless Free was called.
// isRequest is false for a record that is no chunk.
func (m *Model[T]) Put(c Chunk, value T, isRequest bool) {
	m.remove(c.Hash)
	isMain := false
	if isRequest {
		m.now += c.Weight
		isMain = m.policy.Miss(c, ByReader, m.now)
	}
	m.budget = min(m.budget+int64(WrittenShare*float64(c.Bytes*c.Weight)), 2*m.segmentBytes)
	m.add(modelChunk[T]{value: value, hash: c.Hash, bytes: int32(c.Bytes), weight: int32(c.Weight)}, isMain)
	for m.used > m.Capacity && m.evict() {
	}
}

// Free removes a chunk with its bytes, because a larger one is about to include them. It returns how many these are.
func (m *Model[T]) Free(hash uint64) (bytes int64) {
	if n, ok := m.index[hash]; ok {
		c := &m.chunks[n]
		bytes = c.space()
		c.segment.bytes, m.used = c.segment.bytes-bytes, m.used-bytes
		m.remove(hash)
	}
	return bytes
}

// remove frees the slot of a chunk, if it is stored.
func (m *Model[T]) remove(hash uint64) {
	n, ok := m.index[hash]
	if !ok {
		return
	}
	s := m.chunks[n].segment
	delete(m.index, hash)
	m.chunks[n], m.free = modelChunk[T]{}, append(m.free, n)
	if s.left++; s.left > len(s.slots)/2 {
		s.slots, s.left = m.slotsOf(s), 0
	}
}

// slotsOf returns the slots of the chunks that a segment still has, the smallest chunks first.
func (m *Model[T]) slotsOf(s *modelSegment) []uint32 {
	slots := slices.DeleteFunc(slices.Clone(s.slots), func(n uint32) bool { return m.chunks[n].segment != s })
	slices.SortFunc(slots, func(a, b uint32) int {
		return cmp.Or(cmp.Compare(m.chunks[a].bytes, m.chunks[b].bytes), cmp.Compare(a, b))
	})
	return slices.Compact(slots)
}

// add adds an unread chunk to an open segment, and closes that if it is full.
func (m *Model[T]) add(c modelChunk[T], isMain bool) {
	open := &m.probation
	if isMain {
		open = &m.main
	}
	if *open == nil {
		*open = &modelSegment{round: 1}
		(*open).use.Begin(m.segmentBytes, m.now, isMain)
	}
	s, n := *open, uint32(len(m.chunks))
	c.segment, c.readIn = s, 0
	if last := len(m.free) - 1; last >= 0 {
		n, m.free = m.free[last], m.free[:last]
		m.chunks[n] = c
	} else {
		m.chunks = append(m.chunks, c)
	}
	m.index[c.hash], s.slots = n, append(s.slots, n)
	s.use.Wrote(m.now)
	if s.bytes, m.used = s.bytes+c.space(), m.used+c.space(); s.bytes >= m.segmentBytes {
		m.close(open)
	}
}

func (m *Model[T]) close(open **modelSegment) {
	if *open != nil {
		(*open).use.bytes = max((*open).use.bytes, (*open).bytes)
		m.closed, *open = append(m.closed, *open), nil
	}
}

// evict evicts one segment, and reports whether there was one.
func (m *Model[T]) evict() bool {
	if len(m.closed) == 0 {
		m.close(&m.main)
		m.close(&m.probation)
	}
	wasInLoop := m.policy.InLoop()
	for s := range Victims(m.policy, slices.Clone(m.closed), m.now) {
		m.closed = slices.DeleteFunc(m.closed, func(other *modelSegment) bool { return other == s })
		if m.policy.InLoop() && !wasInLoop {
			m.close(&m.main)
		}
		m.retire(s)
		return true
	}
	return false
}

// retire copies the chunks of a victim that were read, as far as the budget allows, and evicts the others.
func (m *Model[T]) retire(s *modelSegment) {
	m.used -= s.bytes
	left, isMain := s.use.MostCopied(), !m.policy.InLoop()
	for _, n := range m.slotsOf(s) {
		c := m.chunks[n]
		delete(m.index, c.hash)
		m.chunks[n], m.free = modelChunk[T]{}, append(m.free, n)
		if (c.readIn == s.round || m.IsInMemory != nil && m.IsInMemory(&c.value)) && c.space() <= min(left, m.budget) {
			left, m.budget = left-c.space(), m.budget-c.space()
			m.add(c, isMain)
		} else {
			m.policy.Evicted(&s.use, c.chunk())
		}
	}
}

// Halve halves the model's size, and drops the chunks whose hashes exceed most.
func (m *Model[T]) Halve(most uint64) {
	for i := range m.chunks {
		if c := &m.chunks[i]; c.segment != nil && c.hash > most {
			m.Free(c.hash)
		}
	}
	m.Capacity, m.segmentBytes, m.budget = m.Capacity/2, max(m.segmentBytes/2, 1), m.budget/2
	for _, s := range append(slices.Clone(m.closed), m.main, m.probation) {
		if s != nil {
			s.use.bytes /= 2
			s.use.read.Store(s.use.read.Load() / 2)
		}
	}
	p, g := m.policy, &m.policy.ghosts
	p.capacity, g.tickBytes = max(p.capacity/2, 1), max(g.tickBytes/2, 1)
	g.evicted[0], g.evicted[1] = g.evicted[0]/2, g.evicted[1]/2
}
