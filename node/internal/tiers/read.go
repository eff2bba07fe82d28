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

// Read asks the bucket's tier for the key's record, which the caller must release. It returns nil if there is no usable
// record. Several readers may wait for the request, so it is cancelled only when the node closes. ctx is only used for
// tracing.
func (t *Records) Read(ctx context.Context, b *buckets.Bucket, key object.Key) *Record {
	return t.read(ctx, b, key, nil)
}

// read implements Read. If the caller has already reserved memory for the record, it passes the function that frees
// this memory as free, and otherwise nil. If read returns a record, the record takes over the reservation.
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
	info.Note = purge.Lower(info.Note, before)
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

// noteStored records in Records.stored which info a read has found in the tier. info is nil if the read found no usable
// record. Nothing is recorded if the key is being written now, or was being written when the read began (wasWriting),
// because the tier may then have a newer record.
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

// hold registers a record so that concurrent reads can share it, and returns it.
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

// mayBeOutdated reports whether this node may have seen a newer state of the object than a record's info, in a response
// from S3 or in a list. It also returns true if the record's validation time is in the future. The validation time
// comes from another node's clock, so it cannot show whether the record is newer than what this node has seen.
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

// OpenHeld opens a part from a record that other reads already hold, without a request to the tier. It returns nil if
// there is no such record.
func (t *Records) OpenHeld(ctx context.Context, p *flight.Part) *flight.Get {
	if !t.Takes(t.validity.BucketOfRead(ctx, p.Key), p.Key, p.Pin.Size) {
		return nil
	}
	return t.body(t.Retain(p.Key), p)
}

// Open asks the bucket's tier for the record, and opens a part of the object. The object's size is known, so Open
// reserves the memory first. It returns nil if there is no memory or no usable record. It also returns nil while this
// node is writing the record, because the caller may be that write, reading the bytes to put in the record.
func (t *Records) Open(ctx context.Context, p *flight.Part) *flight.Get {
	b := t.validity.BucketOfRead(ctx, p.Key)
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

// body opens the part p from the record r, which may be nil. It takes over the caller's reference to r. It returns nil
// if the record has another version, or if the purge at p.Floor has invalidated the record.
func (t *Records) body(r *Record, p *flight.Part) *flight.Get {
	if !r.Has(p.Pin, p.Floor) {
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

// Has reports whether the record has the bytes of a version, and the purge at mark has not invalidated them. r may be
// nil.
func (r *Record) Has(pin object.Pin, mark object.PurgeIndex) bool {
	return r != nil && r.body != nil && r.Info.Version == pin.Version && r.Info.Size == pin.Size &&
		!purge.DeadUnder(r.Info.Note, mark)
}

// awaitMemory reserves the memory for the record of an object. It returns nil if that takes too long.
func (t *Records) awaitMemory(m *flight.RecordMemory, size int64) (free func()) {
	ctx, cancel := context.WithTimeout(t.Tasks.Context, timing.RecordMemoryWait)
	defer cancel()
	return m.Hold(ctx, size)
}

// storeChunks writes to the local store the chunks of a record that are not entirely within p. The fetch of p stores
// the other chunks. Without this, each read of a further range would get the whole record from the tier again. The
// chunks get p's purge mark as their purge index, like bytes from a former owner.
func (t *Records) storeChunks(r *Record, p *flight.Part) {
	key, info, mark := p.Key, &r.Info, p.Floor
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
