package store

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	// timePerMiB is how long a disk that keeps up takes to accept a MiB: 350 MB/s. The kernel's copy into the page
	// cache takes up to 1.7 ms, and a usual cloud volume 4 to 8.
	timePerMiB = 3 * time.Millisecond
	// behindAfter is the lag from which the disks count as behind. Until then fetches wait for them, so a herd that
	// arrives within that time finds all bytes stored.
	behindAfter = 5 * time.Second
	// mostLag is the most that one write adds to the lag, so that a disk which has hung does not count as slow.
	mostLag = time.Second
	// limpsAfter is the time for one record from which a disk limps. The kernel pauses a writer for 200 ms at most.
	limpsAfter = 500 * time.Millisecond
)

// pace measures how well the disks keep up with the writes of records. It uses the real clock. A nil pace measures
// nothing. It is safe for concurrent use.
type pace struct {
	progress    atomic.Int64 // when a write last ended, in nanoseconds since start
	start       time.Time
	isSimulated bool // the clock has nothing to do with the processor

	mu sync.Mutex
	// lag grows by the time that writes take beyond timePerMiB, and shrinks by the time between them.
	lag     time.Duration
	writing int // the number of writes in progress
}

func newPace(isSimulated bool) *pace { return &pace{start: time.Now(), isSimulated: isSimulated} }

// now returns the time since the start. It is never 0.
func (p *pace) now() time.Duration { return time.Since(p.start) + 1 }

// begin records the beginning of a write, and returns the time to pass to end.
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

// run calls write, and returns how much of its time is not due to the disk. That is measured only once there is some
// lag, and is 0 until then.
func (p *pace) run(write func()) time.Duration {
	if p != nil && !p.isSimulated && p.hasLag(mostLag) {
		return timeOffDisk(write)
	}
	write()
	return 0
}

// look records that a disk limps if a write to it has taken too long by now.
func (p *pace) look(v *volume, began time.Duration) {
	if p != nil && p.now()-began > limpsAfter {
		v.limps.Store(true)
	}
}

// end records the end of a write of so many bytes to a disk. offDisk is the result of run.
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

// lagAt returns the lag. The caller holds mu.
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
