package node

import (
	"bytes"
	"context"
	"io"
	"time"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/internal/purge"
	"rookery/node/flight"
)

// This file reads from a tier. An info fetch reads the record and holds it for its readers. They check its info like
// a stored one, and their chunk fetch takes the bytes like those of a former owner (openBytes).

// read asks the bucket's tier for the key's record. It returns nil if there is none that may be used, and otherwise
// the caller releases it. free is not nil if the caller has reserved the memory, and read takes it over if it returns
// a record. Several readers may wait, so the request ends with the node, and ctx is only for traces.
func (t *tiering) read(ctx context.Context, b *bucket, key object.Key, free func()) *record {
	before := t.validity.purgeIndex()
	ctx, span := trace.Begin(trace.Detach(t.tasks.ctx, ctx), trace.Unmeasured, "read from redis")
	encoded, err := b.Tier.Get(ctx, key)
	span.End(err)
	if err != nil {
		b.tierCount.readsFailed.Inc()
		t.setFailed()
		return nil
	}
	info, body, err := decodeRecord(key, encoded)
	info.Note = purge.Lower(info.Note, before)
	switch {
	case len(encoded) == 0, err == nil && !(t.takes(b, key, info.Size) && t.validity.lifetime(key, &info).Keep):
		b.tierCount.missing.Inc()
	case err != nil:
		b.tierCount.invalid.Inc()
	case t.validity.checkPurges(key, &info) == purge.Dead:
		b.tierCount.purged.Inc()
	default:
		b.tierCount.found.Inc()
		return t.hold(key, &record{key: key.Hash(), info: info, body: body, free: free, refs: 1})
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.writing[key.Hash()] == 0 {
		t.stored.Remove(key.Hash())
	}
	return nil
}

// hold offers a record to other reads, and returns it.
func (t *tiering) hold(key object.Key, r *record) *record {
	if r.free == nil {
		r.free = t.readMemory.TryHold(r.info.Size)
	}
	if r.free == nil || r.info.Size == 0 {
		r.body = nil
	}
	if t.mayBeOutdated(key, &r.info) {
		r.info.Validated = time.Time{}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.held[r.key] = r
	if t.writing[r.key] == 0 {
		t.stored.Add(r.key, stampOf(&r.info))
	}
	return r
}

// mayBeOutdated reports whether S3 or a list may have shown this node a newer state of the object than a record's, or
// whether the record's time lies ahead. That time is of another clock, so it orders nothing.
func (t *tiering) mayBeOutdated(key object.Key, info *object.Info) bool {
	t.mu.Lock()
	answer, isAnswered := t.answers.Get(key.Hash())
	t.mu.Unlock()
	confirmed := t.entries.listed.Began()
	if isAnswered {
		confirmed = answer.validated
	}
	return isAnswered && !answer.matches(info) || t.entries.listed.MayContradict(key, info, confirmed) ||
		info.Validated.After(t.now())
}

// heldRecords is the source of bytes that needs no request: the records that reads are using.
type heldRecords struct{ tiering *tiering }

// openBytes implements byteSource.
func (h heldRecords) openBytes(ctx context.Context, want wantedBytes) (get *flight.Get, end int64) {
	t := h.tiering
	if !t.takes(t.validity.bucketOfRead(ctx, want.key), want.key, want.pin.Size) {
		return nil, 0
	}
	return t.body(t.retain(want.key), want), want.part.to
}

// openBytes implements byteSource. It asks the bucket's tier for the record.
func (t *tiering) openBytes(ctx context.Context, want wantedBytes) (get *flight.Get, end int64) {
	b := t.validity.bucketOfRead(ctx, want.key)
	if !t.takes(b, want.key, want.pin.Size) {
		return nil, 0
	}
	return t.body(t.readBytes(ctx, b, want.key, want.pin.Size), want), want.part.to
}

// body opens a part of one version in a record, which may be nil, and takes over the caller's reference. It returns
// nil if the record has another version, or is dead under the purge mark.
func (t *tiering) body(r *record, want wantedBytes) *flight.Get {
	pin, part := want.pin, want.part
	if !r.has(pin, want.mark) {
		t.release(r)
		return nil
	}
	t.storeChunks(want.key, r, want.mark, part)
	body := io.NopCloser(bytes.NewReader(r.body[part.from:part.to]))
	fetched := &object.Fetched{Offset: part.from, Length: part.to - part.from, Size: pin.Size, Body: body}
	get := flight.NewGet(fetched, func() { t.release(r) })
	get.FromTier = true
	return get
}

// has reports whether a record, which may be nil, has the bytes of a version, and they are not dead under the purge
// mark.
func (r *record) has(pin object.Pin, mark object.PurgeIndex) bool {
	return r != nil && r.body != nil && r.info.Version == pin.Version && r.info.Size == pin.Size &&
		!purge.DeadUnder(r.info.Note, mark)
}

// readBytes is like read, but first waits for the memory, because the object's size is known. It returns nil while the
// record is being written: the write itself may need the bytes.
func (t *tiering) readBytes(ctx context.Context, b *bucket, key object.Key, size int64) *record {
	t.mu.Lock()
	isWriting := t.writing[key.Hash()] > 0
	t.mu.Unlock()
	if isWriting {
		return nil
	}
	free := t.awaitMemory(t.readMemory, size)
	if free == nil {
		return nil
	}
	r := t.read(ctx, b, key, free)
	if r == nil {
		free()
	}
	return r
}

// awaitMemory reserves the memory for the record of an object. It returns nil if that takes too long.
func (t *tiering) awaitMemory(m *flight.RecordMemory, size int64) (free func()) {
	ctx, cancel := context.WithTimeout(t.tasks.ctx, t.memoryWait)
	defer cancel()
	return m.Hold(ctx, size)
}

// storeChunks stores the chunks of a record that a fetch of a part does not store whole. Otherwise each further
// range would read the whole record again. As with a former owner, the bytes get the purge mark as their purge index.
func (t *tiering) storeChunks(key object.Key, r *record, mark object.PurgeIndex, part interval) {
	info := &r.info
	if r.isOffered.Swap(true) || !t.store.Accepts(key, info.Size) {
		return
	}
	for from := int64(0); from < info.Size; from += object.ChunkBytes {
		to := object.ChunkEnd(from, info.Size)
		if part.from <= from && to <= part.to || t.flights.Has(key, info.Version, object.ChunkOf(from), mark) {
			continue
		}
		if purge.DeadUnder(mark, t.validity.purgeMark(key, info)) || // a dead chunk must not replace a newer one
			t.store.PutBlocks(key, info.Version, info.Size, from, mark, r.body[from:to]) != nil {
			return
		}
	}
}
