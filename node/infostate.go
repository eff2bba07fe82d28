package node

import (
	"time"

	"rookery/internal/lib/machine"
	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/tiers"
)

// This file defines the states of an info fetch and all transitions. Each method takes infoFetches.mu.

// infoState is the progress of an info fetch. fetchEntry lists the ways in which a reader can enter a fetch.
type infoState uint8

const (
	// waiting: no request is sent yet, for example because the previous fetch has not finished. Every reader can join,
	// and the request is adjusted to meet that reader's needs too.
	waiting infoState = iota
	// askingFormer: the fetch is asking the nodes that used to own the key. In this state and in all later states, a
	// reader that needs a request that is sent after its own arrival does not join. That reader starts the next fetch,
	// which waits for this fetch.
	askingFormer
	// asking: the fetch is asking the external cache (the Tier) or S3, and retries failed requests.
	asking
	// adopting: S3 has answered a GET. The fetch stores the response's info, and then the response's body becomes a
	// chunk fetch. Readers that find the stored info wait for the chunk fetch.
	adopting
	// resolved: the answer is set, but the readers have not been woken yet. If the object is small, the fetch reads its
	// body in this state.
	resolved
	// published: the channel done is closed, and the readers may use the answer. New readers can still join, but only
	// while the info is not stored and the chunk fetch is running.
	published
	// released: the reference count has reached zero, and the info fetch is no longer a reader of its chunk fetch.
	released
)

var infoStates = machine.Diagram[infoState]{Name: "info fetch", States: []machine.State[infoState]{
	waiting:      {Name: "waiting", Next: []infoState{askingFormer, asking, resolved}},
	askingFormer: {Name: "asking a former owner", Next: []infoState{asking, resolved}},
	asking:       {Name: "asking", Next: []infoState{adopting, resolved}},
	adopting:     {Name: "adopting", Next: []infoState{resolved}},
	resolved:     {Name: "resolved", Next: []infoState{published}},
	published:    {Name: "published", Next: []infoState{released}},
	released:     {Name: "released"},
}}

// enter changes the state. The caller holds infoFetches.mu.
func (f *infoFetch) enter(next infoState) { infoStates.Move(&f.state, next, f.table.transitions) }

// isPublished reports whether readers may use the answer. The caller holds infoFetches.mu.
func (f *infoFetch) isPublished() bool { return f.state >= published }

// markSent records that the fetch is about to send a request, and must be called before each request. next is the state
// to enter, askingFormer or asking. markSent returns this node's position in the purge log (the purge index), which the
// caller stores with the response.
func (f *infoFetch) markSent(next infoState) object.PurgeIndex {
	t := f.table
	t.mu.Lock()
	defer t.mu.Unlock()
	f.enter(next)
	f.sent, f.purgeIndex, f.listed = t.requests.tick(), t.validity.PurgeIndex(), nil
	return f.purgeIndex
}

// resolveEarly tries to resolve the fetch with the answer a, which was found without S3. If a is not empty and suits
// all readers, resolveEarly sets it and returns true. Otherwise the fetch enters the state asking, and resolveEarly
// returns false. wasGet is the value that f.isGet had before the answer was looked up.
func (f *infoFetch) resolveEarly(a answer, wasGet bool) bool {
	t := f.table
	t.mu.Lock()
	defer t.mu.Unlock()
	f.prev = nil
	if f.accepts(&a, wasGet) {
		f.enter(resolved)
		f.answer, f.sent = a, 1
		return true
	}
	f.enter(asking)
	f.sent, f.purgeIndex = t.requests.tick(), t.validity.PurgeIndex()
	return false
}

// markOverlapping is markSent for a HEAD beside the previous fetch.
func (f *infoFetch) markOverlapping() object.PurgeIndex {
	f.table.mu.Lock()
	f.overlapped = time.Now()
	f.table.mu.Unlock()
	return f.markSent(asking)
}

// overlapTime returns when the fetch sent a HEAD beside the previous one, or the zero time.
func (f *infoFetch) overlapTime() time.Time {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	return f.overlapped
}

// overtake lets f have its answer before the previous fetch, and reports false if there is no need to. f then stores
// nothing, and later fetches queue behind the previous one.
func (f *infoFetch) overtake() bool {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	for f.prev.hasOvertaken {
		f.prev = f.prev.prev
	}
	if f.hasOvertaken = f.prev.state < resolved; f.hasOvertaken && f.isLatest {
		f.isLatest, f.prev.isLatest = false, true
	}
	return f.hasOvertaken
}

// skipOvertaking takes the previous fetch out of the queue if it has overtaken another one, and reports whether it has.
func (f *infoFetch) skipOvertaking() bool {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	skips := f.prev.hasOvertaken
	if skips {
		f.prev = f.prev.prev
	}
	return skips
}

