package node

import (
	"errors"
	"fmt"
	"time"

	"rookery/internal/lib/stack"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/flight"
	"rookery/node/internal/timing"
	"rookery/store"
)

// resolver executes info fetches. It takes the info from the store, a former owner, the external cache (the Tier) or
// S3, stores the info, and hands the body of a GET to package flight. It has no state of its own: each call works on
// one infoFetch. "The fetch's goroutine" is the goroutine that executes it, which may be its first reader's (see
// share.go). Safe for concurrent use.
type resolver struct {
	base
	replaced *replacements
	fetches  *infoFetches
}

// errNoOffer means that another node offered an info, but did not send it when this node asked for it. The info fetch
// that was started for the offer fails with this error.
var errNoOffer = fmt.Errorf("%w by the node that offered it", object.ErrNotHeld)

// resolve executes an info fetch. If the rest of the work may have to wait for a body, a reader's goroutine leaves it
// to a new one, so that the reader can begin its response.
func (r *resolver) resolve(f *infoFetch, key object.Key, isOnReader bool) {
	r.findAnswer(f, key)
	hasBody := f.readsInline && f.chunks.Gather()
	mayWait := f.chunks != nil && (!hasBody || f.isUnstored)
	if isOnReader && mayWait {
		go func() { stack.Grow(); r.finish(f, key, hasBody) }()
		return
	}
	r.finish(f, key, hasBody)
}

// finish wakes the readers of an info fetch that has its answer. As soon as that answer can be found in the store, it
// stops new readers from joining the fetch. hasBody is true if all bytes of a small object have arrived.
func (r *resolver) finish(f *infoFetch, key object.Key, hasBody bool) {
	defer r.Tasks.End()
	defer r.flights.RemoveInfoFetch(key, f)
	isForeign := r.isInForeignExtent(f, key)
	if isForeign {
		from, to := f.chunks.Covered()
		// The GET's bytes will be handed to the node that owns their extent. Make other readers wait for this hand-over
		// only if the range is short. A longer range is fetched only as fast as its own reader reads it, so the wait
		// could be long.
		f.setHandOver(to-from <= flight.PartBytes+object.BlockBytes)
		defer f.setHandOver(false)
		f.chunks.RunAhead() // a pause would end the wait for the hand-over
	}
	if !f.isUnstored {
		f.retire()
	}
	r.publish(f, hasBody)
	f.span.End(f.err)
	if f.inBackground && f.chunks != nil && f.info.Size <= object.ChunkBytes {
		f.chunks.Wait()
	}
	f.release()
	if isForeign && f.chunks.AwaitIdle() {
		f.setHandOver(false)
	}
	if f.isUnstored {
		f.chunks.Wait()
		f.retire()
	}
	if isForeign {
		r.offerToExtentOwner(f, key)
	}
}

// findAnswer resolves an info fetch from the first source that has an answer. S3 is the last source that it tries.
func (r *resolver) findAnswer(f *infoFetch, key object.Key) {
	var a answer
	switch {
	case f.prev != nil && r.awaitPrevious(f, key):
		a = r.confirmPrevious(f, key)
	case r.withoutS3(f, key):
		return
	case f.offeredBy != "":
		f.resolve(answer{err: errNoOffer})
		return
	case r.askTier(f, key):
		return
	}
	if a.isEmpty() {
		a = r.requestS3(f, key)
	}
	f.resolve(a)
	r.recordAnswer(f, key)
}

// publish wakes the readers of an info fetch. For a small object it first reads the body, and wakes the readers when
// the body has arrived, or after timing.SmallBodyWait.
func (r *resolver) publish(f *infoFetch, hasBody bool) {
	if f.readsInline && !hasBody {
		defer time.AfterFunc(timing.SmallBodyWait, f.publish).Stop()
	}
	if f.readsInline {
		f.chunks.Fetch()
	}
	f.publish()
}

