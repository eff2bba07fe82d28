package store

import (
	"slices"
	"sync/atomic"
)

// space is the part of the store that compares the size of its files with the capacities of the disks.
type space struct {
	capacity     int64 // the capacity of all disks together, in bytes
	reserve      int64 // bytes set aside for Pebble's flushes and manifests
	segmentBytes int64
	volumes      []*volume // all disks, beginning with the home disk
	db           *database
	segments     *segments
	mostAhead    int64 // the highest value that the method ahead returns; 0 without Options.Background
	// spare is the number of segments for which room is held back, so that an eviction can copy reserved records.
	spare atomic.Int64
}

// used returns how many bytes the store uses on all disks.
func (s *space) used() int64 { return s.segments.held.Load() + s.db.bytes() }

func (s *space) home() *volume { return s.volumes[0] }

// indexNeeds returns how many bytes of the home disk are set aside for the index: s.reserve, plus twice the size of
// Pebble's files, because a compaction of the whole database needs room for a second copy.
func (s *space) indexNeeds() int64 { return 2*s.db.bytes() + s.reserve }

// isIndexLarge reports whether the index needs most of the home disk.
func (s *space) isIndexLarge() bool { return s.indexNeeds() > s.home().capacity/4*3 }

// free returns how many bytes of a disk's capacity are unused. The result is negative if the disk is over its capacity.
func (s *space) free(v *volume) int64 {
	if v.isExtra() {
		return v.capacity - v.held.Load()
	}
	return v.capacity - v.held.Load() - s.indexNeeds()
}

// fits reports whether the home disk has room for n more bytes.
func (s *space) fits(n int64) bool { return s.free(s.home()) >= n }

// avoids reports whether the writer must avoid a disk, because that disk is very slow and another disk can take the new
// records.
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

// room returns how many new segments all disks together can take now. The result excludes the room that is held back
// for copying reserved records (the field spare).
func (s *space) room() (segments int64) {
	for _, v := range s.volumes {
		segments += s.roomOn(v)
	}
	return max(0, segments-s.spare.Load())
}

// ahead returns how many extra segments' worth of space the reclaimer's goroutine frees in advance. With that space
// free, none of the parallel write streams has to wait for an eviction.
func (s *space) ahead() int64 {
	var usable int64
	for _, v := range s.volumes {
		if v.isWritable() && !s.avoids(v) {
			usable += v.segments.Load()
		}
	}
	return min(usable/segmentsPerSpare, s.mostAhead)
}

// hasRoom reports whether there is room for a new segment and no disk is over its capacity. If so, nothing needs to be
// evicted.
func (s *space) hasRoom() bool { return s.room() > 0 && s.overfull() == nil }

// overfull returns a disk whose segments exceed its capacity, or nil if there is none. A disk can exceed its capacity
// if the index grows, or if the capacity was lowered.
func (s *space) overfull() *volume {
	for _, v := range s.volumes {
		if v.isWritable() && v.segments.Load() > 0 && s.free(v) < 0 {
			return v
		}
	}
	return nil
}

// emptiest returns the disk for the next segment, or nil if no disk has room. It chooses the disk that uses the
// smallest fraction of its capacity, so that the disks receive segments in proportion to their sizes.
func (s *space) emptiest() (best *volume) {
	share := func(v *volume) float64 { return float64(v.held.Load()) / float64(v.capacity) }
	for _, v := range s.volumes {
		if s.roomOn(v) > 0 && (best == nil || share(v) < share(best)) {
			best = v
		}
	}
	return best
}
