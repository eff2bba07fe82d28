package store

import (
	"math"
	"sync/atomic"
	"time"
)

// volume is one disk with segments: the home disk, which also has the index, or an extra disk. It is safe for
// concurrent use.
type volume struct {
	path     string     // Options.Dir or Disk.Dir
	dir      *directory // nil if an extra disk could not be opened
	capacity int64
	guard    *guard // nil for the home disk
	// reads runs the reads of the home disk with a timeout, so that a hanging disk does not block callers. It is nil
	// without Options.Background.
	reads *runner
	polls poller

	held     atomic.Int64 // the bytes that this disk's segments use (its part of segments.held)
	segments atomic.Int64 // how many of this disk's segments are in the table of segments
	// limit is a temporary upper bound on the bytes of an extra disk's segments, or noLimit (see extraDisks.limit).
	limit atomic.Int64
	// readAhead is the read-ahead size of the disk's device, in bytes. It is 0 until it is first needed.
	readAhead atomic.Int64
	// limps is true while the disk counts as very slow. The flag is set when a write takes longer than limpsAfter, and
	// is cleared after a fast test write.
	limps  atomic.Bool
	probed time.Time // when the slow disk was last tested; only the maintenance loop uses it
}

// homeReadSlots limits the concurrent reads that reach the home disk. The value is the queue depth of a fast SSD.
const homeReadSlots = 256

// noLimit is the value of volume.limit while a disk may use its whole capacity.
const noLimit = math.MaxInt64

// newVolumes returns the home disk, followed by the extra disks. It does no I/O.
func newVolumes(opt *Options, home *directory) []*volume {
	all := []*volume{{path: opt.Dir, dir: home, capacity: opt.Capacity}}
	if opt.Background {
		all[0].reads = &runner{now: opt.Now, after: opt.after, slots: make(chan struct{}, homeReadSlots)}
	}
	for _, d := range opt.Disks {
		v := &volume{path: d.Dir, capacity: d.Capacity, guard: newGuard(opt, d)}
		v.limit.Store(noLimit)
		all = append(all, v)
	}
	return all
}

func (v *volume) isExtra() bool { return v.guard != nil }

// isWritable reports whether segments may be created and deleted on the disk. It always returns true for the home disk,
// because that disk's failures are tracked separately (see fullness).
func (v *volume) isWritable() bool { return !v.isExtra() || v.guard.is(working) }

func (v *volume) segmentPath(id uint64) string {
	return v.dir.fs.PathJoin(v.dir.segmentDir(), segmentName(id))
}

// segmentIDs returns the ids of the segments' files.
func (v *volume) segmentIDs() ([]uint64, error) {
	names, err := v.dir.fs.List(v.dir.segmentDir())
	var ids []uint64
	for _, name := range names {
		if id, ok := parseSegmentName(name); ok {
			ids = append(ids, id)
		}
	}
	return ids, err
}
