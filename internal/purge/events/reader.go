package events

import (
	"context"
	"errors"
	"fmt"

	"rookery/internal/lib/wakeup"
)

// maxBatch bounds the events of one Read, and so the memory of a stream whose client is slow.
const maxBatch = 32

// Reader reads the events that a filter selects. It holds a position and no events. One goroutine uses it at a time,
// and must call Close.
//
//	for {
//		select {
//		case <-r.Ready():
//			events, err := r.Read(ctx)
//		case <-keepAlive.C:
//			cursor := r.Cursor()
//		}
//	}
type Reader struct {
	feed    *Feed
	journal *journal
	filter  Filter
	ready   chan struct{} // room for one

	// The feed's mu guards the rest.
	after position // the zero value is before every floor, and so gives a reset
	idle  bool     // no released event after the position matches, so the reader moves on with each release
	err   error
	// needsReset says that the reader is from before its bucket's beginning. Its position then does not count.
	needsReset bool
}

// Open returns a reader of the events after a cursor, or of future events if the cursor is empty. The first event is a
// Reset if the cursor is damaged, too old, of another council, or from before the bucket's beginning (see Show). If
// this node is behind the cursor, the events come when it has caught up.
//
// Open waits until the purges that this node has applied are complete, so that a list after it lacks no change that the
// reader skips. Its errors are those of Read. ctx applies only to the call.
func (f *Feed) Open(ctx context.Context, filter Filter, after Cursor) (*Reader, error) {
	r := &Reader{feed: f, filter: filter, ready: make(chan struct{}, 1)}
	now, err := f.add(r, after)
	if err != nil {
		return nil, err
	}
	for {
		_, released, err := r.state()
		if err != nil {
			return nil, err
		}
		if released >= now {
			wakeup.Send(r.ready)
			return r, nil
		}
		select {
		case <-r.ready:
		case <-ctx.Done():
			r.Close()
			return nil, ctx.Err()
		}
	}
}

// add registers a reader, and returns the index that must be released before it reads.
func (f *Feed) add(r *Reader, after Cursor) (now uint64, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	r.journal = f.journal.Load()
	switch {
	case f.draining:
		return 0, ErrDraining
	case !f.running.Load():
		return 0, ErrOff
	case r.journal == nil || !f.o.State.Leased(f.o.Now()):
		return 0, ErrNoLease
	}
	f.settleBeginnings(r.journal)
	begun := r.journal.beginnings.Load().of(r.filter.Bucket)
	if begun.at == pending { // the lease has just ended
		return 0, ErrNoLease
	}
	now = max(r.journal.extent().through, begun.lastSkipped())
	r.after = later(endOf(now), begun.at)
	if after != "" {
		r.after, _ = r.journal.seal.open(after)
		r.needsReset = r.after.before(begun.at)
	}
	f.readers[r] = struct{}{}
	return now, nil
}

// Ready returns a channel that receives a value when Read has something to do.
func (r *Reader) Ready() <-chan struct{} { return r.ready }

// Read returns the next events in their order, at most 32, and possibly none. It waits only for the disk. An error ends
// the reader: ErrDraining, ErrNoLease, ErrOff, ctx's error, or one of the disk.
func (r *Reader) Read(ctx context.Context) ([]Event, error) {
	after, released, err := r.state()
	if err != nil {
		return nil, err
	}
	records, upTo, err := r.feed.read(ctx, r.journal, after, released)
	if errors.Is(err, errGap) {
		return r.reset(), nil
	}
	if err != nil {
		return nil, err
	}
	var events []Event
	after = later(after, endOf(upTo))
	for i := range records {
		next := &records[i]
		if !r.filter.matches(next) {
			continue
		}
		if next.details.Resets {
			r.feed.counts.resets.Inc()
		}
		if events = append(events, r.filter.event(next, r.journal.seal.cursor(next.at))); len(events) == maxBatch {
			after = next.at
			break
		}
	}
	r.moveTo(after)
	return events, nil
}

// reset skips all released events. The client will list again, so the reset waits until the purges of the missing
// events are complete. The next release wakes the reader.
func (r *Reader) reset() []Event {
	r.feed.mu.Lock()
	defer r.feed.mu.Unlock()
	released, begun := r.feed.released, r.journal.beginnings.Load().of(r.filter.Bucket)
	if released < max(r.journal.extent().floor, begun.lastSkipped()) {
		return nil
	}
	r.feed.counts.resets.Inc()
	r.after, r.idle, r.needsReset = later(endOf(released), begun.at), r.err == nil, false
	id := r.journal.seal.cursor(r.after)
	return []Event{{ID: id, Type: Reset, Bucket: r.filter.Bucket, Time: r.feed.o.Now().UTC()}}
}

// Cursor returns the position after all events that Read has returned. It advances while no event matches, so a
// client that stores it does not fall behind the journal. While a Reset is unread, the cursor gives one too.
func (r *Reader) Cursor() Cursor {
	after, _, _ := r.state()
	return r.journal.seal.cursor(after)
}

// Close ends the reader. It may be called again.
func (r *Reader) Close() {
	r.feed.mu.Lock()
	defer r.feed.mu.Unlock()
	r.end(context.Canceled)
}

// state returns the reader's position, the feed's released index, and the error that has ended the reader.
func (r *Reader) state() (after position, released uint64, err error) {
	r.feed.mu.Lock()
	defer r.feed.mu.Unlock()
	if r.needsReset {
		return position{}, r.feed.released, r.err
	}
	if r.idle {
		r.after = later(r.after, endOf(r.feed.released))
	}
	return r.after, r.feed.released, r.err
}

func (r *Reader) moveTo(after position) {
	r.feed.mu.Lock()
	defer r.feed.mu.Unlock()
	r.after = after
	if r.idle = r.err == nil && !r.needsReset && !after.before(endOf(r.feed.released)); !r.idle {
		wakeup.Send(r.ready)
	}
}

// end removes the reader from its feed. The caller holds the feed's mu.
func (r *Reader) end(err error) {
	if r.err == nil {
		r.err, r.idle = err, false
		delete(r.feed.readers, r)
		wakeup.Send(r.ready)
	}
}

// wants reports whether the filter selects one of the records.
func (r *Reader) wants(records []record) bool {
	for i := range records {
		if r.filter.matches(&records[i]) {
			return true
		}
	}
	return false
}

// read returns all events after a position and up to the index upTo, which is at most released.
func (f *Feed) read(
	ctx context.Context, j *journal, after position, released uint64,
) (records []record, upTo uint64, err error) {
	block, tail, err := j.locate(after)
	if err != nil || block == 0 {
		return recordsUpTo(tail, released), released, err
	}
	records, err = f.loadBlock(ctx, j, block)
	if errors.Is(err, errDamaged) { // or deleted meanwhile
		j.lose(block)
		return nil, 0, errGap
	}
	if err != nil {
		return nil, 0, fmt.Errorf("read the journal of events: %w", err)
	}
	return recordsUpTo(recordsAfter(records, after), released), min(block, released), nil
}

func (f *Feed) loadBlock(ctx context.Context, j *journal, last uint64) ([]record, error) {
	select {
	case f.loading <- struct{}{}:
		defer func() { <-f.loading }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	disk, err := f.o.Disk(ctx)
	if err != nil {
		return nil, err
	}
	b, err := disk.Get(j.key(recordsKeys, last))
	if err != nil {
		return nil, err
	}
	return decodeRecords(b, last)
}
