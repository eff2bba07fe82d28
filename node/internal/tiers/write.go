package tiers

import (
	"io"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
	"rookery/store"
)

// maxWrites limits the number of keys that have a write to a tier in progress, including writes that wait for memory.
const maxWrites = 1024

// Write describes an object to write to a tier. The write reads the object's bytes as a client would, so it can share
// the chunk fetch of the client that requested the object.
type Write struct {
	Bucket *buckets.Bucket
	Key    object.Key
	Info   *object.Info
	// Chunks and Record are the possible sources of the object's bytes that were returned together with Info: a GET to
	// S3, and a record from the tier. Either may be nil. The write calls Retain to keep both available, and calls
	// Release once it has read the bytes.
	Chunks          *flight.ChunkFetch
	Record          *Record
	Retain, Release func() // nil if Info does not come from a fetch
	// IsFetched is true if S3 has just sent some of the object's bytes. Only then may the write fetch the remaining
	// bytes from S3.
	IsFetched bool
	// IsWhole is true if S3 is already sending all of the object's bytes, so the write needs no extra request.
	IsWhole bool

	records *Records
	mark    object.PurgeIndex
}

// Write writes a record in the background, unless the object must not be stored or the tier's record is good enough.
func (t *Records) Write(w Write) {
	life := t.validity.Lifetime(w.Key, w.Info)
	// Read the purge mark (the log position of the object's newest purge) before IsTrusted checks the info against the
	// purges. With this order, a passed check proves that the mark is no higher than the info's purge index.
	mark := t.validity.PurgeMark(w.Key, w.Info)
	if !isRecordable(w.Info) || !life.Keep || !t.validity.IsTrusted(w.Key, w.Info) {
		return
	}
	if !t.beginWrite(&w, life) {
		return
	}
	w.records, w.mark = t, mark
	if w.Retain == nil {
		w.Retain, w.Release = func() {}, func() {}
	}
	w.Retain()
	if !t.Tasks.Start(w.run) {
		w.Release()
	}
}

func (w *Write) run() {
	t, count := w.records, w.Bucket.TierCount
	outcome := count.Dropped
	var encoded []byte
	if free := w.holdMemory(); free != nil {
		defer free()
		// The error is ignored here, because it also reaches any client that reads the object.
		encoded, _ = encodeRecord(w.Key, w.Info, w.fill)
	}
	w.Release()
	// Check again that the bucket has a tier. A configuration reload may have removed the tier, for example because the
	// bucket is no longer public. And the object is purged by now if its bytes were damaged.
	if encoded != nil && t.validity.Bucket(w.Key).Tier != nil && t.validity.IsTrusted(w.Key, w.Info) {
		outcome = count.Written
		if err := w.Bucket.Tier.Put(t.Tasks.Context, w.Key, encoded); err != nil {
			outcome = count.WritesFailed
			t.setFailed()
		}
	}
	outcome.Inc()
	t.endWrite(w.Key, outcome == count.Written)
}

// holdMemory reserves the memory for the record, and returns nil if it gets none. A write of bytes that S3 has just
// sent waits for memory. A write that only renews a record does not wait. Such a write may hold the old record, and
// other reads could not use the old record's memory (readMemory) during the wait.
func (w *Write) holdMemory() (free func()) {
	if w.IsFetched {
		return w.records.awaitMemory(w.records.writeMemory, w.Info.Size)
	}
	return w.records.writeMemory.TryHold(w.Info.Size)
}

// fill reads all bytes of the object into body. It uses only bytes that are at least as new as the purge that w.mark
// identifies. These bytes can therefore safely be written to the record under the info's purge index.
func (w *Write) fill(body []byte) error {
	if known := w.inMemory(); known != nil || len(body) == 0 {
		copy(body, known)
		return nil
	}
	r, err := w.records.flights.Open(w.records.Tasks.Context, flight.Part{
		S3: w.Bucket.S3, Key: w.Key, Info: w.Info, Pin: w.Info.Pin(), PurgeMark: w.mark, To: w.Info.Size,
		OnlyStored: !w.IsFetched, NoReadAhead: true,
	})
	if err != nil {
		return err
	}
	defer r.Close()
	_, err = io.ReadFull(r, body)
	return err
}

// inMemory returns the object's bytes if w.Chunks or w.Record already has them in memory, and otherwise nil.
func (w *Write) inMemory() []byte {
	switch {
	case w.Chunks != nil && w.Info.Size <= store.HotMax:
		w.Chunks.Wait()
		return w.Chunks.SmallBody(w.mark)
	case w.Chunks == nil && w.Record.Has(w.Info.Pin(), w.mark):
		return w.Record.body
	}
	return nil
}
