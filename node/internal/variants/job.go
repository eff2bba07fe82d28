package variants

import (
	"context"
	"errors"
	"net/http"

	"rookery/internal/object"
	"rookery/node/flight"
)

// job makes one variant from one version of its source, for all readers that have read this version. Each reader has
// read the source itself, so the job need not check leases, purges or cache directives.
type job struct {
	reader *Reader
	id     jobID
	key    object.Key
	source *source
	cancel context.CancelFunc
	// refs counts the references from readers, from open bodies and from the job's goroutine. Reader.mu guards refs,
	// isAhead and isQueued.
	refs     int
	isAhead  bool // the job makes its variant in advance, and has never had a reader
	isQueued bool // the job waits for the Deriver's workers or memory; see object.Queued

	done     chan struct{} // closed when the fields below are set
	content  content
	derived  *object.Derived // nil if the variant was stored already
	isStored bool
	err      error
}

// jobID is equal for readers that can share a job.
type jobID struct {
	key      object.Hash
	source   object.Version
	modified int64 // the source's Last-Modified, which changes with its headers
	stores   bool
}

// lend sets a result's body to the range that its Offset and Length describe, without copying the job's output. The
// body holds a reference to the job until it is closed.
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

// run is the job's goroutine. It makes the variant or finds it in the store, and only then removes the job from
// Reader.jobs, so that later readers find either the job or the stored variant.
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
	ctx = object.OnQueued(ctx, j.noteQueued)
	derived, err := d.Derive(ctx, j.key, object.Original{Key: j.key.Source(), Info: info, Open: j.source.open})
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

// Release drops one reference, and implements object.Lender. When the last reader leaves, the job is cancelled, unless
// it will store its variant.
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

// makeRoom frees workers and memory for j if a reader has requested j and j is queued. It does so by cancelling all
// jobs that make a variant in advance and never had a reader. The caller holds Reader.mu.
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
