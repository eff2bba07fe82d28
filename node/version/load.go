package version

import (
	"context"
	"fmt"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
	"rookery/node/internal/tiers"
	"rookery/node/internal/validity"
	"rookery/store"
)

// This file has the methods with which a fetch exchanges infos and bytes with other caches: former owners, the owners
// of other extents, and the external cache (the Tier).

// load tries to get the info from a former owner or the external cache. It reports whether the fetch has its result.
func (f *fetch) load() bool {
	if f.mayLoad && f.entry.Info == nil {
		if f.storedInfo() == nil && f.loadFromNode("") {
			return true
		}
		if f.storedInfo() != nil { // the reader must plan again, because another node may have the bytes
			f.err = errCached
			return true
		}
	}
	return f.bucket.HasTier(f.key) && !f.bucket.IsUpload && f.loadFromTier()
}

// loadFromTier gets the info from the external cache, and reports whether it has. If S3 must be asked, it still reads
// bytes that the external cache has, so that S3 need not send them.
func (f *fetch) loadFromTier() bool {
	v := f.finder
	v.replaced.await(v.Tasks.Context, f.hash)
	stored := f.storedInfo()
	isAlive := stored != nil && v.Validity.CheckPurges(f.key, stored) != purge.Dead
	if isAlive || !f.mayLoad {
		if f.tierRecord = v.Tiers.Retain(f.key); f.tierRecord == nil && isAlive && f.tierMayHaveBytes(stored) {
			f.tierRecord = v.Tiers.Read(f.ctx, f.bucket, f.key)
		}
		return false
	}
	if f.tierRecord = v.Tiers.Read(f.ctx, f.bucket, f.key); f.tierRecord == nil {
		return false
	}
	info := f.tierRecord.Info
	// A purge by tag may have covered the stored version, but missed the record's older one.
	if stored != nil || f.isDisputed(observationOf(&info)) {
		info.Validated = time.Time{}
	}
	if v.Validity.IsTrusted(f.key, &info) {
		f.storeLoaded(&info)
	}
	f.info, f.isLoaded = &info, true
	return true
}

// tierMayHaveBytes reports whether the external cache may have bytes of the stored version that the reader lacks.
func (f *fetch) tierMayHaveBytes(stored *object.Info) bool {
	v := f.finder
	return f.wantsBytes && stored.Strong() && v.Tiers.Takes(f.bucket, f.key, stored.Size) &&
		!v.Entries.IsWhollyStored(f.key, stored)
}

// loadFromNode gets the info from the named node, or from any former owner if the name is empty. It reports whether
// that has succeeded.
func (f *fetch) loadFromNode(name string) bool {
	v := f.finder
	if v.Remote.IsAlone() {
		return false
	}
	asked := v.Now()
	info := v.Remote.FormerInfo(f.ctx, f.key, name)
	if info == nil {
		return false
	}
	v.replaced.await(v.Tasks.Context, f.hash)
	if !v.Validity.Lifetime(f.key, info).Keep || v.Entries.Listed.MayContradict(f.key, info, asked) {
		return false
	}
	if f.isLoaded = f.storeLoaded(info); f.isLoaded {
		f.info = info
	}
	return f.isLoaded
}

// storeLoaded stores an info from another cache. It returns false if this node may have a newer one.
func (f *fetch) storeLoaded(info *object.Info) bool {
	v := f.finder
	f.record.updating.Lock()
	defer f.record.updating.Unlock()
	stored := f.storedInfo()
	if stored != nil && !info.Validated.After(stored.Validated) || f.isDisputed(observationOf(info)) {
		return false
	}
	if v.Entries.AdmitInfo(f.key, info) {
		v.Entries.ReplaceInfo(f.key, info, &f.entry)
	}
	return true
}

// CopyInfo stores the info that the named node has for a key, unless this node has a newer one. It does not ask S3.
func (v *Finder) CopyInfo(ctx context.Context, b *buckets.Bucket, key object.Key, node string) error {
	f := v.beginAlone(ctx, &need{bucket: b, key: key})
	defer v.remove(f)
	if !f.loadFromNode(node) {
		return fmt.Errorf("%w by the node that offered it", object.ErrNotHeld)
	}
	return nil
}

// updateTier writes the object to the external cache if S3 is sending its bytes, or has revalidated bytes that this
// node has.
func (f *fetch) updateTier() {
	v := f.finder
	if !f.bucket.HasTier(f.key) || f.err != nil && !validity.IsAbsent(f.err) {
		return
	}
	v.Tiers.SetAnswer(f.key, f.info)
	if f.err != nil || !v.Tiers.Takes(f.bucket, f.key, f.info.Size) {
		return
	}
	isFetched := f.chunks != nil
	if isFetched || f.tierRecord.Has(f.info.Pin(), v.Validity.PurgeMark(f.key, f.info)) ||
		v.Entries.IsWhollyStored(f.key, f.info) {
		v.Tiers.Write(tiers.Write{
			Bucket: f.bucket, Key: f.key, Info: f.info,
			Chunks: f.chunks, Record: f.tierRecord, Retain: f.retain, Release: f.release,
			IsFetched: isFetched, IsWhole: f.request.isGet && !f.request.isRange() || f.info.Size <= object.BlockBytes,
		})
	}
}

// beginHandOver reports whether the GET brings bytes of an extent that another node owns. Other readers wait for the
// hand-over only if the range is short, because a longer one is fetched only as fast as its own reader reads.
func (f *fetch) beginHandOver() bool {
	v := f.finder
	if f.chunks == nil || v.Remote.IsAlone() {
		return false
	}
	from, to := f.chunks.Covered()
	if extent := object.ExtentOf(from); extent == 0 || v.Rings.Owns(f.key, extent, f.info.Size) {
		return false
	}
	f.chunks.RunAhead() // a pause would end the wait for the hand-over
	if to-from <= flight.PartBytes+object.BlockBytes {
		v.mu.Lock()
		defer v.mu.Unlock()
		f.handOver = make(chan struct{})
	}
	return true
}

// handOverBytes offers the GET's bytes to the node that owns their extent. Otherwise that node would fetch them again
// for a reader that begins at an earlier offset.
func (f *fetch) handOverBytes() {
	v := f.finder
	defer f.endHandOver()
	if f.chunks.AwaitIdle() {
		f.endHandOver()
	}
	f.chunks.Wait()
	for from, to := f.chunks.Covered(); from < to; from = object.ChunkEnd(from, to) {
		record := store.Record{
			Key: f.key, Version: f.info.Version, Size: f.info.Size, PurgeIndex: f.info.PurgeIndex, Read: true,
			Chunk: object.ChunkOf(from), From: from, To: object.ChunkEnd(from, to),
		}
		if err := v.Remote.Offer(v.Tasks.Context, &record); err != nil {
			v.Log.Debug("cannot give bytes to the owner of their extent", "key", f.key.String(), "err", err)
			return
		}
	}
}

// endHandOver wakes the readers that wait for the hand-over.
func (f *fetch) endHandOver() {
	f.finder.mu.Lock()
	defer f.finder.mu.Unlock()
	if f.handOver != nil {
		close(f.handOver)
		f.handOver = nil
	}
}
