package store

import (
	"runtime"
	"sync/atomic"
)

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
	// maxLanes and the first stream together copy about 10 GB/s. maxDiskLanes is the most that several disks get on a
	// machine with few processors.
	maxLanes, maxDiskLanes = 15, 7
	// segmentsPerLane keeps the unfinished segments of those lanes a small part of the capacity.
	segmentsPerLane = 32
	// segmentsPerSpare is the same for the lanes of one disk, and for the room that is made ahead of them. Each takes
	// less than a hundredth of the capacity.
	segmentsPerSpare = 128
)

// lanes is a stream, and further ones that take chunks of large objects while the first is busy with one. The kernel
// copies into a file with one processor at a time, which is too slow for fast disks. So a store writes a segment for
// every second processor, and two for each of several disks.
type lanes struct {
	first   stream
	further []stream
	isBusy  atomic.Bool // the first stream has such a chunk
}

// laneCount returns the number of further streams for a store.
func laneCount(s *space, processors int) int {
	segments := int(s.capacity / s.segmentBytes)
	count := min(max(processors/2-1, 0), maxLanes, segments/segmentsPerSpare)
	if len(s.volumes) > 1 {
		return max(count, min(2*len(s.volumes)-1, maxDiskLanes, segments/segmentsPerLane))
	}
	return count
}

func newLanes(s *space, isMain bool) *lanes {
	l := &lanes{further: make([]stream, laneCount(s, runtime.GOMAXPROCS(0)))}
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