// withoutS3 tries to resolve an info fetch from the previous fetch, from the store, or from a former owner. If none of
// them has an answer, it moves the fetch to the state asking and returns false.
func (r *resolver) withoutS3(f *infoFetch, key object.Key) bool {
	need, isGet := f.needs()
	var a answer
	if f.prev != nil {
		a.err = r.previousError(f, key)
	}
	if a.isEmpty() && need.offeredBy == "" && !need.afterArrival {
		a.info = r.storedSince(key, &need, isGet)
	}
	if a.isEmpty() && need.acceptsFormer() {
		a = answer{info: r.askFormerOwner(f, key, need.complete), from: fromFormer}
	}
	return f.resolveEarly(a, isGet)
}

// previousError returns an error that f can reuse from the key's previous info fetch: a 404 or 403 that is still
// cached, or a temporary error. It returns nil if there is no such error.
func (r *resolver) previousError(f *infoFetch, key object.Key) error {
	cached, purgeIndex := r.entries.Negative.Get(key)
	if cached != nil && r.validity.CheckKey(key, purgeIndex) == purge.Alive {
		return cached
	}
	if err := f.prev.err; err != nil && flight.IsTemporary(err) && !errors.Is(err, object.ErrAbandoned) {
		return err
	}
	return nil
}

// storedSince returns an info that was stored after the info fetch's first reader checked the store, or nil. The info
// must be fresh, newer than need.seen, and complete if need.complete is set.
func (r *resolver) storedSince(key object.Key, need *infoNeed, needsBytes bool) *object.Info {
	stored, ok := r.entries.CurrentInfo(key, need.absentAt)
	isIncomplete := need.complete && stored.Partial
	if !ok || !stored.Validated.After(need.seen) || isIncomplete {
		return nil
	}
	info := stored // copied here, so that the heap allocation happens only if an info was found
	if !r.validity.IsFresh(key, &info) || !r.entries.IsUsable(key, &info, needsBytes) ||
		r.validity.CheckPurges(key, &info) != purge.Alive {
		return nil
	}
	return &info
}

// askFormerOwner gets the key's info from a node that used to own the key, stores the info and returns it. It does so
// in two cases: this node has no info, or another node offers a newer info than the stored one. Otherwise it returns
// nil.
func (r *resolver) askFormerOwner(f *infoFetch, key object.Key, complete bool) *object.Info {
	need, _ := f.needs()
	stored, ok := r.entries.CurrentInfo(key, f.absentAt)
	if ok && need.offeredBy == "" {
		return nil
	}
	f.markSent(askingFormer)
	asked := r.Now()
	info := r.remote.FormerInfo(f.ctx, key, need.offeredBy, complete)
	if info == nil {
		return nil
	}
	r.replaced.await(r.Tasks.Context, key.Hash())
	if !r.validity.Lifetime(key, info).Keep || !info.Validated.After(stored.Validated) ||
		r.entries.Listed.MayContradict(key, info, asked) {
		return nil
	}
	if r.fetches.mayStore(f, key) {
		r.putInfo(f, key, info)
	}
	return info
}

// isInForeignExtent reports whether the GET of an info fetch brings bytes of an extent that another node owns.
func (r *resolver) isInForeignExtent(f *infoFetch, key object.Key) bool {
	if f.chunks == nil || r.remote.IsAlone() {
		return false
	}
	from, _ := f.chunks.Covered()
	return object.ExtentOf(from) != 0 && !r.Rings.Owns(key, object.ExtentOf(from), f.info.Size)
}

// offerToExtentOwner offers the bytes that the info fetch's GET of a range has stored here to the node that owns their
// extent, so that this owner can copy them. Otherwise the owner would fetch the same bytes from S3 again for a reader
// that begins at an earlier offset.
func (r *resolver) offerToExtentOwner(f *infoFetch, key object.Key) {
	f.chunks.Wait()
	for from, to := f.chunks.Covered(); from < to; from = object.ChunkEnd(from, to) {
		record := store.Record{
			Key: key, Version: f.info.Version, Size: f.info.Size, PurgeIndex: f.info.PurgeIndex, Read: true,
			Chunk: object.ChunkOf(from), From: from, To: object.ChunkEnd(from, to),
		}
		if err := r.remote.Offer(r.Tasks.Context, &record); err != nil {
			r.Log.Debug("cannot give bytes to the owner of their extent", "key", key.String(), "err", err)
			return
		}
	}
}
