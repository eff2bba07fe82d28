package version

import (
	"context"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/internal/buckets"
	"rookery/node/internal/entries"
	"rookery/node/internal/timing"
	"rookery/node/internal/validity"
)

// reader is one read's search for the current version. It usually takes one round, in which the read is served from
// the cache or by one fetch. Each further round begins with what the last one has shown.
type reader struct {
	*Finder
	bucket       *buckets.Bucket
	req          *object.ReadRequest
	isBackground bool // the reader is a background revalidation

	// These fields describe the reader's arrival.
	arrived    uint64 // on the Table's clock
	arrivedAt  time.Time
	purgeIndex object.PurgeIndex
	isLeased   bool

	entry entries.Entry
	// entryFetch is the fetch that has got the entry from a former owner or the external cache, or nil. It holds the
	// external cache's bytes.
	entryFetch     *fetch
	hadOldResponse bool // the reader has joined a fetch whose response was too old
	mustGet        bool // a HEAD has shown a version whose bytes are not here
	isWeak         bool // that version has no strong ETag, so the GET must be for the whole object
	isAlone        bool // the reader shares no fetch, and stores nothing

	// These fields describe the round's revalidation. stale.Info is nil if there is none.
	stale validity.Stored
	// precaution is how the cached version is served if S3 fails. It is UseNot unless that version is still usable, and
	// is revalidated only to keep a download from mixing two versions.
	precaution object.Use
}

// find returns the current version.
func (r *reader) find(ctx context.Context) (found Found, err error) {
	// The node must check its lease after the read has arrived, and before it checks for purges. Only then does the
	// read see every purge that completed before the read began.
	r.arrived, r.arrivedAt = r.now(), r.Now()
	r.isLeased, r.purgeIndex = r.Validity.IsLeasedAt(r.arrivedAt, r.req.Key), r.Validity.PurgeIndex()
	r.isAlone = r.req.CacheControl != nil && r.req.CacheControl.NoStore
	r.lookUp()
	for found.Info == nil && err == nil {
		n := r.newNeed()
		if r.isEntryUsable() {
			found.Found, err = r.useEntry(ctx, &n)
		} else {
			err = r.planMiss(&n)
		}
		if found.Info == nil && err == nil {
			found, err = r.useFetch(ctx, &n)
		}
	}
	if err == nil && found.fetch == nil {
		found.fetch = r.entryFetch
	} else {
		r.entryFetch.release()
	}
	return found, err
}

// lookUp makes the next round begin with the key's present entry.
func (r *reader) lookUp() {
	r.entry = r.Entries.LookUp(r.req.Key, r.req.CacheControl.MustRevalidate())
	r.stale, r.precaution, r.mustGet, r.isWeak = validity.Stored{}, object.UseNot, false, false
}

// useFetch waits for a fetch that meets n. It returns no info and no error if the reader needs another round.
func (r *reader) useFetch(ctx context.Context, n *need) (Found, error) {
	waiting := ctx
	if r.precaution != object.UseNot && !r.isAlone { // the body of an unshared GET would end with the timeout
		var cancel context.CancelFunc
		waiting, cancel = context.WithTimeout(ctx, timing.PrecautionWait)
		defer cancel()
	}
	s, err := r.await(waiting, n)
	if err != nil {
		return r.withoutS3(ctx, err)
	}
	if s.fetch == nil { // the cache has changed since the lookup
		r.lookUp()
		return Found{}, nil
	}
	defer s.provider.release()
	switch f := s.fetch; {
	case r.isOutdated(s):
		r.hadOldResponse = r.hadOldResponse || !needsNewFetch(f.err)
		r.lookUp()
	case f.isLoaded:
		r.entryFetch.release()
		r.entry, r.entryFetch = entries.Entry{Info: f.info}, f
		return Found{}, nil
	case refusesOnlyBytes(r.req, f.err) && !r.isAlone:
		r.Entries.Negative.Remove(r.req.Key) // the HEAD may show that the object is restored
		r.isAlone = true
	case f.err != nil:
		f.release()
		return r.withoutS3(ctx, f.err)
	case r.lacksBytes(s):
		r.mustGet, r.entry, r.precaution = true, entries.Entry{}, object.UseNot
		r.isWeak = hasWeakBytes(f.info)
	default:
		return r.result(s), nil
	}
	s.release()
	return Found{}, nil
}

// await joins or starts a fetch, and waits for its result.
func (r *reader) await(ctx context.Context, n *need) (share, error) {
	if !r.isBackground {
		if err := r.Gate.Enter(); err != nil {
			return share{}, err
		}
		defer r.Gate.Leave()
	}
	if r.isAlone {
		n.request, n.motive = unsharedRequest(r.req), r.Validity.Motive(n.key, object.CauseRequested, nil)
		if r.req.OnQueued != nil {
			n.onQueued = *r.req.OnQueued
		}
		return r.fetchAlone(ctx, n), nil
	}
	n.sharesOnly = n.request.isRange() && !n.request.isUnshared && !n.request.isForced &&
		(r.bucket.HasTier(n.key) || r.isLongAndForeign(n.key, n.request.bytes))
	n.firstByte = n.request.bytes.First
	return r.fetchShared(ctx, n)
}

