package store

import (
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// settleTime is how long a file must stay unchanged before its verified blocks may be sent without another check. The
// store detects writes by the file's change time, which can miss a write for two reasons. Its resolution is coarse (up
// to a second, depending on the file system), so two quick writes may get the same time. And a write sets the change
// time before it changes the bytes.
const settleTime = 2 * time.Second

// settleAfterAppend is how long a file must stay unchanged after the store's own append, before its verified blocks may
// be sent without another check. It replaces the longer settleTime only if the file system records fractions of a
// second. On those file systems, change times are as precise as the kernel's tick, which is at most 10 ms.
const settleAfterAppend = 20 * time.Millisecond

// stamp is a file's size and change time (ctime), and so changes with every write. It does not use the modification
// time, which a program can set back.
type stamp struct {
	size    int64
	changed unix.Timespec
}

// fileState represents a period during which a segment's file kept the same size and change time (its stamp). A block
// counts as verified only during the period in which it was read. The store's own appends also end a period, because
// the new stamp could hide a change that another program made at the same time. So while records are being appended to
// a segment, the segment's bytes are copied through a buffer, and the kernel does not send them directly from the file.
type fileState struct {
	stamp      stamp
	generation uint64 // identifies this period; no two periods in the store have the same number
	settles    time.Time
	// settled is set when the file is found still unchanged at or after the time in the field settles.
	settled atomic.Bool
}

// stamp returns the size and the change time of a segment's file. It costs one fstat.
func (g *segment) stamp() (stamp, bool) {
	var stat unix.Stat_t
	if !g.volume.isExtra() && statAtOnce(g.file.Fd(), &stat) {
		return stamp{stat.Size, stat.Ctim}, true
	}
	err := unix.Fstat(int(g.file.Fd()), &stat)
	return stamp{stat.Size, stat.Ctim}, err == nil
}

// observe returns the current state of a segment's file, or nil if fstat fails. It creates a new fileState if the file
// has changed.
func (r *verifier) observe(seg *segment) *fileState {
	current, ok := seg.stamp()
	state := seg.state.Load()
	switch {
	case !ok:
		return nil
	case state == nil || state.stamp != current:
		return r.beginState(seg, current, settleTime)
	case !state.settled.Load() && !r.now().Before(state.settles):
		state.settled.Store(true)
	}
	return state
}

// observeAppend creates a new fileState after the store has appended to the file. The file must then stay unchanged
// only for settleAfterAppend, instead of the longer settleTime, so that a new object can soon be sent directly from the
// file.
func (r *verifier) observeAppend(seg *segment) {
	if current, ok := seg.stamp(); ok && current.changed.Nsec != 0 {
		r.beginState(seg, current, settleAfterAppend)
	}
}

func (r *verifier) beginState(seg *segment, current stamp, settle time.Duration) *fileState {
	state := &fileState{stamp: current, generation: r.generations.Add(1), settles: r.now().Add(settle)}
	seg.state.Store(state)
	return state
}

// settledState returns the last observed state of the file, or nil if the file has not yet stayed unchanged for long
// enough (see settleTime). Call settledState before reading the blocks that are to be marked as verified.
func (g *segment) settledState() *fileState {
	if state := g.state.Load(); state != nil && state.settled.Load() {
		return state
	}
	return nil
}
