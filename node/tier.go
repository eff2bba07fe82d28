package node

import (
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/internal/buckets"
	"rookery/node/internal/tiers"
	"rookery/node/internal/validity"
)

// This file decides which objects are written to a bucket's Tier, and which results are attributed to the Tier.

// recordAnswer updates the external cache (the Tier) when S3 has answered an info fetch, before the fetch's readers
// wake. If S3 is sending bytes, recordAnswer writes the object's record to the tier. If S3 has confirmed bytes that
// this node already has, recordAnswer renews the record.
func (r *resolver) recordAnswer(f *infoFetch, key object.Key) {
	if !f.bucket.HasTier(key) {
		return
	}
	if f.err != nil && !validity.IsAbsent(f.err) {
		return
	}
	r.tiers.SetAnswer(key, f.info)
	if f.err != nil || !r.tiers.Takes(f.bucket, key, f.info.Size) {
		return
	}
	isFetched := f.chunks != nil
	if isFetched || f.record.Has(f.info.Pin(), r.validity.PurgeMark(key, f.info)) ||
		r.entries.IsWhollyStored(key, f.info) {
		r.tiers.Write(tiers.Write{
			Bucket: f.bucket, Key: key, Info: f.info,
			Chunks: f.chunks, Record: f.record, Retain: f.retain, Release: f.release,
			IsFetched: isFetched, IsWhole: f.isGet || f.info.Size <= object.BlockBytes,
		})
	}
}

// applyTier handles the external cache (the Tier) for a result whose bytes did not come with its info fetch. If the
// result comes from the tier's record, applyTier reports the tier as the source, even if S3 has revalidated the record.
// If the bytes come from a separate request to S3, applyTier writes the object's record to the tier.
func (o *owner) applyTier(b *buckets.Bucket, key object.Key, f *found, res *object.Result) {
	if f.chunks() != nil {
		return
	}
	isFromRecord := f.fetch != nil && f.fetch.record != nil && !f.Changed && f.fetch.record.Info.IsConfirmedBy(f.Info)
	if isFromRecord {
		res.Source, res.Outcome, res.Stored, res.Collapsed = object.SourceRedis, f.Outcome, false, f.Collapsed
		if f.Outcome == object.Miss {
			// The outcome is a miss only because the reader has joined another reader's revalidation. Report a
			// revalidation.
			res.Outcome, res.ForwardStatus = object.Revalidated, f.fetch.status
		}
		return
	}
	if res.Length == 0 || res.Source == object.SourceRedis {
		return
	}
	if res.Source == object.SourceOrigin || res.Outcome == object.Miss {
		if o.tiers.Takes(b, key, res.Info.Size) {
			info, isWhole := res.Info, res.Length == res.Info.Size
			o.tiers.Write(tiers.Write{Bucket: b, Key: key, Info: &info, IsFetched: true, IsWhole: isWhole})
		}
	}
}

// askTier reads the key's record from the external cache (the Tier) if the store lacks the info or the bytes, and
// attaches the record to the info fetch. If all readers accept the record's info, askTier resolves the fetch with that
// info and returns true. Otherwise the caller asks S3, and S3 need not send the bytes that the record already has.
func (r *resolver) askTier(f *infoFetch, key object.Key) bool {
	if f.bucket.IsUpload || !f.bucket.HasTier(key) {
		return false
	}
	r.replaced.await(r.Tasks.Context, key.Hash())
	stored, isStored := r.entries.CurrentInfo(key, f.absentAt)
	isAlive := isStored && r.validity.CheckPurges(key, &stored) != purge.Dead
	if need, _ := f.needs(); isAlive || !need.takesRecord {
		if f.hold(r.tiers.Retain(key)); f.record == nil && (!isAlive || r.lacksBytes(f, key, &stored)) {
			f.hold(r.tiers.Read(f.ctx, f.bucket, key))
		}
		return false
	}
	f.hold(r.tiers.Read(f.ctx, f.bucket, key))
	if need, _ := f.needs(); f.record == nil || !need.takesRecord {
		return false
	}
	info := f.record.Info
	if isStored {
		// The stored version was purged. A purge by tag may have covered that version but missed the record's older
		// version, so force a revalidation of the record's info.
		info.Validated = time.Time{}
	}
	if r.validity.IsTrusted(key, &info) && r.fetches.mayStore(f, key) {
		r.putInfo(f, key, &info)
	}
	f.resolve(answer{info: &info, from: fromTier})
	return true
}

// lacksBytes reports whether the external cache (the Tier) may have bytes that the info fetch needs. This requires that
// the fetch is a GET, and that the stored version is not completely stored on this node.
func (r *resolver) lacksBytes(f *infoFetch, key object.Key, stored *object.Info) bool {
	return f.isGet && r.tiers.Takes(f.bucket, key, stored.Size) && stored.Strong() &&
		!r.entries.IsWhollyStored(key, stored)
}
