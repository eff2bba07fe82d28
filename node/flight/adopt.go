package flight

import (
	"context"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
)

// Whole is a GET that S3 has begun to answer with an info: a GET of the whole object, or of
// whole blocks if the object has a strong ETag.
type Whole struct {
	Context context.Context // of the request
	Span    *trace.Fetch    // of the request, or nil
	S3      *S3
	Key     object.Key
	Info    *object.Info
	Get     *Get
	// Changes is the key's change count when the info was stored; 0 if it is not known.
	Changes uint64
	// Complete is called when all chunks of a version without a strong ETag are stored.
	Complete func()
}

// Adopt makes the caller a reader of a fetch of the GET's bytes. The GET becomes a new fetch, or is closed if another
// fetch covers its first byte. With a strong ETag, the new fetch stops at the end of its first extent. If inline is
// true, the object is small and the caller must call Fetch. Other fetches have their own goroutine.
func (t *Table) Adopt(w Whole) (f *ChunkFetch, inline bool, err error) {
	g := target{w.Key, w.Info.Pin(), t.node.Floor(w.Key, w.Info)}
	t.mu.Lock()
	f = t.joinFetch(&missing{target: g, from: w.Get.Offset})
	isJoined := f != nil
	if !isJoined {
		f, inline, err = t.startWith(&w, g)
	}
	t.mu.Unlock()
	if isJoined || err != nil {
		w.Get.Close()
	}
	if err != nil {
		return nil, false, err
	}
	return f, inline, nil
}

// startWith is the part of Adopt that makes the GET a new fetch. The caller holds mu.
func (t *Table) startWith(w *Whole, g target) (f *ChunkFetch, inline bool, err error) {
	from, to := w.Get.Offset, w.Get.Offset+w.Get.Length
	if w.Info.Strong() {
		to = object.ExtentEnd(from, to)
	}
	o := order{
		target: g, version: versionKey{w.Key.Hash(), w.Info.Version}, s3: w.S3, info: w.Info, changes: w.Changes,
		first: from, needed: from, opened: w.Get, singleGet: !w.Info.Strong(), complete: w.Complete,
	}
	if w.Info.Size <= smallBody {
		o.ctx, o.span = w.Context, w.Span
		f = newChunkFetch(t, o, to)
		return f, true, t.add(f)
	}
	o.ctx, o.span = trace.Share(t.ctx, w.Context, "fetch chunks")
	f = newChunkFetch(t, o, to)
	return f, false, t.start(f)
}
