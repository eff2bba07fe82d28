package node

import (
	"context"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
	"rookery/node/internal/validity"
)

// This file finds an info that is not stored, or must not be.

// infoUse is how a reader that found nothing in the store uses the answer of an info fetch.
type infoUse uint8

const (
	// useFetched: the info is good.
	useFetched infoUse = iota
	// useAsStored: the info may be stale, and is checked like one from the store. It came from a
	// former owner, or S3 sent it before the reader arrived.
	useAsStored
	// needsGet: a HEAD was sent, or a GET of a part. Without a strong ETag its answer does not identify the bytes,
	// so the reader needs a GET.
	needsGet
	// needsNewFetch: S3 sent the answer before the reader arrived, and it must not be stored.
	needsNewFetch
)

// findAtS3 asks S3 for an object whose info is not stored. It takes part in at most three info fetches: the
// first, one after needsGet, and one after needsNewFetch.
func (fd *finder) findAtS3(ctx context.Context, req *object.ReadRequest, need infoNeed) (found, error) {
	first := need
	need.part, need.takesRecord = coldRange(req), true
	if need.part.Kind != object.Whole &&
		(fd.validity.Freshness(req.Key).Unstored || fd.entries.Unstorable.Has(req.Key)) {
		need.part, need.isExact = req.Range, true
	}
	need.afterArrival = need.afterArrival || req.Wish.Strict()
	if !req.HeadOnly && req.Range.Kind == object.Whole {
		need.request = getRequest
	}
	for {
		f, err := fd.fetches.fetch(ctx, req.Key, need)
		if err != nil {
			return found{}, err
		}
		if f.from == fromTier {
			return fd.useRecord(ctx, req, f, first)
		}
		life := fd.validity.Lifetime(req.Key, f.info)
		switch fd.useOf(f, req, life) {
		case useFetched:
			return found{validity.Found{
				Info: f.info, Life: life, Outcome: object.Miss, Source: object.SourceOrigin, Collapsed: f.joined,
			}, f.infoFetch}, nil
		case useAsStored:
			f.release()
			return fd.useInfo(ctx, req, f.info, first)
		case needsGet:
			need.request = getOnly
		case needsNewFetch:
			need.afterArrival = true
		}
		f.release()
	}
}

// useOf decides what a reader that found nothing in the store does with an answered info fetch.
func (fd *finder) useOf(f share, req *object.ReadRequest, life object.Lifetime) infoUse {
	switch {
	case f.from == fromFormer:
		return useAsStored
	case life.Keep && !req.HeadOnly && f.isWeakHead():
		return needsGet
	case !f.predates:
		return useFetched
	case !life.Keep:
		return needsNewFetch
	case fd.Now().Sub(f.info.Validated) >= life.Fresh+life.StaleWhileRevalidate: // each read must ask S3
		return useAsStored
	}
	return useFetched
}

// maxColdOffset is beyond the end of any object. A range from there on gets its 416 after a HEAD.
const maxColdOffset = 1 << 46

// coldRange returns the range of the first GET for a reader: the reader's blocks in the first extent
// that it needs. That one GET yields the info and the bytes: its 206 has the size, the ETag and all headers but the
// checksums of the whole object. coldRange returns the zero Range if the reader needs another request.
func coldRange(req *object.ReadRequest) object.Range {
	switch r := req.Range; {
	case req.HeadOnly || !req.AcceptsPartial:
	case r.Kind == object.FromTo && r.First < maxColdOffset:
		last := min(r.Last, object.ExtentEnd(r.First, maxColdOffset)-1)
		end := object.BlockEnd(last, maxColdOffset)
		return object.Range{Kind: object.FromTo, First: object.BlockStart(r.First), Last: end - 1}
	case r.Kind == object.Suffix && r.Last > 0: // without the size, the start of its first block is not known
		return object.Range{Kind: object.Suffix, Last: min(r.Last, maxColdOffset) + object.BlockBytes}
	}
	return object.Range{}
}

// findNoStore asks S3 for a client that sent no-store. The result is for this client alone, and nothing of
// it is stored.
func (fd *finder) findNoStore(ctx context.Context, req *object.ReadRequest) (found, error) {
	if err := fd.Gate.Enter(); err != nil {
		return found{}, err
	}
	defer fd.Gate.Leave()
	b, purgeIndex := fd.validity.BucketOfRead(ctx, req.Key), fd.validity.PurgeIndex()
	info, get, err := requestAlone(ctx, b, req)
	f := &infoFetch{ // it is in no table, so nobody else can join it
		table: fd.fetches, ctx: ctx, state: published, answer: answer{info: info, bypass: get},
		infoNeed: infoNeed{bucket: b}, purgeIndex: purgeIndex, refs: 1,
	}
	switch {
	case ctx.Err() != nil:
		f.release()
		return found{}, ctx.Err()
	case err != nil:
		fd.resolver.endReplaced(f, req.Key, nil, err)
		return found{}, flight.AsOrigin(err)
	}
	fd.resolver.endReplaced(f, req.Key, info, nil)
	info.Note = purgeIndex
	return found{validity.Found{Info: info, Source: object.SourceOrigin}, f}, nil
}

// requestAlone sends the request that one reader needs. get is nil if that is a HEAD.
func requestAlone(
	ctx context.Context, b *buckets.Bucket, req *object.ReadRequest,
) (info *object.Info, get *flight.Get, err error) {
	switch {
	case !req.HeadOnly && req.Range.Kind == object.Whole:
		if get, err = b.S3.Whole(ctx, req.Key, nil); err != nil {
			return nil, nil, err
		}
	case coldRange(req).Kind != object.Whole:
		if get, err = b.S3.Range(ctx, req.Key, req.Range); err != nil && !flight.LacksInfo(err) {
			return nil, nil, err
		}
	}
	if get != nil {
		return get.Info, get, nil
	}
	b.S3.CountRequest()
	_, wait := trace.Begin(ctx, trace.S3, "")
	defer wait.End(nil)
	info, err = b.Origin.Head(ctx, req.Key, "")
	return info, nil, err
}
