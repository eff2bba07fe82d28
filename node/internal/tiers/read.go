package tiers

import (
	"bytes"
	"context"
	"io"
	"time"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/internal/purge"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
	"rookery/node/internal/timing"
)

// Read asks the bucket's tier (an external store such as Redis) for the key's record. It returns nil if there is no
// usable record. The caller must pass the record to Release. ctx is used only for tracing. Several readers may wait for
// the same request, so the request is cancelled only when the node closes.
func (t *Records) Read(ctx context.Context, b *buckets.Bucket, key object.Key) *Record {
	return t.read(ctx, b, key, nil)
}

// read implements Read. The argument free is nil, unless the caller has already reserved memory for the record. In that
// case free is the function that frees the memory, and a returned record takes over the reservation.
func (t *Records) read(ctx context.Context, b *buckets.Bucket, key object.Key, free func()) *Record {
	before, wasWriting := t.validity.PurgeIndex(), t.isWriting(key)
	ctx, span := trace.Begin(trace.Detach(t.Tasks.Context, ctx), trace.Unmeasured, "read from redis")
	encoded, err := b.Tier.Get(ctx, key)
	span.End(err)
	if err != nil {
		b.TierCount.ReadsFailed.Inc()
		t.setFailed()
		return nil
	}
	info, body, err := decodeRecord(key, encoded)
	info.PurgeIndex = purge.Lower(info.PurgeIndex, before)
	switch {
	case len(encoded) == 0, err == nil && !(t.Takes(b, key, info.Size) && t.validity.Lifetime(key, &info).Keep):
		b.TierCount.Missing.Inc()
	case err != nil:
		b.TierCount.Invalid.Inc()
	case t.validity.CheckPurges(key, &info) == purge.Dead:
		b.TierCount.Purged.Inc()
	default:
		b.TierCount.Found.Inc()
		r := t.hold(key, &Record{key: key.Hash(), Info: info, body: body, free: free, refs: 1})
		t.noteStored(key, &r.Info, wasWriting)
		return r
	}
	t.noteStored(key, nil, wasWriting)
	return nil
}

// isWriting reports whether the key's record is being written.
func (t *Records) isWriting(key object.Key) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.writing[key.Hash()] > 0
}

// noteStored remembers in Records.stored which info a read has found in the tier. info is nil if the read found no
// usable record. noteStored does nothing if the key is being written now, or was being written when the read began
// (wasWriting), because the tier may then have a newer record.
func (t *Records) noteStored(key object.Key, info *object.Info, wasWriting bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	hash := key.Hash()
	if wasWriting || t.writing[hash] > 0 {
		return
	}
	if info == nil {
		t.stored.Remove(hash)
	} else {
		t.stored.Add(hash, stampOf(info))
	}
}

