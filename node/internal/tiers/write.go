package tiers

import (
	"io"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
	"rookery/store"
)

// maxWrites limits the keys whose records are being written or wait for memory.
const maxWrites = 1024

// Write is an object to write. The write reads it like a client, so it shares the client's chunk fetch.
type Write struct {
	Bucket *buckets.Bucket
	Key    object.Key
	Info   *object.Info
	// Chunks and Record came with the info, and may be nil. The write calls Retain to keep them, and Release later.
	Chunks          *flight.ChunkFetch
	Record          *Record
	Retain, Release func() // nil if the info came with no request
	// IsFetched: S3 has sent some of the bytes just now. Only then may it be asked for the others.
	IsFetched bool
	// IsWhole: S3 is sending all bytes anyway.
	IsWhole bool

	records *Records
	mark    object.PurgeIndex
}

// Write writes a record in the background, unless it must not be stored or the tier has one that is as good.
func (t *Records) Write(w Write) {
	life := t.validity.Lifetime(w.Key, w.Info)
	mark := t.validity.PurgeMark(w.Key, w.Info) // before the check, so it is not above the info's purge index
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
		encoded, _ = encodeRecord(w.Key, w.Info, w.fill) // a client gets the same error, if there is one
	}
	w.Release()
	// A reload may have taken the tier from the bucket, for example because it is no longer open to all.
	if encoded != nil && t.validity.Bucket(w.Key).Tier != nil {
		outcome = count.Written
		if err := w.Bucket.Tier.Put(t.Tasks.Context, w.Key, encoded); err != nil {
			outcome = count.WritesFailed
			t.setFailed()
		}
	}
	outcome.Inc()
	t.endWrite(w.Key, outcome == count.Written)
}

// holdMemory reserves the memory for the record, or returns nil. A renewal does not wait for it, because it may hold
// a record in the memory of reads.
func (w *Write) holdMemory() (free func()) {
	if w.IsFetched {
		return w.records.awaitMemory(w.records.writeMemory, w.Info.Size)
	}
	return w.records.writeMemory.TryHold(w.Info.Size)
}

// fill reads all bytes of the object. None of them is dead under the purge mark, so they may have the info's purge
// index.
func (w *Write) fill(body []byte) error {
	if known := w.inMemory(); known != nil || len(body) == 0 {
		copy(body, known)
		return nil
	}
	r, err := w.records.flights.Open(w.records.Tasks.Context, flight.Part{
		S3: w.Bucket.S3, Key: w.Key, Info: w.Info, Pin: w.Info.Pin(), Floor: w.mark, To: w.Info.Size,
		OnlyStored: !w.IsFetched, NoReadAhead: true,
	})
	if err != nil {
		return err
	}
	defer r.Close()
	_, err = io.ReadFull(r, body)
	return err
}

// inMemory returns the object's bytes if the info fetch has them, or nil.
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
