package causes

import (
	"hash/maphash"
	"sync"
	"time"

	"rookery/internal/cost/savings"
	"rookery/internal/object"
)

// repeatSlots is how many requests are remembered at most. A request replaces the one in its slot, so with more
// different requests than this, advice names too small an amount. The slots take 3.5 MiB.
const repeatSlots = 1 << 16

// sighting is a request with its response.
type sighting struct {
	hash    uint64
	content uint64 // the hash of a list's page
	at      int64  // in nanoseconds since 1970
	listed  int64  // listRoom.sent, for a page
	index   object.PurgeIndex
}

// repeats remembers requests whose responses the node does not cache. Safe for concurrent use.
type repeats struct {
	mu    sync.Mutex
	slots []sighting // nil until the first one
}

// swap records a sighting, and returns the last one with the same hash.
func (r *repeats) swap(now sighting) (last sighting, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.slots == nil {
		r.slots = make([]sighting, repeatSlots)
	}
	slot := &r.slots[now.hash%repeatSlots]
	last, *slot = *slot, now
	return last, last.hash == now.hash
}

// sinceLast returns how long ago an equal read got the same response, which has a version or is a 404. It returns
// object.AnyAge if there was none, or if a write or a purge in between would have ended that response.
func (e *Explainer) sinceLast(r *object.Reply) time.Duration {
	id := struct {
		key    object.Hash
		etag   string
		offset int64
	}{key: r.Key.Hash()}
	if r.Fetched != nil {
		id.etag, id.offset = r.Fetched.ETag, r.Fetched.Offset
	} else if r.Info != nil {
		id.etag, id.offset = r.Info.ETag, -1
	}
	now := e.o.Now().UnixNano()
	last, ok := e.repeats.swap(sighting{hash: maphash.Comparable(e.seed, id), at: now, index: e.o.Purges.PurgeIndex()})
	if !ok || e.o.Purges.IsPurgedSince(r.Key, last.index) {
		return object.AnyAge
	}
	return time.Duration(now - last.at)
}

// explainQuery finds out whether a list has got the same page as the last equal request. That is only avoidable if no
// write would have ended the cached page meanwhile, and if the page would have stayed in memory.
func (e *Explainer) explainQuery(r *object.Reply) (object.Cause, float64) {
	q := r.Query
	switch {
	case !q.IsList():
		return object.CauseDocument, 0
	case r.Document == nil:
		return object.CauseList, 0
	}
	now := e.sightingOf(object.PageIDOf(q, r.Document))
	last, ok, fits := e.sight(now, r.Document.CompressedBytes)
	switch {
	case !ok || last.content != now.content:
		return object.CauseList, 0
	case !fits, !e.o.Purges.UntouchedUnder(q.Key.Bucket, q.List.Prefix, last.index):
		return object.CauseRepeatedList, 0
	}
	return object.CauseRepeatedList, avoidable(time.Duration(now.at-last.at), savings.AdvisedArchiveLists)
}

// Listed records a list that S3 has sent to another node, because a cached page would have served this node too.
func (e *Explainer) Listed(l *object.Listing) {
	size := int64(unknownSize)
	if len(l.Entries) > 0 {
		size = object.CompressedPageBytes(len(l.Entries), func(i int) string { return l.Entries[i].Name })
	}
	if l.Page != (object.PageID{}) {
		e.sight(e.sightingOf(l.Page), size)
	}
}

func (e *Explainer) sightingOf(page object.PageID) sighting {
	return sighting{hash: page.Request, content: page.Content, at: e.o.Now().UnixNano(), index: e.o.Purges.PurgeIndex()}
}
