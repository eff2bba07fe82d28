package variants

import (
	"context"
	"errors"
	"log/slog"
	"sync"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/internal/purge"
	"rookery/node/flight"
)

// Node stores the variants that jobs make. Safe for concurrent use.
type Node interface {
	// Lifetime returns whether an object may be stored, and for how long it is fresh.
	Lifetime(key object.Key, info *object.Info) object.Lifetime
	// Mark returns the purge mark for the bytes of a reader that has this info.
	Mark(key object.Key, info *object.Info) object.PurgeIndex
	// Renew renews the stored variant if all of it is stored and it is made from this source. It returns its info, or
	// nil.
	Renew(key object.Key, source *object.Info) *object.Info
	// Put stores a variant, and reports whether all of it is stored.
	Put(key object.Key, info *object.Info, body []byte) bool
}

// Deriver makes the bytes of a variant, as node.Deriver describes.
type Deriver interface {
	Derive(ctx context.Context, key object.Key, source object.Original) (*object.Derived, error)
}

// Options are the arguments of New.
type Options struct {
	Node    Node
	Context context.Context   // its end stops all jobs
	Start   func(func()) bool // calls a function in a goroutine, unless the node is closed
	Gate    *flight.Gate
	Log     *slog.Logger
}

// Jobs has the jobs in progress. Safe for concurrent use.
type Jobs struct {
	o Options

	mu   sync.Mutex // also guards the fields of Job that say so
	byID map[jobID]*Job
}

// New returns a table without jobs.
func New(o Options) *Jobs { return &Jobs{o: o, byID: make(map[jobID]*Job)} }

// jobID is equal for readers that can share a job.
type jobID struct {
	key      object.Hash
	source   object.Version
	modified int64 // the source's Last-Modified, which changes with its headers
	stores   bool
}

// Remake says whether a job trusts the store.
type Remake bool

const (
	// IfMissing means that a job uses a variant that another job has stored since the reader looked.
	IfMissing Remake = false
	// EvenIfStored means that the reader could not read the stored bytes. It gets the job's from memory.
	EvenIfStored Remake = true
)

// Order is one reader's request for a variant.
type Order struct {
	Request *object.ReadRequest
	When    Remake
	Deriver Deriver
	Read    Read // reads the source
}

// Share is one reader's reference to a job that has succeeded. The reader releases it.
type Share struct {
	*Job
	Source *object.Result // the reader's own read of the source, whose body is gone
	Joined bool           // another reader started the job
}

// Info returns the variant's info for the reader.
func (s Share) Info() *object.Info { return s.content.info(&s.Source.Info) }

// errNotAhead says that a job for a variant without a reader would be useless.
var errNotAhead = errors.New("the variant is being made, or cannot be stored")

// Make reads the source, and waits for a job for that version.
func (t *Jobs) Make(ctx context.Context, o Order) (Share, error) {
	s, err := openSource(ctx, t.o.Context, o.Read, o.Request)
	if err != nil {
		return Share{}, err
	}
	if err := t.o.Gate.Enter(); err != nil {
		s.close()
		return Share{}, err
	}
	defer t.o.Gate.Leave()
	if !s.detach() {
		s.close()
		return Share{}, ctx.Err()
	}
	jobCtx, cancel := context.WithCancel(trace.Detach(t.o.Context, ctx))
	j, joined := t.enter(o.Request, s, cancel)
	if j == nil || joined {
		cancel()
		s.close()
	} else if run := func() { j.run(jobCtx, o.Deriver, o.When) }; !t.o.Start(run) {
		run() // ends at once, since the node is closed
	}
	if j == nil {
		return Share{}, errNotAhead
	}
	if err := j.await(ctx); err != nil {
		j.Release()
		return Share{}, err
	}
	return Share{j, s.res, joined}, nil
}

// enter joins the job for the reader's version of the source, or returns a new one that the caller runs. A job is
// not joined if a purge that the reader's source has passed covers the job's: S3 may have other bytes under that ETag.
// A request with Ahead gets nil unless it starts a job that stores its result.
func (t *Jobs) enter(req *object.ReadRequest, s *source, cancel func()) (j *Job, joined bool) {
	info := &s.res.Info
	id := jobID{
		key: req.Key.Hash(), source: info.Version, modified: info.LastModified.Unix(),
		stores: AllowsStoring(req) && t.o.Node.Lifetime(req.Key, &object.Info{Header: info.Header}).Keep,
	}
	mark := t.o.Node.Mark(req.Key, info)
	t.mu.Lock()
	defer t.mu.Unlock()
	j = t.byID[id]
	joined = j != nil && !req.Transient && !purge.DeadUnder(j.source.res.Info.Note, mark)
	if req.Ahead && (joined || !id.stores) {
		return nil, false
	}
	if joined {
		j.join()
		return j, true
	}
	j = &Job{
		jobs: t, id: id, key: req.Key, source: s, cancel: cancel,
		refs: 2, isAhead: req.Ahead, done: make(chan struct{}),
	}
	if !req.Transient {
		t.byID[id] = j
	}
	return j, false
}

// Readers returns how many readers wait for shared jobs.
func (t *Jobs) Readers() (readers int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, j := range t.byID {
		readers += j.refs - 1 // without the job's goroutine
	}
	return readers
}

// AllowsStoring reports whether a reader's variant may be stored.
func AllowsStoring(req *object.ReadRequest) bool {
	return !req.Transient && (req.Wish == nil || !req.Wish.NoStore)
}
