package flight

import (
	"context"

	"rookery/internal/object"
)

// Whole is a GET that S3 has begun to answer with an info: a GET of the whole object, or of
// whole blocks if the object has a strong ETag.
type Whole struct {
	Context context.Context // of the request
	S3      *S3
	Key     object.Key
	Info    *object.Info
	Get     *Get
	// Changes is the key's number of changes when the info was stored; 0 if it is not known.
	Changes uint64
	// Complete is called when all chunks of a version without a strong ETag are stored.
	Complete func()
}

// Adopt gives the caller a place in a run of the GET's bytes. With a strong ETag the run ends with
// the first extent of these. The GET becomes a new run, or is closed if its first byte already has
// one. If fetch is true, the object is small and the caller must call Fetch; other runs have a
// goroutine of their own.
func (t *Table) Adopt(w Whole) (r *ChunkFetch, fetch bool, err error) {
	g := target{w.Key, w.Info.Pin(), t.node.Floor(w.Key, w.Info)}
	from, to := w.Get.Offset, w.Get.Offset+w.Get.Length
	if w.Info.Strong() {
		to = object.ExtentEnd(from, to)
	}
	own := &ChunkFetch{
		target: g, version: versionKey{w.Key.Hash(), w.Info.Version}, s3: w.S3, info: w.Info, changes: w.Changes, note: w.Info.Note,
		singleGet: !w.Info.Strong(), complete: w.Complete, opened: w.Get, first: from, next: from, end: to, readers: 1,
	}
	fetch = w.Info.Size <= smallBody
	t.mu.Lock()
	r = t.joinRun(&want{target: g, from: from})
	switch {
	case r != nil:
	case fetch: // the caller measures it
		own.ctx = w.Context
		r, err = own, t.add(own)
	default:
		r, err = own, t.start(w.Context, own)
	}
	t.mu.Unlock()
	if r != own || err != nil {
		own.opened.Close()
		fetch = false
	}
	if err != nil {
		return nil, false, err
	}
	return r, fetch, nil
}
