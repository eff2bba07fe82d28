package writes

import (
	"context"
	"slices"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/purge"
	"rookery/internal/purge/council"
)

// entry is a write that is recorded on the disk. One goroutine uses it at a time.
type entry struct {
	id      string
	orders  []purge.Order
	due     time.Time // of the next attempt; zero: at once
	claimed []string  // the buckets that need a claim for it
	// repeats are the times of the purges that must follow the current one.
	repeats []time.Time
	// removePending is set while this node revalidates the objects for every read.
	removePending func()
	// isUnchanged reports whether S3 still has the version from before the write; nil if that is unknown.
	isUnchanged func(context.Context) bool
}

// needsPurge reports whether S3 may have changed the objects.
func (e *entry) needsPurge(ctx context.Context) bool {
	if len(e.orders) == 0 || e.isUnchanged != nil && e.isUnchanged(ctx) {
		return false
	}
	e.isUnchanged = nil
	return true
}

// repeatFrom plans the purges of a write that S3 may still be doing.
func (e *entry) repeatFrom(lost time.Time) {
	for _, after := range council.LateWrites {
		e.repeats = append(e.repeats, lost.Add(after))
	}
}

// renewIDs makes the orders new purges. The id of an order that was committed has no effect.
func (e *entry) renewIDs() {
	var renewed []purge.Order
	for _, o := range e.orders {
		for i, s := range o.Scopes {
			if s.Check() == nil { // it may come from the disk
				renewed = appendScope(renewed, s, o.DetailsOf(i))
			}
		}
	}
	e.orders = renewed
}

// schedule plans what follows a purge of an entry.
func (w *Writer) schedule(e *entry, isComplete bool) {
	if isComplete {
		w.advance(e)
	} else {
		w.retry(e)
	}
}

// retry keeps an entry whose purge is not complete. The orders keep their ids, so that the council
// stores them once however long it has no quorum.
func (w *Writer) retry(e *entry) {
	if e.removePending == nil {
		e.removePending = w.o.State.AddPending(e.orders)
		w.pendingNames.Add(countNames(e.orders))
	}
	w.postpone(e)
}

// advance plans the next purge of an entry whose purge is complete, or finishes the entry.
func (w *Writer) advance(e *entry) {
	if e.removePending != nil {
		e.removePending()
		e.removePending = nil
		w.pendingNames.Add(-countNames(e.orders))
	}
	if len(e.repeats) == 0 {
		w.finish(e)
		return
	}
	e.due, e.repeats = e.repeats[0], e.repeats[1:]
	e.renewIDs()
	w.postpone(e)
}

// retain keeps the claims on the buckets of an entry until finish.
func (w *Writer) retain(e *entry) {
	e.claimed = w.bucketsToClaim(e.orders)
	w.claims.retain(e.claimed)
}

// finish ends an entry that needs no further purge.
func (w *Writer) finish(e *entry) {
	w.journal.finish(e.id)
	w.claims.release(e.claimed)
}

func (w *Writer) postpone(e *entry) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.later = append(w.later, e)
}

// run purges postponed entries, after those of the former process. It calls recovered when it has
// read these.
func (w *Writer) run(ctx context.Context, recovered func()) {
	ticker := time.NewTicker(retryEvery)
	defer ticker.Stop()
	for {
		if recovered != nil && w.recover(ctx) {
			recovered()
			recovered = nil
			w.done.Go(func() { w.tendClaims(ctx) })
		}
		w.purgeDue(ctx)
		w.journal.flush(ctx)
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// tendClaims renews and drops claims, and settles their merged marks, until ctx ends. Then it drops all claims that
// have no unfinished entry, so that an orderly stop costs no request to S3. The journal must have been read.
func (w *Writer) tendClaims(ctx context.Context) {
	for pause.For(ctx, retryEvery) == nil {
		_ = w.claims.tend(ctx, claimLingers) // the next round repeats it
		if w.pendingNames.Load() == 0 {
			_ = w.o.Register.Settle(ctx) // the next round repeats it
		}
	}
	if err := w.claims.tend(context.WithoutCancel(ctx), 0); err != nil {
		w.o.Log.Info("dropping the claims failed: S3 will confirm the written buckets once", "err", err)
	}
}

// recover postpones the entries of the former process. It returns false if the disk cannot be read yet.
func (w *Writer) recover(ctx context.Context) bool {
	left, err := w.journal.recover(ctx)
	if err != nil {
		if ctx.Err() == nil {
			w.o.Log.Warn("reading the recorded writes failed; it will be repeated", "error", err)
		}
		return false
	}
	if len(left) > 0 {
		w.o.Log.Info("purging objects that were being written when the node ended", "writes", len(left))
	}
	for _, e := range left {
		w.retain(e)
		e.repeatFrom(w.o.Now())
		e.renewIDs()
		w.retry(e)
	}
	return true
}

// purgeDue purges all entries that are due together, so that they share one wait.
func (w *Writer) purgeDue(ctx context.Context) {
	var due []*entry
	var orders []purge.Order
	for _, e := range w.takeDue() {
		if e.needsPurge(ctx) {
			due, orders = append(due, e), append(orders, e.orders...)
		} else {
			w.advance(e)
		}
	}
	if len(due) == 0 {
		return
	}
	number, complete := w.purge(ctx, orders)
	// A purge can be complete without this node. A read that has just found its lease valid then
	// depends on the objects being pending.
	done := complete && w.o.State.PurgeIndex().Applied >= number
	for _, e := range due {
		w.schedule(e, done)
	}
}

// takeDue removes the entries that are due from the postponed ones.
func (w *Writer) takeDue() (due []*entry) {
	now := w.o.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.later = slices.DeleteFunc(w.later, func(e *entry) bool {
		if e.due.After(now) {
			return false
		}
		due = append(due, e)
		return true
	})
	return due
}
