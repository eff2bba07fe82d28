package variants

import (
	"context"
	"errors"
	"net/http"

	"rookery/internal/object"
	"rookery/node/flight"
)

// job makes one variant from one version of its source object. All readers that have seen this version of the source
// share the job. Each reader has already read the source itself, with the usual checks of leases, purges and cache
// directives, so the job need not repeat these checks.
type job struct {
	reader *Reader
	id     jobID
	key    object.Key
	source *source
	cancel context.CancelFunc
	// refs counts the references from readers, from open bodies and from the job's goroutine. Reader.mu guards refs,
	// isAhead and isQueued.
	refs     int
	isAhead  bool // the job makes its variant in advance, and no client has requested it yet
	isQueued bool // the job waits for the Deriver's workers or memory; see object.Original.OnQueued

	done     chan struct{} // closed when the fields below are set
	content  content
	derived  *object.Derived // the Deriver's output; nil if the variant was stored already
	isStored bool
	err      error
}

// jobID identifies a job. Readers whose requests give the same jobID can share one job.
type jobID struct {
	key      object.Hash
	source   object.Version
	modified int64 // the source's Last-Modified, which changes with its headers
	stores   bool
}

// lend sets the body of res to the range of the job's output that res.Offset and res.Length describe. It does not copy
// the bytes, so the body holds a reference to the job until the body is closed.
func (j *job) lend(res *object.Result) {
	j.reader.mu.Lock()
	defer j.reader.mu.Unlock()
	j.refs++
	res.SetBorrowedBytes(res.Offset, j.derived.Body[res.Offset:res.Offset+res.Length], j)
}

// join adds a reader. The caller holds Reader.mu.
func (j *job) join() {
	j.refs++
	j.isAhead = false
	j.makeRoom()
}

// await waits until the job is done, and returns its error.
func (j *job) await(ctx context.Context) error {
	select {
	case <-j.done:
		return j.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// run is the job's goroutine. It makes the variant or finds it in the store. Only afterwards does it remove the job
// from Reader.jobs, so that a later reader always finds either the job or the stored variant.
func (j *job) run(ctx context.Context, d Deriver, when occasion) {
	defer j.Release()
	if when == evenIfStored || !j.findStored() {
		j.derive(ctx, d)
	}
	j.source.close()
	j.cancel()
	j.reader.mu.Lock()
	defer j.reader.mu.Unlock()
	j.remove()
	close(j.done)
}

// findStored reports whether the whole variant is already stored. If so, it renews the variant's info from the job's
// source.
func (j *job) findStored() bool {
	if !j.id.stores {
		return false
	}
	if info := j.reader.renew(j.key, &j.source.res.Info); info != nil {
		j.content, j.isStored = contentOf(info), true
	}
	return j.isStored
}

// derive makes the variant and stores it.
func (j *job) derive(ctx context.Context, d Deriver) {
	info := &j.source.res.Info
	j.source.onQueued = j.noteQueued
	original := object.Original{Key: j.key.Source(), Info: info, Open: j.source.open, OnQueued: j.noteQueued}
	derived, err := d.Derive(ctx, j.key, original)
	if err != nil {
		j.err = j.failure(ctx, err)
		return
	}
	j.derived, j.content = derived, newContent(derived)
	if j.id.stores {
		j.isStored = j.reader.put(j.key, j.content.info(info), derived.Body[:j.content.size])
	}
}

// failure converts an error from Derive into the error for the job's readers. The converted error must not make the
// readers try another node, because that node would fail in the same way.
func (j *job) failure(ctx context.Context, err error) error {
	_, isRefusal := errors.AsType[*object.DeriveError](err)
	_, isS3s := errors.AsType[*object.OriginError](err)
	switch {
	case ctx.Err() != nil:
		return flight.ErrClosed
	case isRefusal, isS3s, errors.Is(err, object.ErrCannotDerive), errors.Is(err, object.ErrBusy),
		errors.Is(err, object.ErrGone), errors.Is(err, object.ErrBroken):
		return err
	}
	j.reader.Log.Warn("making a variant failed", "key", j.key.String(), "err", err)
	return &object.DeriveError{
		Status: http.StatusInternalServerError, Code: "InternalError", Message: "The variant could not be made.",
	}
}

// Release drops one reference to the job, and implements object.Lender. When the last reader leaves, a job that will
// store its variant keeps running, and any other job is cancelled.
func (j *job) Release() {
	j.reader.mu.Lock()
	j.refs--
	refs := j.refs
	if refs == 1 && !j.id.stores {
		j.remove()
		j.cancel()
	}
	j.reader.mu.Unlock()
	if refs == 0 && j.derived != nil && j.derived.Release != nil {
		j.derived.Release()
	}
}

// remove unregisters the job, so that the next reader starts a new one. The caller holds Reader.mu.
func (j *job) remove() {
	if j.reader.jobs[j.id] == j {
		delete(j.reader.jobs, j.id)
	}
}

// noteQueued records whether the job waits for the Deriver's workers or memory.
func (j *job) noteQueued(waits bool) {
	j.reader.mu.Lock()
	defer j.reader.mu.Unlock()
	j.isQueued = waits
	j.makeRoom()
}

// makeRoom frees the Deriver's workers and memory for j, if j has to wait for them and a client has requested j's
// variant. It cancels all jobs that make a variant in advance, which no client has requested yet. The caller holds
// Reader.mu.
func (j *job) makeRoom() {
	if !j.isQueued || j.isAhead {
		return
	}
	for _, other := range j.reader.jobs {
		if other.isAhead {
			other.remove()
			other.cancel()
		}
	}
}
