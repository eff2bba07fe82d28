package variants

import (
	"context"
	"errors"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/internal/purge"
	"rookery/node/internal/buckets"
	"rookery/node/internal/validity"
)

// occasion is the reason for making a variant. It decides whether the job may use a stored variant.
type occasion uint8

const (
	// ifMissing means that the reader has found no stored variant. If a variant has been stored since the reader's
	// lookup, the job uses it.
	ifMissing occasion = iota
	// evenIfStored means that the reader could not read the stored bytes. The job therefore makes the variant again,
	// and the reader gets the bytes from the job's memory.
	evenIfStored
	// withoutReader means that the variant is made in advance, before any client has requested it. As with ifMissing,
	// the job uses a stored variant if there is one.
	withoutReader
)

// make reads the source, and then joins or starts the job that makes the variant from that version of the source. It
// returns the job's variant.
func (v *Reader) make(
	ctx context.Context, b *buckets.Bucket, req *object.ReadRequest, when occasion,
) (*object.Result, error) {
	deriver := *v.deriver.Load()
	switch {
	case req.OnlyStored():
		return nil, v.notHeld(ctx, b, req)
	case deriver == nil:
		return nil, object.ErrCannotDerive
	}
	s, err := v.openSource(ctx, b, req)
	if err != nil {
		return nil, err
	}
	j, joined, err := v.share(ctx, req, s, when, func(ctx context.Context, j *job) { j.run(ctx, deriver, when) })
	if err != nil {
		return nil, err
	}
	defer j.Release()
	f := v.confirmed(req.Key, j.content.info(&s.res.Info), s.res)
	if j.derived != nil {
		f.Outcome, f.Source, f.Collapsed = object.Miss, s.res.Source, joined
		return v.serveDerived(ctx, req, j, f, when)
	}
	res, err := v.serve(ctx, b, req, f)
	if errors.Is(err, object.ErrNotHeld) {
		return v.make(ctx, b, req, evenIfStored)
	}
	return res, err
}

// serveDerived returns a result with the bytes that a job has made. A body that is longer than a block is read from the
// disk if possible, so that a slow client does not hold the Deriver's memory.
func (v *Reader) serveDerived(
	ctx context.Context, req *object.ReadRequest, j *job, f validity.Found, when occasion,
) (*object.Result, error) {
	if !j.id.stores || !f.Life.Keep {
		f.Outcome = object.Bypass
	}
	res, err := v.result(req, &f)
	if err != nil {
		return nil, err
	}
	res.Stored = j.isStored
	prefersDisk := res.Stored && res.Length > object.BlockBytes && when == ifMissing
	mark := v.validity.ReaderMark(req.Key, f.Info)
	if res.Length > 0 && (!prefersDisk || v.openStored(ctx, j.source.bucket, req, mark, res) != nil) {
		j.lend(res)
	}
	return res, nil
}

// errNotAhead means that a request to make a variant in advance (peerop.MakeAhead) has started no job, because the job
// would be useless.
var errNotAhead = errors.New("the variant is being made, or cannot be stored")

// share joins or starts the job that makes the variant from the source s, and waits for the job to finish. It takes
// ownership of s. If share starts a job, it calls the function run in a new goroutine. The caller releases the job.
func (v *Reader) share(
	ctx context.Context, req *object.ReadRequest, s *source, when occasion, run func(context.Context, *job),
) (j *job, joined bool, err error) {
	if err := v.Gate.Enter(); err != nil {
		s.close()
		return nil, false, err
	}
	defer v.Gate.Leave()
	if !s.detach() {
		s.close()
		return nil, false, ctx.Err()
	}
	jobCtx, cancel := context.WithCancel(trace.Detach(v.Tasks.Context, ctx))
	if j, joined = v.enter(req, s, when, cancel); j == nil || joined {
		cancel()
		s.close()
	} else if own := j; !v.Tasks.Start(func() { run(jobCtx, own) }) {
		run(jobCtx, j) // the node is closed, so the job ends at once
	}
	if j == nil {
		return nil, false, errNotAhead
	}
	if err := j.await(ctx); err != nil {
		j.Release()
		return nil, false, err
	}
	return j, joined, nil
}

// enter joins the running job for the reader's version of the source, or returns a new job that the caller must run. It
// does not join a job whose source was purged after the job read it, because S3 may now have other bytes under the same
// ETag.
//
// For a variant that is made in advance (withoutReader), enter returns nil if it would join a job, or if the variant
// may not be stored.
func (v *Reader) enter(req *object.ReadRequest, s *source, when occasion, cancel func()) (j *job, joined bool) {
	info := &s.res.Info
	id := jobID{
		key: req.Key.Hash(), source: info.Version, modified: info.LastModified.Unix(),
		stores: allowsStoring(req) && v.validity.Lifetime(req.Key, &object.Info{Header: info.Header}).Keep,
	}
	mark := v.validity.ReaderMark(req.Key, info)
	v.mu.Lock()
	defer v.mu.Unlock()
	j = v.jobs[id]
	joined = j != nil && !req.Transient && !purge.DeadUnder(j.source.res.Info.PurgeIndex, mark)
	if when == withoutReader && (joined || !id.stores) {
		return nil, false
	}
	if joined {
		j.join()
		return j, true
	}
	j = &job{
		reader: v, id: id, key: req.Key, source: s, cancel: cancel,
		refs: 2, isAhead: when == withoutReader, done: make(chan struct{}),
	}
	if !req.Transient {
		v.jobs[id] = j
	}
	return j, false
}

// Readers returns how many readers wait for shared jobs.
func (v *Reader) Readers() (readers int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, j := range v.jobs {
		readers += j.refs - 1 // one reference belongs to the job's goroutine
	}
	return readers
}

// allowsStoring reports whether the request allows its variant to be stored.
func allowsStoring(req *object.ReadRequest) bool {
	return !req.Transient && (req.CacheControl == nil || !req.CacheControl.NoStore)
}