// hold registers the record r so that concurrent reads can share it, and returns r.
func (t *Records) hold(key object.Key, r *Record) *Record {
	if r.free == nil {
		r.free = t.readMemory.TryHold(r.Info.Size)
	}
	if r.free == nil || r.Info.Size == 0 {
		r.body = nil
	}
	if t.mayBeOutdated(key, &r.Info) {
		r.Info.Validated = time.Time{}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.held[r.key] = r
	return r
}

// mayBeOutdated reports whether a record's info may be older than what this node has seen of the object, in a response
// from S3 or in a listing. The record's validation time cannot settle which is newer, because that time comes from
// another node's clock. mayBeOutdated also returns true if the validation time is in the future.
func (t *Records) mayBeOutdated(key object.Key, info *object.Info) bool {
	t.mu.Lock()
	answer, isAnswered := t.answers.Get(key.Hash())
	t.mu.Unlock()
	confirmed := t.entries.Listed.Began
	if isAnswered {
		confirmed = answer.validated
	}
	differsFromS3 := isAnswered && !answer.matches(info)
	return differsFromS3 || t.entries.Listed.MayContradict(key, info, confirmed) || info.Validated.After(t.Now())
}

// OpenHeld opens the byte range p from a record that other reads already hold in memory, without a request to the tier.
// It returns nil if there is no such record.
func (t *Records) OpenHeld(_ context.Context, p *flight.Part) *flight.Get {
	if !t.Takes(t.validity.MatchingBucket(p.Key), p.Key, p.Pin.Size) {
		return nil
	}
	return t.body(t.Retain(p.Key), p)
}

// Open asks the bucket's tier for the object's record, and opens the byte range p. The object's size is known, so Open
// reserves the record's memory first. It returns nil if there is no memory or no usable record. It also returns nil
// while this node is writing the record to the tier, because the caller may be that very write, which reads the object
// to build the record.
func (t *Records) Open(ctx context.Context, p *flight.Part) *flight.Get {
	b := t.validity.MatchingBucket(p.Key)
	if !t.Takes(b, p.Key, p.Pin.Size) || t.isWriting(p.Key) {
		return nil
	}
	free := t.awaitMemory(t.readMemory, p.Pin.Size)
	if free == nil {
		return nil
	}
	r := t.read(ctx, b, p.Key, free)
	if r == nil {
		free()
	}
	return t.body(r, p)
}

// body opens the byte range p from the record r, which may be nil. It takes over the caller's reference to r. It
// returns nil if the record has another version, or if the record is older than the purge that p.PurgeMark identifies.
func (t *Records) body(r *Record, p *flight.Part) *flight.Get {
	if !r.Has(p.Pin, p.PurgeMark) {
		t.Release(r)
		return nil
	}
	t.storeChunks(r, p)
	body := io.NopCloser(bytes.NewReader(r.body[p.From:p.To]))
	fetched := &object.Fetched{Offset: p.From, Length: p.To - p.From, Size: p.Pin.Size, Body: body}
	get := flight.NewGet(fetched, func() { t.Release(r) })
	get.FromTier = true
	return get
}

// Has reports whether the record holds valid bytes of the version that pin identifies. The bytes are invalid if they
// are older than the purge that mark identifies. r may be nil.
func (r *Record) Has(pin object.Pin, mark object.PurgeIndex) bool {
	return r != nil && r.body != nil && r.Info.Version == pin.Version && r.Info.Size == pin.Size &&
		!purge.DeadUnder(r.Info.PurgeIndex, mark)
}

// awaitMemory reserves the memory for the record of an object. It returns nil if the memory does not become free within
// timing.RecordMemoryWait.
func (t *Records) awaitMemory(m *flight.RecordMemory, size int64) (free func()) {
	ctx, cancel := context.WithTimeout(t.Tasks.Context, timing.RecordMemoryWait)
	defer cancel()
	return m.Hold(ctx, size)
}

// storeChunks writes the rest of a record to the local store: the chunks that are not entirely within the byte range p.
// The fetch of p itself stores the chunks within p. Without storeChunks, each read of a further range would get the
// whole record from the tier again. The chunks are stored with p's purge mark as their purge index, as are bytes that
// come from a key's former owner.
func (t *Records) storeChunks(r *Record, p *flight.Part) {
	key, info, mark := p.Key, &r.Info, p.PurgeMark
	if r.isOffered.Swap(true) || !t.Store.Accepts(key, info.Size) {
		return
	}
	for from := int64(0); from < info.Size; from += object.ChunkBytes {
		to := object.ChunkEnd(from, info.Size)
		isWithinPart := p.From <= from && to <= p.To
		if isWithinPart || t.flights.Has(key, info.Version, object.ChunkOf(from), mark) {
			continue
		}
		if purge.DeadUnder(mark, t.validity.PurgeMark(key, info)) || // purged bytes must not replace newer ones
			t.Store.PutBlocks(key, info.Version, info.Size, from, mark, r.body[from:to]) != nil {
			return
		}
	}
}
