package node

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/purge"
	"rookery/node/internal/buckets"
	"rookery/node/internal/validity"
)

// This file decides which info fetch a reader joins or starts, and whether it can use the answer.

// requestKind is the kind of request to S3 that a reader needs.
type requestKind uint8

const (
	// headRequest: the reader needs only the info.
	headRequest requestKind = iota
	// getRequest: the reader needs the whole object. If a HEAD is in progress, it joins that, and
	// fetches the bytes afterwards.
	getRequest
	// getOnly: the reader needs a GET, even if a HEAD is in progress. The answer to a HEAD does
	// not identify the bytes of a version without a strong ETag.
	getOnly
)

// infoNeed is what a reader needs from an info fetch.
type infoNeed struct {
	bucket  *buckets.Bucket // an info fetch uses the bucket of its first reader
	request requestKind
	motive  object.Motive // that of the first reader is counted
	// part is the range that a GET may fetch instead of the HEAD; zero for none. See coldRange.
	part object.Range
	// isExact: part is the reader's own range, because the object will probably not be stored.
	isExact bool
	// complete: the reader does not accept a partial info.
	complete bool
	arrived  uint64 // requestClock when the reader arrived
	// seen is when S3 confirmed the stored info that the reader could not use; zero if none was
	// stored.
	seen time.Time
	// absentAt is the key's change count from just before the reader found no info in the store. It is 0 if
	// the reader found one or did not look.
	absentAt uint64
	// offeredBy is a leaving node that offers its info. There is no reader then, and S3 is not
	// asked.
	offeredBy string
	// afterArrival: the reader needs an answer that S3 gives after the reader arrived. This node
	// may have missed a purge, or the client demands it.
	afterArrival bool
	// takesRecord: the reader has no info, and checks that of a record in the tier itself (see useRecord).
	takesRecord bool
}

// isNewer reports whether the reader can only use a request that is sent after it arrived.
func (need *infoNeed) isNewer() bool { return need.afterArrival || !need.seen.IsZero() }

// requestClock is a logical clock that counts requests to S3. It tells whether a reader arrived
// before a request was sent, which a real clock cannot tell exactly. It begins with 1.
type requestClock struct{ sent atomic.Uint64 }

func (c *requestClock) now() uint64  { return c.sent.Load() + 1 }
func (c *requestClock) tick() uint64 { return c.sent.Add(1) + 1 }

// fetch returns an info fetch that S3, or a former owner, has answered. It joins the one in progress if
// possible. The reader releases it when it no longer needs its chunk fetch.
func (t *infoFetches) fetch(ctx context.Context, key object.Key, need infoNeed) (share, error) {
	if err := t.Gate.Enter(); err != nil {
		return share{}, err
	}
	defer t.Gate.Leave()
	need.bucket = t.validity.BucketOfRead(ctx, key)
	arrival := t.validity.PurgeIndex()
	for {
		f, err := t.enter(ctx, key, need)
		if err != nil {
			return share{}, err
		}
		if err := f.await(ctx); err != nil {
			f.release()
			return share{}, err
		}
		if errors.Is(f.err, errNoOffer) {
			f.release()
			continue
		}
		switch {
		case f.joined && f.beside != nil: // its bytes are on their way by now
			need.part = object.Range{}
		case t.isOldAbsence(key, f), f.joined && t.isOlderThanList(f.infoFetch, need.arrived):
			need.afterArrival = true
		case f.err != nil:
			f.release()
			return share{}, f.err
		case t.fits(f, key, &need, arrival):
			return f, nil
		}
		f.release()
	}
}

// fits reports whether a reader can use the info of an answered fetch. arrival is this node's purge index from when the
// reader arrived.
func (t *infoFetches) fits(f share, key object.Key, need *infoNeed, arrival object.PurgeIndex) bool {
	switch {
	case f.from == fromTier:
		return need.takesRecord && t.validity.CheckPurges(key, f.info) != purge.Dead
	case need.complete && f.info.Partial:
		return false
	case f.from == fromFormer && need.isNewer(): // the reader has seen this info already
		return false
	}
	// A purged tag is seen only now.
	isPurged := f.joined && t.validity.CheckPurgesSince(key, f.info, arrival) >= purge.Suspect
	return !isPurged
}

