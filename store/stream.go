package store

import "sync/atomic"

// stream is the open end of a sequence of segments. The writer has several, so that records of one kind stay together.
type stream struct {
	isMain bool // its segments skip probation

	mu  ioLock   // held while a record is written
	seg *segment // nil if the next append must create one
}

// end closes the stream's segment, which may then be evicted. The caller holds mu.
func (s *stream) end() {
	if s.seg != nil {
		s.seg.isOpen.Store(false)
		s.seg = nil
	}
}

// seal is end for callers that do not hold mu. It waits for a write.
func (s *stream) seal() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.end()
}

const (
	// maxLanes and the first stream together copy 5 to 10 GB/s (docs/dev/scale.md).
	maxLanes = 7
	// segmentsPerLane keeps the lanes' unfinished segments a small part of the capacity.
	segmentsPerLane = 32
)

// lanes is a stream, and further ones that take chunks of large objects while the first is busy with one. The kernel
// copies into a file with one processor at a time, which is too slow for several disks. So a store with several disks
// writes two segments for each.
type lanes struct {
	first   stream
	further []stream
	isBusy  atomic.Bool // the first stream has such a chunk
}

// laneCount returns the number of further streams for a store.
func laneCount(s *space) int {
	if len(s.volumes) == 1 {
		return 0
	}
	return min(2*len(s.volumes)-1, maxLanes, int(s.capacity/s.segmentBytes/segmentsPerLane))
}

func newLanes(s *space, isMain bool) *lanes {
	l := &lanes{further: make([]stream, laneCount(s))}
	for _, one := range l.all() {
		one.isMain = isMain
	}
	return l
}

func (l *lanes) all() []*stream {
	all := []*stream{&l.first}
	for i := range l.further {
		all = append(all, &l.further[i])
	}
	return all
}

// lockFree locks one of the further streams and returns it, or returns nil if all are in use.
func (l *lanes) lockFree() *stream {
	for i := range l.further {
		if one := &l.further[i]; one.mu.TryLock() {
			return one
		}
	}
	return nil
}

// seal ends all streams.
func (l *lanes) seal() {
	for _, one := range l.all() {
		one.seal()
	}
}
