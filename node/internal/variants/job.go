package variants

import (
	"context"
	"errors"
	"net/http"

	"rookery/internal/object"
	"rookery/node/flight"
)

// Job makes one variant from one version of its source, for all readers that have read this version. Each
// reader has read the source itself, so leases, purges and cache directives need no rules of their own here.
type Job struct {
	jobs     *Jobs
	id       jobID
	key      object.Key
	source   *source
	cancel   context.CancelFunc
	refs     int  // readers, bodies and the job's goroutine; guarded by Jobs.mu, as are the next two
	isAhead  bool // the job has never had a reader
	isQueued bool // see object.Queued

	done     chan struct{} // closed when the fields below are set
	content  content
	derived  *object.Derived // nil if the variant was stored already
	isStored bool
	err      error
}

// IsDerived reports whether the job has the bytes. Otherwise it found the variant in the store.
func (j *Job) IsDerived() bool { return j.derived != nil }

// MayStore reports whether the variant was meant to be stored.
func (j *Job) MayStore() bool { return j.id.stores }

// IsStored reports whether all of the variant is stored.
func (j *Job) IsStored() bool { return j.isStored }

// Lend gives a result the bytes for its Offset and Length from the job's memory, until its body is closed.
func (j *Job) Lend(res *object.Result) {
	j.jobs.mu.Lock()
	defer j.jobs.mu.Unlock()
	j.refs++
	res.SetBorrowedBytes(res.Offset, j.derived.Body[res.Offset:res.Offset+res.Length], j)
}

// join adds a reader. The caller holds Jobs.mu.
func (j *Job) join() {
	j.refs++
	j.isAhead = false
	j.makeRoom()
}

// await waits until the job is done, and returns its error.
func (j *Job) await(ctx context.Context) error {
	select {
	case <-j.done:
		return j.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// run is the job's goroutine. It removes the job when later readers can find the variant in the store.
func (j *Job) run(ctx context.Context, d Deriver, when Remake) {
	defer j.Release()
	if when == EvenIfStored || !j.findStored() {
		j.derive(ctx, d)
	}
	j.source.close()
	j.cancel()
	j.jobs.mu.Lock()
	defer j.jobs.mu.Unlock()
	j.remove()
	close(j.done)
}

// findStored reports whether the whole variant is stored, and renews it.
func (j *Job) findStored() bool {
	if !j.id.stores {
		return false
	}
	if info := j.jobs.o.Node.Renew(j.key, &j.source.res.Info); info != nil {
		j.content, j.isStored = contentOf(info), true
	}
	return j.isStored
}

// derive makes the variant and stores it.
func (j *Job) derive(ctx context.Context, d Deriver) {
	info := &j.source.res.Info
	ctx = object.OnQueued(ctx, j.noteQueued)
	derived, err := d.Derive(ctx, j.key, object.Original{Key: j.key.Source(), Info: info, Open: j.source.open})
	if err != nil {
		j.err = j.failure(ctx, err)
		return
	}
	j.derived, j.content = derived, newContent(derived)
	if j.id.stores {
		j.isStored = j.jobs.o.Node.Put(j.key, j.content.info(info), derived.Body[:j.content.size])
	}
}

// failure returns the readers' error for that of Derive. It must not be one that makes them ask another node, which
// would fail in the same way.
func (j *Job) failure(ctx context.Context, err error) error {
	_, isRefusal := errors.AsType[*object.DeriveError](err)
	_, isS3s := errors.AsType[*object.OriginError](err)
	switch {
	case ctx.Err() != nil:
		return flight.ErrClosed
	case isRefusal, isS3s, errors.Is(err, object.ErrCannotDerive), errors.Is(err, object.ErrBusy),
		errors.Is(err, object.ErrGone), errors.Is(err, object.ErrBroken):
		return err
	}
	j.jobs.o.Log.Warn("making a variant failed", "key", j.key.String(), "err", err)
	return &object.DeriveError{
		Status: http.StatusInternalServerError, Code: "InternalError", Message: "The variant could not be made.",
	}
}

// Release drops one reference, and implements object.Lender. A job without readers goes on only if it stores its
// result.
func (j *Job) Release() {
	j.jobs.mu.Lock()
	j.refs--
	refs := j.refs
	if refs == 1 && !j.id.stores {
		j.remove()
		j.cancel()
	}
	j.jobs.mu.Unlock()
	if refs == 0 && j.derived != nil && j.derived.Release != nil {
		j.derived.Release()
	}
}

// remove makes the next reader start a new job. The caller holds Jobs.mu.
func (j *Job) remove() {
	if j.jobs.byID[j.id] == j {
		delete(j.jobs.byID, j.id)
	}
}

// noteQueued records whether the job waits for the Deriver's workers or memory.
func (j *Job) noteQueued(waits bool) {
	j.jobs.mu.Lock()
	defer j.jobs.mu.Unlock()
	j.isQueued = waits
	j.makeRoom()
}

// makeRoom cancels all jobs that never had a reader, if this one has and must wait. The caller holds Jobs.mu.
func (j *Job) makeRoom() {
	if !j.isQueued || j.isAhead {
		return
	}
	for _, other := range j.jobs.byID {
		if other.isAhead {
			other.remove()
			other.cancel()
		}
	}
}
