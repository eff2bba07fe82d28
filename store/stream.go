package store

import (
	"runtime"
	"sync/atomic"
)

// stream appends records to one segment after another. The writer has several streams, so that new records, records
// that were read before, and reserved records go to separate segments.
type stream struct {
	// isMain is true if the stream's segments enter the eviction policy's main queue, and false if they enter its queue
	// for new data.
	isMain bool

	mu  ioLock   // held while a record is written
	seg *segment // the segment being appended to; nil if the next append must create one
	// entries and entryBytes are the memory that writer.index reuses.
	entries    []indexEntry
	entryBytes []byte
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
	// maxLanes limits the number of additional parallel write streams (lanes.further). With this many additional
	// streams, the store writes about 10 GB/s. maxDiskLanes is the limit for streams that are added because the store
	// has several disks. It matters on a machine with few processors, which would otherwise get few streams.
	maxLanes, maxDiskLanes = 15, 7
	// segmentsPerLane limits the parallel write streams that are added because the store has several disks. The store
	// gets at most one such stream for every segmentsPerLane segments of its capacity. Each stream has an unfinished
	// segment, and the limit keeps those segments a small part of the capacity.
	segmentsPerLane = 32
	// segmentsPerSpare limits two uses of space to less than a hundredth of the capacity each. For every
	// segmentsPerSpare segments, the store may add one parallel write stream on a machine with many processors, and the
	// reclaimer may free one segment in advance.
	segmentsPerSpare = 128
)

// lanes is a group of streams that write in parallel. Records normally go to the stream in the field first. While that
// stream is writing a large chunk, other large chunks go to the streams in further. Several streams are needed because
// the kernel uses only one processor at a time to write to one file, which is too slow for fast disks. So a store has
// one stream for every two processors, or two streams per disk if it has several disks.
type lanes struct {
	first   stream
	further []stream
	isBusy  atomic.Bool // true while the first stream is writing a large chunk
}

// laneCount returns how many parallel write streams a group (see lanes) has in addition to its first stream.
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

// lockFree locks one of the streams in l.further and returns it, or returns nil if all are in use.
func (l *lanes) lockFree() *stream {
	for i := range l.further {
		if one := &l.further[i]; one.mu.TryLock() {
			return one
		}
	}
	return nil
}

// seal waits for running writes, and ends the open segment of each stream.
func (l *lanes) seal() {
	for _, one := range l.all() {
		one.seal()
	}
}
