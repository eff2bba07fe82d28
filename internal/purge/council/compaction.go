package council

import (
	"errors"

	"github.com/hashicorp/raft"
)

// cutLongLog compacts the log whenever the log has grown by SnapshotBytes. raft's own compaction is triggered only by
// the number of entries, so purges that name thousands of keys each could fill a small disk before raft compacts the
// log.
func (s *replica) cutLongLog() {
	usual := s.raft.ReloadableConfig()
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-s.logs.long:
		}
		grown := s.logs.growth()
		brief := usual
		brief.TrailingLogs = max(1, s.logs.tail(s.o.SnapshotBytes/4, usual.TrailingLogs))
		err := s.raft.ReloadConfig(brief)
		if err == nil {
			err = s.raft.Snapshot().Error()
			err = errors.Join(err, s.raft.ReloadConfig(usual))
		}
		switch {
		case err == nil:
			s.logs.shortened(grown)
		case !errors.Is(err, raft.ErrNothingNewToSnapshot): // that error only means that raft has applied nothing yet
			s.o.Log.Warn("cannot compact the council's log", "bytes", grown, "error", err)
		}
		// If compaction failed, the next entry triggers another attempt.
	}
}

// growth returns how many bytes were written since the last compaction.
func (l *logs) growth() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.grown
}

// shortened is called after a successful compaction, with the value that growth returned before the compaction. It
// subtracts that value from l.grown, so that only newer bytes count towards the next compaction.
func (l *logs) shortened(by int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.grown -= by
}

// tail returns how many of the newest log entries fit into the given number of bytes. The argument most caps the
// result.
func (l *logs) tail(bytes int64, most uint64) (entries uint64) {
	l.mu.Lock()
	first, last := l.first, l.last
	l.mu.Unlock()
	for ; entries < most && last-entries >= max(first, 1); entries++ {
		value, err := l.disk.Get(logKey(last - entries))
		if bytes -= int64(len(value)); err != nil || bytes < 0 {
			break
		}
	}
	return entries
}