// isOutdated reports whether the reader must not use the result of a fetch that it has joined.
func (r *reader) isOutdated(s share) bool {
	f, key := s.fetch, r.req.Key
	if needsNewFetch(f.err) {
		return true
	}
	if !s.hasJoined || f.err != nil && !validity.IsAbsent(f.err) {
		return false
	}
	predates := f.start <= r.arrived
	switch {
	case predates && f.isDisputed(observationOf(f.info)):
		return true
	case f.err != nil:
		// A 404 from before the arrival is as good as a cached one. But no list could have disputed that of a part.
		cached, _ := r.Entries.Negative.Get(key)
		return predates && (cached == nil || key.Part != 0)
	case f.isLoaded: // the reader checks such an info like a cached one
		return false
	case !r.req.Accepts(f.info), r.Validity.CheckPurgesSince(key, f.info, r.purgeIndex) != purge.Alive:
		return true // a purge by tag shows only now, because the tags arrive with the info
	}
	return predates && r.wasExpired(f)
}

// wasExpired reports whether a response was already too old for the reader when the reader arrived.
func (r *reader) wasExpired(f *fetch) bool {
	life := r.Validity.Lifetime(r.req.Key, f.info)
	if !life.Keep || r.req.CacheControl.NamesVersion() {
		return !life.Keep
	}
	limit := life.Fresh + life.StaleWhileRevalidate
	if r.precaution != object.UseNot {
		limit = timing.JustConfirmed
	}
	return max(r.arrivedAt.Sub(f.info.Validated), r.arrivedAt.Sub(f.sentAt)) >= limit
}

// lacksBytes reports whether a HEAD has shown another version than the one whose bytes the reader has counted on. The
// reader then sends a GET that names no version, because the object may change again before that GET.
func (r *reader) lacksBytes(s share) bool {
	f, key := s.fetch, r.req.Key
	if r.req.HeadOnly || r.isAlone || !r.Validity.Lifetime(key, f.info).Keep {
		return false
	}
	if f.request.isGet || hasWeakBytes(f.info) {
		return hasWeakBytes(f.info) && f.chunks == nil
	}
	if r.mustGet || !coldRequest(r.req).isGet || r.isExpected(s) {
		return false
	}
	from, to, err := r.req.Range.Resolve(f.info.Size)
	isLarge := r.isBackground && f.info.Size > object.ChunkBytes
	return err == nil && from < to && !isLarge && !r.holdsByte(key, f.info, from)
}

// isExpected reports whether a HEAD has shown the version that the reader has cached, or that its provider brings. Any
// version is expected if there is neither.
func (r *reader) isExpected(s share) bool {
	if r.stale.Info == nil {
		return s.provider == nil || s.bringsVersion()
	}
	return r.stale.Info.Version == s.info.Version || s.bringsVersion()
}

// result returns the version that S3 has sent for the reader.
func (r *reader) result(s share) Found {
	f, key := s.fetch, r.req.Key
	found := Found{fetch: f, Found: validity.Found{
		Info: f.info, Outcome: object.Miss, Source: object.SourceOrigin, Collapsed: s.hasJoined, Changes: f.changes,
	}}
	if r.isAlone {
		return found // Life.Keep stays false, so the caller serves the object without caching it
	}
	found.Life = r.Validity.Lifetime(key, f.info)
	isUnwritten := f.changes == r.entry.Changes
	if hot := r.entry.Hot; hot != nil && isUnwritten && entries.IsSameObject(&hot.Info, f.info) {
		found.Hot = hot
	}
	if s.bringsVersion() && s.provider.chunks != nil {
		s.provider.retain()
		f.release()
		found.fetch, found.Collapsed = s.provider, true
	}
	switch old := r.stale.Info; {
	case old != nil:
		found.Status, found.Requested, found.Changed = f.status, r.stale.Requested, !old.IsConfirmedBy(f.info)
		if !found.Changed {
			found.Outcome, found.Source = object.Revalidated, object.SourceDisk
		}
		if r.mustGet && !found.Changed && !s.hasJoined { // the reader's own GET has contradicted the HEAD
			r.bucket.Heads.Fail(r.Now())
		}
	case f.chunks == nil && r.isUploaded(f.info):
		found.Status, found.Outcome, found.Source = f.status, object.Revalidated, object.SourceDisk
	}
	return found
}

// isUploaded reports whether this node has kept the bytes of a version from their upload.
func (r *reader) isUploaded(info *object.Info) bool {
	uploaded, ok := r.Uploads.Find(r.req.Key)
	return ok && uploaded == info.Version
}

// withoutS3 returns what the reader gets after its fetch has failed with err: a stale version, a stale 404, or an
// error.
func (r *reader) withoutS3(ctx context.Context, err error) (Found, error) {
	req, control := r.req, r.req.CacheControl
	switch {
	case ctx.Err() != nil:
		return Found{}, ctx.Err()
	case r.mustGet: // the cached version has ended
		return Found{}, err
	case r.precaution != object.UseNot && validity.IsServerError(err):
		r.Entries.FailPrecaution(req.Key)
		return Found{Found: r.stale.UsedAs(r.precaution)}, nil
	case r.stale.Info != nil:
		found, err := r.stale.WithoutS3(ctx, req, err)
		return Found{Found: found}, err
	}
	refusesStale := r.isAlone || control.IsStrongRead() || control != nil && control.NoCache
	if hasSeenObject := req.Suspect != (object.Version{}); isDown(err) && !refusesStale && !hasSeenObject {
		if absent := r.Entries.Negative.Stale(req.Key); absent != nil {
			return Found{}, absent
		}
	}
	return Found{}, err
}
