package node

import (
	"context"
	"io"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/store"
)

// maxTierWrites limits the keys whose records are being written or wait for memory.
const maxTierWrites = 1024

// tierWriter writes the objects that S3 sends to their bucket's tier, in the background. Safe for concurrent use.
type tierWriter struct {
	common
	validity *validity
	entries  *entries
	flights  *flight.Table
	tiering  *tiering
	fetches  *infoFetches
	memory   *flight.RecordMemory
}

// tierWrite is the write of one record. It reads the object like a client, so it shares the client's chunk fetch.
type tierWrite struct {
	writer *tierWriter
	bucket *bucket
	key    object.Key
	info   *object.Info
	mark   object.PurgeIndex
	// fetch got the info, and the write holds a reference to it; nil if there was none.
	fetch *infoFetch
	// isFetched: S3 has sent some of the bytes just now. Only then may it be asked for the others.
	isFetched bool
	// isWhole: S3 is sending all bytes anyway.
	isWhole bool
}

// answered is called when S3 has answered an info fetch, before its readers wake. It writes the record if S3 sends
// bytes, and renews it if S3 has confirmed bytes that are here.
func (t *tierWriter) answered(f *infoFetch, key object.Key) {
	if !f.bucket.hasTier(key) || f.err != nil && !isAbsent(f.err) {
		return
	}
	var answer stamp
	if f.err == nil {
		answer = stampOf(f.info)
	}
	t.tiering.setAnswer(key, answer)
	if f.err != nil || !t.tiering.takes(f.bucket, key, f.info.Size) {
		return
	}
	w := &tierWrite{writer: t, bucket: f.bucket, key: key, info: f.info, fetch: f, isFetched: f.chunks != nil}
	w.isWhole = f.isGet || f.info.Size <= object.BlockBytes
	if w.isFetched || f.record.has(f.info.Pin(), t.validity.purgeMark(key, f.info)) ||
		t.entries.isWhollyStored(key, f.info) {
		w.start()
	}
}

// finish names the tier in the owner's result if that comes from a record. If S3 sends bytes that did not come with
// the info, it writes the record.
func (t *tierWriter) finish(ctx context.Context, req *object.ReadRequest, f *found, res *object.Result) {
	if !f.isFromRecord() {
		isFetched := res.Length > 0 && (res.Source == object.SourceOrigin || res.Outcome == object.Miss)
		if isFetched && res.Source != object.SourceRedis && (f.fetch == nil || f.fetch.chunks == nil) {
			t.fetched(ctx, req.Key, res)
		}
		return
	}
	res.Source, res.Outcome, res.Stored, res.Collapsed = object.SourceRedis, f.outcome, false, f.collapsed
	if f.outcome == object.Miss { // the reader has joined another reader's revalidation
		res.Outcome, res.ForwardStatus = object.Revalidated, f.fetch.status
	}
}

// fetched is called when a read has started a fetch of bytes that did not come with the info.
func (t *tierWriter) fetched(ctx context.Context, key object.Key, res *object.Result) {
	if b := t.validity.bucketOfRead(ctx, key); t.tiering.takes(b, key, res.Info.Size) {
		info := res.Info
		w := &tierWrite{writer: t, bucket: b, key: key, info: &info, isFetched: true, isWhole: res.Length == info.Size}
		w.start()
	}
}

// start writes the record in the background, unless it must not be stored or the tier has one that is as good.
func (w *tierWrite) start() {
	t := w.writer
	life := t.validity.lifetime(w.key, w.info)
	w.mark = t.validity.purgeMark(w.key, w.info) // before the check, so it is not above the info's purge index
	if !isRecordable(w.info) || !life.Keep || !t.validity.isTrusted(w.key, w.info) {
		return
	}
	if !t.tiering.beginWrite(w.bucket, w.key, w.info, life, w.isFetched && !w.isWhole) {
		return
	}
	if w.fetch != nil {
		w.fetch.retain()
	}
	if !t.tasks.start(w.run) {
		w.leaveFetch()
	}
}

func (w *tierWrite) run() {
	t, count := w.writer, w.bucket.tierCount
	outcome := count.dropped
	var encoded []byte
	if free := w.holdMemory(); free != nil {
		defer free()
		encoded, _ = encodeRecord(w.key, w.info, w.fill) // a client gets the same error, if there is one
	}
	w.leaveFetch()
	// A reload may have taken the tier from the bucket, for example because it is no longer open to all.
	if encoded != nil && t.validity.bucket(w.key).Tier != nil {
		outcome = count.written
		if err := w.bucket.Tier.Put(t.tasks.ctx, w.key, encoded); err != nil {
			outcome = count.writesFailed
			t.tiering.setFailed()
		}
	}
	outcome.Inc()
	t.tiering.endWrite(w.key, outcome == count.written)
}

// holdMemory reserves the memory for the record, or returns nil. A renewal does not wait for it, because it may hold
// a record in the memory of reads.
func (w *tierWrite) holdMemory() (free func()) {
	if w.isFetched {
		return w.writer.tiering.awaitMemory(w.writer.memory, w.info.Size)
	}
	return w.writer.memory.TryHold(w.info.Size)
}

func (w *tierWrite) leaveFetch() {
	if w.fetch != nil {
		w.fetch.release()
	}
}

// fill reads all bytes of the object. None of them is dead under the purge mark, so they may have the info's purge
// index.
func (w *tierWrite) fill(body []byte) error {
	if known := w.inMemory(); known != nil || len(body) == 0 {
		copy(body, known)
		return nil
	}
	r, err := w.writer.flights.Open(w.writer.tasks.ctx, flight.Part{
		S3: w.bucket.s3, Key: w.key, Info: w.info, Pin: w.info.Pin(), Floor: w.mark, To: w.info.Size,
		OnlyStored: !w.isFetched, NoReadAhead: true,
	})
	if err != nil {
		return err
	}
	defer r.Close()
	_, err = io.ReadFull(r, body)
	return err
}

// inMemory returns the object's bytes if the info fetch has them, or nil.
func (w *tierWrite) inMemory() []byte {
	switch f := w.fetch; {
	case f == nil:
	case f.chunks != nil && w.info.Size <= store.HotMax:
		f.chunks.Wait()
		return f.chunks.SmallBody(w.mark)
	case f.chunks == nil && f.record.has(w.info.Pin(), w.mark):
		return f.record.body
	}
	return nil
}
