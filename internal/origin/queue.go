package origin

import (
	"context"
	"slices"
	"time"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
)

// This file has the queue of a limit.

const (
	// maxWait is how long a request may wait for a slot.
	maxWait = 10 * time.Second
	// maxLongWait is how long a list or a copy may wait for a slot if the limit can grow. It is longer than maxWait,
	// because the lists and copies that hold the slots may run for this long.
	maxLongWait = 10 * time.Minute
	// recheckEvery is how often a waiting request looks for a slot. Slots can become available even if no request ends,
	// for example when a rest of the window is over.
	recheckEvery = time.Second
)

// waiter is a request in the queue.
type waiter struct {
	kind    object.RequestKind
	granted chan struct{} // closed when the request has been given a slot
	slot    slot
}

// enter waits for a slot, and returns an error if it gets none.
func (l *limit) enter(ctx context.Context, a object.Attempt) (slot, error) {
	if l == nil {
		return slot{}, nil
	}
	s, w, err := l.join(a.Priority.Kind())
	if w == nil {
		return s, err
	}
	_, span := trace.Begin(ctx, trace.Slot, "wait for a place")
	defer span.End(nil)
	a.Queued(true)
	defer a.Queued(false)
	if s, err = l.await(ctx, w, a.Priority); err == nil {
		l.count.waited.Inc()
	}
	return s, err
}

// join returns a slot if one is free. Otherwise it puts the request in the queue and returns the queue entry, or
// returns an error if the request may not wait.
func (l *limit) join(kind object.RequestKind) (slot, *waiter, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	// Slots can become available merely because time has passed. Admit the waiting requests first, so that the new
	// request cannot take a slot that a waiting request could use.
	l.admit()
	switch r := rulesOf(kind); {
	case l.fits(kind):
		return l.take(kind), nil, nil
	case r.onlySpare:
		return slot{}, nil, noSpare()
	case len(l.waiting) >= l.maxWaiting && !r.isNeverRefused:
		return slot{}, nil, l.reject()
	}
	w, at := &waiter{kind: kind, granted: make(chan struct{})}, len(l.waiting)
	for at > 0 && l.waiting[at-1].kind < kind {
		at--
	}
	l.waiting = slices.Insert(l.waiting, at, w)
	l.reclaimFor(w)
	return slot{}, w, nil
}

// await waits until a queued request gets a slot. If the request's kind, which is its priority, changes meanwhile,
// await queues the request again under the new kind.
func (l *limit) await(ctx context.Context, w *waiter, priority *object.Priority) (s slot, err error) {
	began, tick := time.Now(), time.NewTicker(recheckEvery)
	defer tick.Stop()
	for w != nil {
		kind, changed := priority.Watch()
		if kind != w.kind {
			l.giveUp(w)
			s, w, err = l.join(kind)
			continue
		}
		select {
		case <-w.granted:
			return w.slot, nil
		case <-changed:
		case <-ctx.Done():
			l.giveUp(w)
			return slot{}, ctx.Err()
		case <-tick.C:
			if l.recheck(w) && time.Since(began) >= l.patience && !rulesOf(kind).isNeverRefused {
				l.giveUp(w)
				return slot{}, l.reject()
			}
		}
	}
	return s, err
}

// recheck looks for a slot for the queued request w, and reports whether w still has to wait.
func (l *limit) recheck(w *waiter) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.admit(); w.slot.limit != nil {
		return false
	}
	l.reclaimFor(w)
	return true
}

// giveUp removes a request from the queue. If the request has just been given a slot, giveUp releases that slot for the
// next request.
func (l *limit) giveUp(w *waiter) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.Index(l.waiting, w); i >= 0 {
		l.waiting = slices.Delete(l.waiting, i, i+1)
	} else {
		l.release(w.slot)
	}
}

// admit gives free slots to waiting requests. The caller holds mu.
func (l *limit) admit() {
	for i := 0; i < len(l.waiting) && l.used < l.slots(); {
		w := l.waiting[i]
		if l.fits(w.kind) {
			w.slot = l.take(w.kind)
			close(w.granted)
			l.waiting = slices.Delete(l.waiting, i, i+1)
			continue
		}
		// The free slots are reserved for other kinds, or the window is full.
		for i < len(l.waiting) && l.waiting[i].kind == w.kind {
			i++
		}
	}
}

func (l *limit) reject() error {
	l.count.rejected.Inc()
	return refuse(object.ErrNoSlot, "SlowDown", "Too many requests to the origin.", time.Second)
}

// noSpare returns the error for a prefetch that cannot have a slot. A prefetch may use only a slot that no other
// request needs.
func noSpare() error {
	return refuse(object.ErrNoSpare, "SlowDown", "Too many requests to the origin.", time.Second)
}
