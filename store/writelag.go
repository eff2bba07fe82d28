package store

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	// timePerMiB is the longest that a write of one MiB may take before the disks count as falling behind (see
	// pace.lag). It corresponds to 350 MB/s. The kernel's copy into the page cache takes up to 1.7 ms per MiB, and a
	// typical cloud volume takes 4 to 8 ms.
	timePerMiB = 3 * time.Millisecond
	// behindAfter is the delay of the writes (pace.lag) at which the disks count as too slow to keep up. Below this
	// delay, fetches wait for the disks instead of skipping writes. So if a burst of requests lasts less than
	// behindAfter, all of its bytes are stored.
	behindAfter = 5 * time.Second
	// mostLag limits how much one write adds to the disks' measured delay (pace.lag), so that a disk that hung once
	// does not count as slow.
	mostLag = time.Second
	// limpsAfter is the longest that the write of one record may take before the disk counts as very slow ("limping").
	// It is well above 200 ms, the longest pause that the kernel imposes on a writing process.
	limpsAfter = 500 * time.Millisecond
)

// pace measures how well the disks keep up with the writes of records. It uses the real clock. A nil pace measures
// nothing. It is safe for concurrent use.
type pace struct {
	progress    atomic.Int64 // when a write last ended, in nanoseconds since the time in the field start
	start       time.Time
	isSimulated bool // true if the clock is simulated, and so cannot be compared with processor time

	mu sync.Mutex
	// lag is how far the disks have fallen behind. It grows when writes take longer than timePerMiB, and shrinks during
	// the idle time between writes.
	lag     time.Duration
	writing int // the number of writes in progress
}

func newPace(isSimulated bool) *pace { return &pace{start: time.Now(), isSimulated: isSimulated} }

// now returns the time since the start. It is never 0.
func (p *pace) now() time.Duration { return time.Since(p.start) + 1 }

// begin records the beginning of a write, and returns the current time. The caller passes that time to the method end.
func (p *pace) begin() time.Duration {
	if p == nil {
		return 0
	}
	now := p.now()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lag = p.lagAt(now)
	p.writing++
	return now
}

// run calls the function write, and returns the part of the call's duration that the disk did not cause: the time spent
// running on a processor or waiting for one. The measurement has a cost, so run makes it only once the disks have
// fallen behind by mostLag. Until then run returns 0.
func (p *pace) run(write func()) time.Duration {
	if p != nil && !p.isSimulated && p.hasLag(mostLag) {
		return timeOffDisk(write)
	}
	write()
	return 0
}

// look checks a write to disk v that started at the time given by began. If the write has already taken longer than
// limpsAfter, look marks the disk as very slow (volume.limps).
func (p *pace) look(v *volume, began time.Duration) {
	if p != nil && p.now()-began > limpsAfter {
		v.limps.Store(true)
	}
}

// end records that a write of the given size to disk v has ended. The parameter began is the write's start time, from
// the method begin. The parameter offDisk is the part of the duration that the disk did not cause, from the method run.
func (p *pace) end(v *volume, began, offDisk time.Duration, bytes int64) {
	if p == nil {
		return
	}
	p.look(v, began+offDisk)
	now := p.now()
	p.mu.Lock()
	defer p.mu.Unlock()
	excess := min(now-began-offDisk, mostLag)/time.Duration(p.writing) - timePerMiB*time.Duration(bytes)>>20
	p.lag = min(max(p.lag+excess, 0), 2*behindAfter)
	p.writing--
	p.progress.Store(int64(now))
}

// lagAt returns how far the disks have fallen behind at the time now, after subtracting the idle time since the last
// write. The caller holds mu.
func (p *pace) lagAt(now time.Duration) time.Duration {
	if p.writing > 0 {
		return p.lag
	}
	return max(p.lag-max(now-time.Duration(p.progress.Load()), 0), 0)
}

// isBehind reports whether the disks have been too slow for a while.
func (p *pace) isBehind() bool { return p != nil && p.hasLag(behindAfter) }

func (p *pace) hasLag(least time.Duration) bool {
	now := p.now()
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.lagAt(now) >= least
}
