package flight

import (
	"context"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
)

// This file turns a GET that names no version into a chunk fetch.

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

// MayWait reports whether Fetch may have to wait for S3, for memory or for the disk. Only the caller of Adopt may call
// it, before Fetch.
func (f *ChunkFetch) MayWait() bool {
	t := f.table
	if !f.opened.IsBuffered || !t.budget.HalfFree() {
		return true
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.behind+smallBody > t.budget.max/4
}
