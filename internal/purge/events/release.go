package events

import (
	"context"
	"time"

	"rookery/internal/lib/wakeup"
	"rookery/internal/object"
)

const (
	retryEvery      = 50 * time.Millisecond // while the council has no leader
	checkLeaseEvery = 500 * time.Millisecond
	// maxMatched bounds the events that one release compares with every filter. With more, all readers are woken and
	// compare for themselves, without the feed's lock.
	maxMatched = 256
)

// watch releases events when their purges are complete, until ctx ends. It waits only for the newest event, because a
// node that has applied an entry has applied all earlier ones.
func (f *Feed) watch(ctx context.Context) {
	var retry <-chan time.Time
	for {
		select {
		case <-f.advanced:
		case <-retry:
		case <-ctx.Done():
			return
		}
		retry = nil
		if err := f.releaseNewest(ctx); err != nil {
			f.o.Log.Debug("cannot learn whether purges are complete", "err", err)
			retry = time.After(retryEvery)
		}
	}
}

// releaseNewest releases all that the journal has. Entries without events need no request to the council.
func (f *Feed) releaseNewest(ctx context.Context) error {
	f.mu.Lock()
	j, released := f.journal.Load(), f.released
	f.mu.Unlock()
	if j == nil {
		return nil
	}
	e := j.extent()
	if e.newest > released {
		began := f.o.Now()
		if err := f.o.Complete(ctx, object.PurgeIndex{Council: j.council, Applied: e.newest}); err != nil {
			return err
		}
		f.counts.waits.Update(f.o.Now().Sub(began).Seconds())
	}
	f.release(j, e.through)
	return nil
}

// release makes the events up to an index readable, and wakes the readers whose filters match one of them.
func (f *Feed) release(j *journal, upTo uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if j != f.journal.Load() || upTo <= f.released {
		return
	}
	from := endOf(f.released)
	f.released = upTo
	block, records, err := j.locate(from)
	records = recordsUpTo(records, upTo)
	all := err != nil || block != 0 || len(records) > maxMatched
	for r := range f.readers {
		if r.idle && (all || r.wants(records)) {
			r.idle, r.after = false, later(r.after, from)
		}
		if !r.idle {
			wakeup.Send(r.ready)
		}
	}
}

// checkLease ends the readers if the node has lost its lease.
func (f *Feed) checkLease() {
	if f.o.State.Leased(f.o.Now()) {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.endReaders(ErrNoLease)
}
