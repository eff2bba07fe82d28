package store

import (
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// settleTime is how long a file must stay unchanged before blocks that are verified in it may be sent
// unchecked. A change time is too coarse to tell apart two writes in quick succession (up to a second,
// depending on the file system), and a write sets it before it changes the bytes.
const settleTime = 2 * time.Second

// stamp changes with every write to a file. A program can set back the modification time, but not the
// change time.
type stamp struct {
	size    int64
	changed unix.Timespec
}

// fileState is a time during which a segment's file had one stamp. Verified blocks count only within the
// state in which they were read. The store's own appends end a state too: they would hide a change by
// another program. So bytes of the active segment are copied while records are being appended.
type fileState struct {
	stamp      stamp
	generation uint64 // unique in the store
	since      time.Time
	settled    atomic.Bool // the stamp has lasted for settleTime
}

// observe returns the current state of a segment's file; nil if it cannot be read. It costs one fstat.
func (s *Store) observe(seg *segment) *fileState {
	var stat unix.Stat_t
	if err := unix.Fstat(int(seg.file.Fd()), &stat); err != nil {
		return nil
	}
	current, state := stamp{stat.Size, stat.Ctim}, seg.state.Load()
	if state == nil || state.stamp != current {
		state = &fileState{stamp: current, generation: s.generations.Add(1), since: s.now()}
		seg.state.Store(state)
	} else if !state.settled.Load() && s.now().Sub(state.since) >= settleTime {
		state.settled.Store(true)
	}
	return state
}

// settledState returns the last observed state of the file if it has settled, otherwise nil. Call it before
// the blocks are read.
func (g *segment) settledState() *fileState {
	if state := g.state.Load(); state != nil && state.settled.Load() {
		return state
	}
	return nil
}
