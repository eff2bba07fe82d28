package flight

import (
	"context"
	"slices"
	"time"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/node/internal/timing"
)

// This file registers info fetches in the table, and turns their GETs into chunk fetches.

// InfoFetch is a request to S3 for an object whose current version is not known yet: a HEAD, or a first GET. Package
// node executes it.
type InfoFetch interface {
	// Hides returns a channel to wait on if this request will deliver some of the bytes [from, to), but readers cannot
	// yet find these bytes in a chunk fetch or a store. Otherwise the channel is nil. size is the object's size. The
	// channel is closed when the caller should check again. isAside is true if the request is an aside: one of several
	// parallel GETs for the key that have no response yet.
	Hides(size, from, to int64) (until <-chan struct{}, isAside bool)
}

// InfoFetches returns the info fetches of a key, the oldest first. The caller must not change the slice.
func (t *Table) InfoFetches(key object.Key) []InfoFetch {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.byKey[key.Hash()].infos
}

// AddInfoFetch puts an info fetch into the table, until RemoveInfoFetch is called.
func (t *Table) AddInfoFetch(key object.Key, f InfoFetch) {
	hash := key.Hash()
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.byKey[hash]
	t.put(hash, requests{append(r.infos, f), r.chunks})
}

// RemoveInfoFetch takes an info fetch out of the table.
func (t *Table) RemoveInfoFetch(key object.Key, f InfoFetch) {
	hash := key.Hash()
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.byKey[hash]
	i := slices.Index(r.infos, f)
	t.put(hash, requests{slices.Concat(r.infos[:i], r.infos[i+1:]), r.chunks})
}

// AwaitInfoFetches waits while an info fetch is about to deliver some of the bytes [from, to) but has no chunk fetch
// yet that the reader could join (see InfoFetch.Hides). Without the wait, the reader would fetch these bytes a second
// time. The wait lasts at most timing.PrecautionWait. hasAsides is true if parallel GETs for other ranges of the object
// (asides) are still pending. A client is then reading many ranges at once, and the caller should fetch only its own
// range, because a wider fetch would download the bytes of the asides again.
func (t *Table) AwaitInfoFetches(ctx context.Context, key object.Key, size, from, to int64) (hasAsides bool) {
	var limit <-chan time.Time
	for _, f := range t.InfoFetches(key) {
		until, isAside := f.Hides(size, from, to)
		if until != nil && limit == nil {
			_, wait := trace.Begin(ctx, trace.S3, "")
			defer wait.End(nil)
			limit = time.After(timing.PrecautionWait)
		}
		for ; until != nil; until, isAside = f.Hides(size, from, to) {
			select {
			case <-until:
			case <-limit:
				return true
			case <-ctx.Done():
				return true
			}
		}
		hasAsides = hasAsides || isAside
	}
	return hasAsides
}

// Whole describes a GET whose response has begun and includes the object's info. The GET covers the whole object. If
// the object has a strong ETag, the GET may instead cover a range of whole blocks.
type Whole struct {
	Context context.Context // the request's context
	Span    *trace.Fetch    // the request's span, or nil
	Motive  *object.Motive  // why the request was sent, or nil
	S3      *S3
	Key     object.Key
	Info    *object.Info
	Get     *Get
	// Changes is the key's change count at the time when the info was stored, or 0 if that count is not known. The
	// count rises whenever the key's info is stored or dropped.
	Changes uint64
	// Holds says that the GET is for a far gap, so its bytes are read only when a reader needs them (see hold.go).
	Holds bool
	// Complete is called when all chunks of a version without a strong ETag are stored.
	Complete func()
}

// Adopt turns the open GET w.Get into a chunk fetch, and makes the caller a reader of that fetch. If another fetch
// already covers the GET's first byte, Adopt closes the GET and joins that fetch instead. If the object has a strong
// ETag, a new fetch stops at the end of the extent in which it begins. If the return value inline is true, the object
// is small and the caller must run the fetch by calling f.Fetch. Otherwise the fetch runs in its own goroutine.
func (t *Table) Adopt(w Whole) (f *ChunkFetch, inline bool, err error) {
	from, to := w.Get.Offset, w.Get.Offset+w.Get.Length
	if w.Info.Strong() {
		to = object.ExtentEnd(from, to)
	}
	o := order{
		target:  target{w.Key, w.Info.Pin(), t.node.PurgeMark(w.Key, w.Info)},
		version: versionKey{w.Key.Hash(), w.Info.Version}, s3: w.S3, info: w.Info, changes: w.Changes,
		first: from, needed: from, opened: w.Get, answered: t.now(), singleGet: !w.Info.Strong(), complete: w.Complete,
		holds: w.Holds,
	}
	t.mu.Lock()
	if f = t.joinFetch(&missing{target: o.target, from: from}); f != nil {
		t.mu.Unlock()
		w.Get.Close()
		return f, false, nil
	}
	if w.Info.Size <= smallBody {
		o.ctx, o.span, o.infoMotive = w.Context, w.Span, w.Motive
		f, inline = newChunkFetch(t, o, to), true
		err = t.add(f)
	} else {
		o.ctx, o.span = trace.Share(t.ctx, w.Context, "fetch chunks")
		f = newChunkFetch(t, o, to)
		err = t.start(f)
	}
	t.mu.Unlock()
	if err != nil {
		w.Get.Close()
		return nil, false, err
	}
	return f, inline, nil
}

// gatherer is an object.Socket that can buffer a short body.
type gatherer interface {
	// Gather waits until the rest of the body is in the connection's buffer, for at most limit, and reports whether it
	// is. It returns false at once if the body does not fit.
	Gather(limit time.Duration) bool
}

// Gather waits briefly for the body of a small object, and reports whether Fetch then need not wait: neither for S3,
// nor for memory or the disk. Only the caller of Adopt may call it, before Fetch.
func (f *ChunkFetch) Gather() bool {
	socket, ok := f.opened.Socket.(gatherer)
	if f.opened.isGathered = ok && socket.Gather(timing.SmallBodyWait); !f.opened.isGathered {
		return false
	}
	t := f.table
	f.s3.CountSmallBody(t.now().Sub(f.answered))
	hasMemory := t.budget.HalfFree()
	t.mu.Lock()
	defer t.mu.Unlock()
	return hasMemory && t.behind+smallBody <= t.budget.max/4
}