// isOldAbsence reports whether the fetch got a 404 or 403 for a request from before the reader arrived, and
// that error is not cached, or is for a part. Lists do not mark the fetches of parts.
func (t *infoFetches) isOldAbsence(key object.Key, f share) bool {
	if !f.predates || !validity.IsAbsent(f.err) {
		return false
	}
	cached, _ := t.entries.Negative.Get(key)
	return cached == nil || key.Part != 0
}

// fetchEntry is how a reader enters an info fetch.
type fetchEntry uint8

const (
	// startNew: there is no info fetch that can serve the reader. It starts one.
	startNew fetchEntry = iota
	// startNext: the info fetch was sent before the reader arrived, and the reader needs a later answer. It
	// starts the next fetch, which waits for this one.
	startNext
	// joinWaiting: the info fetch is not sent. The reader joins, and adds its needs.
	joinWaiting
	// joinSent: the fetch is sent, and the reader can use its answer.
	joinSent
)

// entryTo decides how a reader enters the key's info fetch. The caller holds infoFetches.mu.
func (t *infoFetches) entryTo(f *infoFetch, key object.Key, need *infoNeed) fetchEntry {
	switch {
	case f == nil, t.isOver(f, key), need.request == getOnly && !f.isGet, need.complete && f.isPartial(),
		f.isOlderThanList(need.arrived):
		return startNew
	case f.state == waiting:
		return joinWaiting
	case t.isPurgedSince(f, key):
		return startNew
	case need.isNewer() && f.sent <= need.arrived:
		return startNext
	}
	return joinSent
}

// enter makes a reader join the key's info fetch, or start one. The reader releases it.
func (t *infoFetches) enter(ctx context.Context, key object.Key, need infoNeed) (share, error) {
	kind := object.PriorityOf(ctx).Kind()
	t.mu.Lock()
	defer t.mu.Unlock()
	f, asides := t.underWay(key)
	for _, aside := range asides {
		if !aside.isExact && aside.gets(need.part) {
			return aside.joinAside(kind), nil
		}
	}
	for awaited := f; awaited != nil; awaited = awaited.prev {
		awaited.watch.Priority.Raise(kind)
		awaited.watch.Arrive()
	}
	switch entry := t.entryTo(f, key, &need); {
	case entry == startNew:
		return t.start(ctx, key, &infoFetch{infoNeed: need}, f)
	case len(asides) < maxAsides && t.goesAside(f, key, &need):
		return t.start(ctx, key, &infoFetch{infoNeed: need, beside: f}, f)
	case entry == startNext:
		if !need.isExact && f.gets(need.part) {
			need.part = object.Range{}
		}
		return t.start(ctx, key, &infoFetch{infoNeed: need, prev: f}, f)
	}
	return f.join(&need), nil
}

// isOver reports whether an info fetch can serve no more readers: its chunk fetch has ended, is given up,
// or has taken so long that the info is stale. The caller holds infoFetches.mu.
func (t *infoFetches) isOver(f *infoFetch, key object.Key) bool {
	return f.isPublished() && f.chunks != nil &&
		(f.chunks.HasEnded() || f.chunks.IsGivenUp() || !t.validity.IsFresh(key, f.info))
}

// isPurgedSince reports whether a purge that covers the key has been applied since the info fetch was sent,
// or may have been. The caller holds infoFetches.mu.
func (t *infoFetches) isPurgedSince(f *infoFetch, key object.Key) bool {
	if f.isPublished() && f.info != nil { // the info has the tags
		return t.validity.CheckPurges(key, f.info) >= purge.Suspect
	}
	return t.validity.CheckKey(key, f.purgeIndex) >= purge.Suspect
}

// acceptInfo copies an offered info in an info fetch, unless this node has that version. Another version may
// be left from a time when this node owned the key.
func (t *infoFetches) acceptInfo(ctx context.Context, offered *peerop.Offer) error {
	info, ok := t.Store.Info(offered.Key)
	if ok && info.Version == offered.Pin.Version && t.validity.CheckPurges(offered.Key, &info) == purge.Alive {
		return nil
	}
	need := infoNeed{
		bucket: t.validity.BucketOfRead(ctx, offered.Key), arrived: t.requests.now(),
		offeredBy: offered.From,
	}
	f, err := t.enter(ctx, offered.Key, need)
	if err != nil {
		return err
	}
	defer f.release()
	if err := f.await(ctx); err != nil {
		return err
	}
	return f.err
}