// leaveQueue records that the previous fetch has its answer.
func (f *infoFetch) leaveQueue() {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	f.prev = nil
}

// accepts reports whether an answer that was found without S3 suits all readers. Other readers may have joined
// meanwhile, with other needs. The caller holds infoFetches.mu.
func (f *infoFetch) accepts(a *answer, wasGet bool) bool {
	switch {
	case a.isEmpty():
		return false
	case a.from == fromFormer:
		return f.takesFormer || !f.afterArrival
	case f.afterArrival:
		return false
	case a.err != nil:
		return true
	}
	return wasGet == f.isGet && a.info.Validated.After(f.seen)
}

// adopt enters the state adopting. If the body of a GET will become a chunk fetch, adopt must be called before the
// GET's info is stored.
func (f *infoFetch) adopt() {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	f.enter(adopting)
}

// resolve sets the answer of a fetch in the state asking or adopting.
func (f *infoFetch) resolve(a answer) {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	f.enter(resolved)
	f.answer = a
}

// publish wakes the readers. It may be called more than once.
func (f *infoFetch) publish() {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	if f.state == resolved {
		f.enter(published)
		close(f.done)
	}
}

// retire stops new readers from joining the fetch, so that the next reader starts a new info fetch.
func (f *infoFetch) retire() {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	f.isLatest = false
}

// setHandOver starts or ends the period in which this node hands the GET's bytes to the owner of their extent. While
// isAwaited is true, readers that begin before these bytes wait for the hand-over (see Hides).
func (f *infoFetch) setHandOver(isAwaited bool) {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	if isAwaited {
		f.handOver = make(chan struct{})
	} else if f.handOver != nil {
		close(f.handOver)
		f.handOver = nil
	}
}

// retain adds a reference. The caller must already hold a reference, and must release both.
func (f *infoFetch) retain() {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	f.refs++
}

// release drops one reference. When the last reference is dropped, the info fetch stops being a reader of its chunk
// fetch, and closes an uncacheable body that no reader took. Later readers join the chunk fetch directly.
func (f *infoFetch) release() {
	var bypass *flight.Get
	f.table.mu.Lock()
	f.refs--
	isLast := f.refs == 0 && f.state != released
	if isLast {
		f.enter(released)
		bypass, f.bypass = f.bypass, nil
	}
	f.table.mu.Unlock()
	if !isLast {
		return
	}
	f.table.tiers.Release(f.record)
	if f.chunks != nil {
		f.chunks.Leave()
	}
	if bypass != nil {
		bypass.Close()
	}
}

// leaveEarly is release for a reader that has not waited for the answer. That may end the fetch's request, and the
// request that the fetch is queued behind.
func (f *infoFetch) leaveEarly() {
	f.table.mu.Lock()
	prev := f.prev
	f.table.mu.Unlock()
	f.release()
	f.watch.Wait.CheckClients()
	if prev != nil {
		prev.watch.Wait.CheckClients()
	}
}

// takeBypass hands the GET of an uncacheable object to the first caller for which the callback fits returns true. It
// returns nil to all other callers. f may be nil, and the result is then nil too.
func (f *infoFetch) takeBypass(fits func(*flight.Get) bool) *flight.Get {
	if f == nil { // there was no fetch: the info was stored, but a new configuration makes the object uncacheable
		return nil
	}
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	body := f.bypass
	if body == nil || !fits(body) {
		return nil
	}
	f.bypass = nil
	return body
}

// needs returns the combined needs of the readers so far, and whether they require a GET of the whole object.
func (f *infoFetch) needs() (need infoNeed, isGet bool) {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	return f.infoNeed, f.isGet
}

// renewPurgeIndex sets the fetch's purge index to this node's current position in the purge log, and returns that
// index. A purge that has covered the key since the fetch began then no longer keeps readers from joining the fetch.
func (f *infoFetch) renewPurgeIndex() object.PurgeIndex {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	f.purgeIndex = f.table.validity.PurgeIndex()
	return f.purgeIndex
}

// setRange changes the range that further attempts request. The zero Range makes them send a HEAD.
func (f *infoFetch) setRange(part object.Range) {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	f.part = part
}

// fallBack makes further attempts send the GET that the field fallback describes.
func (f *infoFetch) fallBack() {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	if f.fallback.Kind == object.Whole || f.complete {
		f.isGet = true
	} else {
		f.part = *f.fallback
	}
	f.fallback, f.hasFallenBack = nil, true
}

// hold attaches r, the object's record from the external cache, to the fetch. r may be nil. The fetch releases the
// record later. Only the fetch's goroutine calls hold, and only before the fetch has its answer.
func (f *infoFetch) hold(r *tiers.Record) { f.record = r }
