package node

import (
	"context"
	"slices"

	"rookery/internal/object"
)

// This file lets ranges that share no block go to S3 at once. While the key's info fetch has no answer, a reader of
// other bytes starts an aside: an info fetch whose GET gets these bytes. It is never the latest fetch, so it stores no
// info, and only the reader that started it uses its answer. Other readers of its bytes wait for it, and then look
// again.

// maxAsides limits the asides of one key. Further readers wait for the key's info fetch.
const maxAsides = 256

// findAside returns the aside that gets some of a range's blocks, or nil. The caller holds infoFetches.mu.
func (r keyRequests) findAside(part object.Range) *infoFetch {
	for _, f := range r.asides {
		if !f.isExact && f.gets(part) {
			return f
		}
	}
	return nil
}

// hasAsides reports whether a key has asides. Its client then reads many ranges at once, and a wider fetch would get
// their bytes again.
func (t *infoFetches) hasAsides(key object.Key) bool {
	if t.asideCount.Load() == 0 {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.byKey[key.Hash()].asides) > 0
}

// goesAside reports whether a reader starts an aside instead of waiting for the key's info fetch. Bytes that will not
// be stored need a GET for each reader anyway, and a tier's record has all bytes. The caller holds infoFetches.mu.
func (t *infoFetches) goesAside(f *infoFetch, key object.Key, need *infoNeed) bool {
	return !f.isPublished() && need.part.Kind != object.Whole && need.request == headRequest && !need.complete &&
		(need.isExact || !f.gets(need.part) && !t.isLongAndForeign(key, need.part)) &&
		!need.bucket.HasTier(key) && len(t.byKey[key.Hash()].asides) < maxAsides
}

// isLongAndForeign reports whether a range has more than a chunk, and another node owns its extent. That node should
// fetch it: under load, it would otherwise fetch the bytes again for other readers before this node has handed them
// over.
func (t *infoFetches) isLongAndForeign(key object.Key, r object.Range) bool {
	isLong := r.Kind == object.FromTo && r.Last-r.First >= object.ChunkBytes+object.BlockBytes
	return isLong && r.First >= object.ExtentBytes && !t.Rings.Owns(key, object.ExtentOf(r.First), r.First+1)
}

// removeAside removes an aside that has its answer.
func (t *infoFetches) removeAside(f *infoFetch, key object.Key) {
	t.mu.Lock()
	defer t.mu.Unlock()
	hash := key.Hash()
	r := t.byKey[hash]
	r.asides = slices.DeleteFunc(r.asides, func(o *infoFetch) bool { return o == f })
	t.put(hash, r)
	t.asideCount.Add(-1)
}

// awaitAsides waits for the asides that get some of a reader's bytes, or until ctx ends. Their GETs are no chunk
// fetches yet, which the reader could join.
func (t *infoFetches) awaitAsides(ctx context.Context, req *object.ReadRequest, size int64) {
	if t.asideCount.Load() == 0 || req.OnlyStored() || req.HeadOnly {
		return
	}
	r := req.Range
	if from, to, err := r.Resolve(size); err == nil && r.Kind == object.Whole {
		r = object.Range{Kind: object.FromTo, First: from, Last: to}
	}
	for range maxAsides {
		t.mu.Lock()
		f := t.byKey[req.Key.Hash()].findAside(r)
		t.mu.Unlock()
		if f == nil {
			return
		}
		if f.watch.Arrive(); (share{infoFetch: f, joined: true}).await(ctx) != nil {
			return
		}
	}
}
