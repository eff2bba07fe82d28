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

// This file decides which info fetch a reader joins or starts, and whether the reader can use the fetch's answer.

// requestKind is the kind of request to S3 that a reader needs.
type requestKind uint8

const (
	// headRequest: the reader needs only the info.
	headRequest requestKind = iota
	// getRequest: the reader needs the whole object. If a HEAD is in progress, the reader joins the HEAD, and fetches
	// the bytes afterwards.
	getRequest
	// getOnly: the reader needs a GET, even if a HEAD is in progress. The answer to a HEAD is not enough if the version
	// has no strong ETag, because a later GET cannot use If-Match to ask for that same version.
	getOnly
)

// infoNeed describes a reader's requirements for an info fetch.
type infoNeed struct {
	bucket   *buckets.Bucket // the reader's bucket; a shared fetch uses the bucket of its first reader
	request  requestKind
	priority *object.Priority // the reader's; nil stands for a client's
	motive   object.Motive    // why the reader asks S3; a shared fetch counts only its first reader's reason
	// part is a byte range that the fetch may request with a GET instead of sending a HEAD (see coldRange). It is the
	// zero Range if there is no such range.
	part object.Range
	// fallback is the range of the GET that follows if a HEAD does not confirm the cached version (see checkHead). It
	// is the zero Range for a GET of the whole object, and nil if the HEAD decides.
	fallback *object.Range
	// isExact is true if the field part is exactly the reader's range, without rounding to whole blocks. The range is
	// not rounded if the object will probably not be stored.
	isExact bool
	// holds is true if the field part is a far gap, whose GET is read only when a reader needs it (see flight.FarGap).
	holds bool
	// complete is true if the reader does not accept a partial info, which lacks the whole object's checksums.
	complete bool
	arrived  uint64 // the value of the requestClock when the reader arrived
	// seen is the last validation time of the stored info that the reader found but could not use. It is zero if no
	// info was stored.
	seen time.Time
	// absentAt is the key's change count (which rises whenever the key's info is stored or dropped), read just before
	// the reader found no info in the store. It is 0 if the reader found an info or did not look.
	absentAt uint64
	// offeredBy is the name of a node that has offered its info to this node, for example because that node is leaving
	// the cluster. A fetch that only copies an offered info has no reader, and sends no request to S3.
	offeredBy string
	// afterArrival is true if the reader needs an answer that S3 gives after the reader arrived, either because this
	// node may have missed a purge, or because the client demands it.
	afterArrival bool
	// takesRecord is true if the reader has found no stored info, and accepts an info from the external cache (a Tier,
	// such as Redis). The reader then checks the freshness of that info itself (see useRecord).
	takesRecord bool
	// takesFormer is true if the reader accepts a former owner's info although afterArrival is set, because it then has
	// S3 confirm that info. S3 need not send the bytes that the former owner has.
	takesFormer bool
	// outlastsReaders is true if the reader is answered from the cache when S3 is slow. The revalidation then goes on.
	outlastsReaders bool
}

// isNewer reports whether the reader can only use a request that is sent to S3 after the reader arrived.
func (need *infoNeed) isNewer() bool { return need.afterArrival || !need.seen.IsZero() }

// acceptsFormer reports whether the reader can use an info from a former owner of the key.
func (need *infoNeed) acceptsFormer() bool { return need.takesFormer || !need.isNewer() }

// requestClock is a logical clock that counts requests to S3. It shows whether a reader arrived before a request was
// sent, which a real clock cannot show exactly. Its first value is 1.
type requestClock struct{ sent atomic.Uint64 }

func (c *requestClock) now() uint64  { return c.sent.Load() + 1 }
func (c *requestClock) tick() uint64 { return c.sent.Add(1) + 1 }

