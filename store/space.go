package store

import (
	"slices"
	"sync/atomic"
)

// space is the part of the store that compares the size of its files with the capacities of the disks.
type space struct {
	capacity     int64 // of all disks together
	reserve      int64 // see indexSizes.reserve
	segmentBytes int64
	volumes      []*volume // the home disk is the first
	db           *database
	segments     *segments
	mostAhead    int64 // limits ahead; 0 without Options.Background
	// spare is how many segments' room only the copies of reserves may use.
	spare atomic.Int64
}

// used returns how many bytes the store uses on all disks.
func (s *space) used() int64 { return s.segments.held.Load() + s.db.bytes() }

func (s *space) home() *volume { return s.volumes[0] }

// indexNeeds returns how many bytes the home disk keeps for the index: the reserve, Pebble's files, and as many bytes
// again, because a compaction of the whole database needs that much.
func (s *space) indexNeeds() int64 { return 2*s.db.bytes() + s.reserve }

// isIndexLarge reports whether the index needs most of the home disk.
func (s *space) isIndexLarge() bool { return s.indexNeeds() > s.home().capacity/4*3 }

// free returns how many more bytes stay within a disk's capacity. It is negative if the disk has too many.
func (s *space) free(v *volume) int64 {
	if v.isExtra() {
		return v.capacity - v.held.Load()
	}
	return v.capacity - v.held.Load() - s.indexNeeds()
}

// fits reports whether the home disk has room for n more bytes.
func (s *space) fits(n int64) bool { return s.free(s.home()) >= n }

// avoids reports whether a disk gets no records because it limps, and another one can take them.
func (s *space) avoids(v *volume) bool {
	return v.limps.Load() && slices.ContainsFunc(s.volumes, func(other *volume) bool {
		room := s.free(other) + other.held.Load()
		return other.isWritable() && !other.limps.Load() && room >= minSegments*s.segmentBytes
	})
}

// roomOn returns how many new segments a disk can take now.
func (s *space) roomOn(v *volume) int64 {
	if !v.isWritable() || s.avoids(v) {
		return 0
	}
	free := s.free(v)
	if v.isExtra() {
		free = min(free, v.limit.Load()-v.held.Load())
	}
	return max(free, 0) / s.segmentBytes
}

// room returns how many new segments all disks can take now, apart from the spare ones.
func (s *space) room() (segments int64) {
	for _, v := range s.volumes {
		segments += s.roomOn(v)
	}
	return max(0, segments-s.spare.Load())
}

// ahead returns for how many further segments the reclaimer's goroutine makes room, so that no lane waits for it.
func (s *space) ahead() int64 {
	var usable int64
	for _, v := range s.volumes {
		if v.isWritable() && !s.avoids(v) {
			usable += v.segments.Load()
		}
	}
	return min(usable/segmentsPerSpare, s.mostAhead)
}

// hasRoom reports whether no segment needs to be evicted: there is room for a new one, and no disk has too many.
func (s *space) hasRoom() bool { return s.room() > 0 && s.overfull() == nil }

// overfull returns a disk whose segments exceed its capacity, or nil. That happens if the index grows, or if the
// capacity was lowered.
func (s *space) overfull() *volume {
	for _, v := range s.volumes {
		if v.isWritable() && v.segments.Load() > 0 && s.free(v) < 0 {
			return v
		}
	}
	return nil
}

// emptiest returns the disk for the next segment, or nil if none has room. It is the one that uses the lowest share of
// its capacity, so the disks take turns in proportion to their sizes.
func (s *space) emptiest() (best *volume) {
	share := func(v *volume) float64 { return float64(v.held.Load()) / float64(v.capacity) }
	for _, v := range s.volumes {
		if s.roomOn(v) > 0 && (best == nil || share(v) < share(best)) {
			best = v
		}
	}
	return best
}
