package store

import (
	"runtime"
	"sync/atomic"
)

// stream appends records to one segment after another. The writer has several streams, so that records of the same
// class stay together.
type stream struct {
	isMain bool // its segments skip probation

	mu  ioLock   // held while a record is written
	seg *segment // nil if the next append must create one
}

// end stops appending to the stream's segment, which may then be evicted. The caller holds mu.
func (s *stream) end() {
	if s.seg != nil {
		s.seg.isOpen.Store(false)
		s.seg = nil
	}
}

// seal waits for a running write, and then ends the stream's segment. The caller must not hold mu.
func (s *stream) seal() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.end()
}

const (
	// maxLanes limits the number of further streams; together with the first stream they copy about 10 GB/s.
	// maxDiskLanes limits the further streams that a store gets for having several disks, on a machine with few
	// processors.
	maxLanes, maxDiskLanes = 15, 7
	// segmentsPerLane is how many segments the capacity must hold for each lane that is added for several disks. It
	// keeps the lanes' unfinished segments a small part of the capacity.
	segmentsPerLane = 32
	// segmentsPerSpare is how many segments the capacity must hold for each lane that is added for more processors, and
	// for each segment that the reclaimer frees in advance. Each of these two uses takes less than a hundredth of the
	// capacity.
	segmentsPerSpare = 128
)

// lanes is a group of streams that write in parallel. The further streams take chunks of large objects while the first
// stream is writing such a chunk. The kernel copies into one file with only one processor at a time, which is too slow
// for fast disks. So a store has one stream for every two processors, or two streams per disk if it has several disks.
type lanes struct {
	first   stream
	further []stream
	isBusy  atomic.Bool // the first stream is writing a large chunk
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