// fetch joins the key's info fetch in progress or starts a new one, and returns that fetch once a former owner, the
// external cache or S3 has answered it. The returned fetch may hold a chunk fetch, which reads the body of a GET. The
// reader releases the returned fetch when it no longer needs these bytes.
func (t *infoFetches) fetch(ctx context.Context, key object.Key, need infoNeed) (share, error) {
	if err := t.Gate.Enter(); err != nil {
		return share{}, err
	}
	defer t.Gate.Leave()
	arrival := t.validity.PurgeIndex()
	for {
		f, err := t.enter(ctx, key, need)
		if err != nil {
			return share{}, err
		}
		if err := f.await(ctx, key); err != nil {
			return share{}, err
		}
		if errors.Is(f.err, errNoOffer) || errors.Is(f.err, object.ErrAbandoned) {
			f.release()
			continue
		}
		switch {
		case f.joined && f.beside != nil:
			// The reader has waited for another reader's parallel GET (an aside; see maxAsides), which is now fetching
			// this reader's bytes. Try again, and ask only for the info.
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

// fits reports whether a reader can use the info of an answered fetch. The parameter arrival is this node's position in
// the purge log when the reader arrived.
func (t *infoFetches) fits(f share, key object.Key, need *infoNeed, arrival object.PurgeIndex) bool {
	switch {
	case f.from == fromTier:
		return need.takesRecord && t.validity.CheckPurges(key, f.info) != purge.Dead
	case need.complete && f.info.Partial:
		return false
	case f.from == fromFormer && !need.acceptsFormer():
		return false
	}
	// Purges by tag can be checked only now, because the tags arrive with the info.
	isPurged := f.joined && t.validity.CheckPurgesSince(key, f.info, arrival) >= purge.Suspect
	return !isPurged
}

// isOldAbsence reports whether the fetch got a 404 or 403 that may be too old for the reader. Only a request that was
// sent before the reader arrived can be too old. Its error is still accepted if the negative cache holds it, except for
// a key with a part number. For such a key, a newer listing could not reveal that the error is outdated, because
// markListed does not record listings in the key's info fetches.
func (t *infoFetches) isOldAbsence(key object.Key, f share) bool {
	if !f.predates || !validity.IsAbsent(f.err) {
		return false
	}
	cached, _ := t.entries.Negative.Get(key)
	return cached == nil || key.Part != 0
}

// fetchEntry is the way in which a reader joins or starts an info fetch.
type fetchEntry uint8

const (
	// startNew: no info fetch can serve the reader, so the reader starts a new fetch.
	startNew fetchEntry = iota
	// startNext: the current info fetch was sent before the reader arrived, and the reader needs a later answer. The
	// reader starts the next fetch, which is answered after the current fetch (see overlap.go).
	startNext
	// joinWaiting: the info fetch has not sent its request yet. The reader joins the fetch, and adjusts the request to
	// the reader's needs.
	joinWaiting
	// joinSent: the info fetch has sent its request, and the reader can use the answer. The reader joins the fetch.
	joinSent
)

// entryTo decides how a reader joins the key's latest info fetch f, or whether the reader starts another fetch. The
// caller holds infoFetches.mu.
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

// enter makes a reader join the key's info fetch, or start a new fetch. The reader must then call await.
func (t *infoFetches) enter(ctx context.Context, key object.Key, need infoNeed) (share, error) {
	kind := need.priority.Kind()
	t.mu.Lock()
	defer t.mu.Unlock()
	f, asides := t.underWay(key)
	for _, aside := range asides {
		if !aside.isExact && aside.gets(need.part) {
			aside.watch.Join(aside.part == need.part)
			return aside.joinAside(kind), nil
		}
	}
	for awaited := f; awaited != nil; awaited = awaited.prev {
		awaited.watch.Priority.Raise(kind)
		awaited.watch.Join(awaited.request == need.request && awaited.part == need.part)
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

// isOver reports whether an answered info fetch can serve no more readers. This depends on the chunk fetch that reads
// the body of its GET: that chunk fetch has ended, was given up as too slow, or has taken so long that the info is
// stale. The caller holds infoFetches.mu.
func (t *infoFetches) isOver(f *infoFetch, key object.Key) bool {
	return f.isPublished() && f.chunks != nil &&
		(f.chunks.HasEnded() || f.chunks.IsGivenUp() || !t.validity.IsFresh(key, f.info))
}

// isPurgedSince reports whether a purge that covers the key has been applied, or may have been applied, since the info
// fetch was sent. The caller holds infoFetches.mu.
func (t *infoFetches) isPurgedSince(f *infoFetch, key object.Key) bool {
	if f.isPublished() && f.info != nil { // the info has the object's tags, so purges by tag can be checked too
		return t.validity.CheckPurges(key, f.info) >= purge.Suspect
	}
	return t.validity.CheckKey(key, f.purgeIndex) >= purge.Suspect
}

// acceptInfo copies the info that another node has offered, by means of an info fetch. It does nothing if this node
// already has the offered version. It compares the versions because the store may hold a different version, from an
// earlier time when this node owned the key.
func (t *infoFetches) acceptInfo(ctx context.Context, b *buckets.Bucket, offered *peerop.Offer) error {
	info, ok := t.Store.Info(offered.Key)
	if ok && info.Version == offered.Pin.Version && t.validity.CheckPurges(offered.Key, &info) == purge.Alive {
		return nil
	}
	need := infoNeed{bucket: b, arrived: t.requests.now(), offeredBy: offered.From}
	f, err := t.enter(ctx, offered.Key, need)
	if err != nil {
		return err
	}
	if err := f.await(ctx, offered.Key); err != nil {
		return err
	}
	defer f.release()
	return f.err
}
