package writes

import (
	"sync/atomic"
	"time"

	"rookery/internal/object"
)

const (
	// longestSync is how long a write waits for the journal. A proxy, which the node may not recognise, can keep its
	// connection open after the client has left and has written newer data through another node.
	longestSync = 2 * time.Second
	// healthySync is the time in which a sync ends the refusals. A write may have to wait for two.
	healthySync = longestSync / 2
	// repeatedStalls is the number of refusals from which the node counts as refusing writes.
	repeatedStalls = 2
)

// stalls counts the writes that were refused because of a slow disk. Safe for concurrent use.
type stalls struct {
	refusals atomic.Int64 // since the last healthy sync
	overdue  atomic.Int64 // running syncs whose writes were refused
}

// addInTime adds an entry to the journal, and gives up after longestSync. While an earlier sync is overdue it gives up
// at once, so that syncs do not pile up.
func (w *Writer) addInTime(e *entry) error {
	stalls := &w.journal.stalls
	if stalls.overdue.Load() > 0 {
		stalls.refusals.Add(1)
		return object.ErrDiskStalled
	}
	added, abandoned := make(chan error), make(chan struct{})
	isRunning := w.spawn(func() {
		err := w.journal.add(w.closing, e)
		select {
		case added <- err:
		case <-abandoned:
			w.journal.finish(e.id)
			stalls.overdue.Add(-1)
		}
	})
	if !isRunning {
		return w.closing.Err()
	}
	limit := time.NewTimer(longestSync)
	defer limit.Stop()
	select {
	case err := <-added:
		return err
	case <-limit.C:
		stalls.refusals.Add(1)
		stalls.overdue.Add(1)
		close(abandoned)
		return object.ErrDiskStalled
	}
}

// spawn runs do in a goroutine that Close waits for. It returns false if Close has been called.
func (w *Writer) spawn(do func()) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closing.Err() != nil {
		return false
	}
	w.done.Go(do)
	return true
}

// HasSlowDisk reports whether the node has repeatedly refused writes because of its disk, and has not synced the
// journal in time since.
func (w *Writer) HasSlowDisk() bool { return w.journal.stalls.refusals.Load() >= repeatedStalls }
