package node

import (
	"context"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/tiers"
)

// Tier is a store outside the cluster that outlives its nodes, such as Redis. It has one opaque record for each key.
// It may lose records, and return older ones than the last: the node checks each against its purges. Both methods
// limit their own time, and fail at once while the store is known to be down. Safe for concurrent use.
type Tier interface {
	// Get returns the key's record, which the caller then owns. The record is empty if there is none.
	Get(ctx context.Context, key object.Key) (record []byte, err error)
	// Put replaces the key's record. It does not keep record.
	Put(ctx context.Context, key object.Key, record []byte) error
	// MaxSize returns the size of the largest object. Its record is up to RecordOverhead bytes longer.
	MaxSize() int64
}

// RecordOverhead is the most that a record in a Tier has beside the object's bytes.
const RecordOverhead = tiers.Overhead

// tiering connects the read path to package tiers: it is a source of bytes, and says which objects are written. It has
// no state of its own. Safe for concurrent use.
type tiering struct {
	*tiers.Records
	validity *validity
	entries  *entries
}

func newTiering(c common, v *validity, e *entries, flights *flight.Table) *tiering {
	return &tiering{validity: v, entries: e, Records: tiers.New(tiers.Options{
		Node: rules{v}, Context: c.tasks.ctx, Start: c.tasks.start, Store: c.store, Flights: flights,
		Listed: e.listed, Now: c.now,
	})}
}

// tierOf returns the tier of the bucket that a read began with, or nil.
func (t *tiering) tierOf(ctx context.Context, key object.Key) *tiers.Bucket {
	if b := t.validity.bucketOfRead(ctx, key); b != nil {
		return b.tier
	}
	return nil
}

// openBytes implements byteSource. It asks the bucket's tier for the record.
func (t *tiering) openBytes(ctx context.Context, want versionRange) (get *flight.Get, end int64) {
	return t.Open(ctx, t.tierOf(ctx, want.key), want.inRecord()), want.bytes.to
}

// heldRecords is the source of bytes that needs no request: the records that reads are using.
type heldRecords struct{ tiering *tiering }

// openBytes implements byteSource.
func (h heldRecords) openBytes(ctx context.Context, want versionRange) (get *flight.Get, end int64) {
	return h.tiering.OpenHeld(h.tiering.tierOf(ctx, want.key), want.inRecord()), want.bytes.to
}

func (v *versionRange) inRecord() tiers.Part {
	return tiers.Part{Key: v.key, Pin: v.pin, Mark: v.mark, From: v.bytes.from, To: v.bytes.to}
}

// answered is called when S3 has answered an info fetch, before its readers wake. It writes the record if S3 sends
// bytes, and renews it if S3 has confirmed bytes that are here.
func (t *tiering) answered(f *infoFetch, key object.Key) {
	if !f.bucket.hasTier(key) || f.err != nil && !isAbsent(f.err) {
		return
	}
	t.SetAnswer(key, f.info)
	if f.err != nil || !t.Takes(f.bucket.tier, key, f.info.Size) {
		return
	}
	isFetched := f.chunks != nil
	if isFetched || f.record.Has(f.info.Pin(), t.validity.purgeMark(key, f.info)) ||
		t.entries.isWhollyStored(key, f.info) {
		t.Write(tiers.Write{
			Bucket: f.bucket.tier, Key: key, Info: f.info,
			Chunks: f.chunks, Record: f.record, Retain: f.retain, Release: f.release,
			IsFetched: isFetched, IsWhole: f.isGet || f.info.Size <= object.BlockBytes,
		})
	}
}

// finish names the tier in the owner's result if that comes from a record. If S3 sends bytes that did not come with
// the info, it writes the record.
func (t *tiering) finish(ctx context.Context, req *object.ReadRequest, f *found, res *object.Result) {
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
func (t *tiering) fetched(ctx context.Context, key object.Key, res *object.Result) {
	if b := t.tierOf(ctx, key); t.Takes(b, key, res.Info.Size) {
		info := res.Info
		t.Write(tiers.Write{Bucket: b, Key: key, Info: &info, IsFetched: true, IsWhole: res.Length == info.Size})
	}
}
