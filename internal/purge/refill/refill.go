// Package refill reads new objects in the background after their purges, as a client would, so that their owners fetch
// and store them. It never delays a purge or a write, pauses while clients need the node, and does not retry. Objects
// beyond its limits are skipped, and fetched when a client reads them.
package refill

import (
	"context"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"golang.org/x/sync/errgroup"

	"rookery/internal/object"
)

const (
	// MaxWaiting is the length of a queue.
	MaxWaiting = 1000
	// UnknownSize is the Job.Size of an object whose size S3 must be asked for.
	UnknownSize = -1

	maxReads   = 4
	checkEvery = 250 * time.Millisecond // whether the node is still busy
	// A read may take leastTime, and a second for each leastRate bytes.
	leastTime = 2 * time.Minute
	leastRate = 2 << 20
)

// Node is what a queue needs from its node. Safe for concurrent use.
type Node interface {
	// Open reads an object as for a client.
	Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error)
	// Busy returns why clients need the node's resources, or S3's; "" if they do not.
	Busy(bucket string) string
}

// Options are the arguments of New.
type Options struct {
	Node Node
	// AwaitComplete waits until the purges up to a number are complete. It may be nil if no job has a Purge.
	AwaitComplete func(ctx context.Context, number uint64) error
	RequestID     string // of the reads
	// Read, Skipped and Failed count the objects.
	Read, Skipped, Failed *metrics.Counter
	Log                   *slog.Logger
	After                 func(time.Duration) <-chan time.Time // time.After, or its replacement in a test
}

// Job is an object to read. Sizes are in bytes.
type Job struct {
	Key     object.Key
	Size    int64  // or UnknownSize
	MaxSize int64  // a larger object is skipped
	Tail    int64  // only so many of the last bytes are read; 0 for all
	Purge   uint64 // the number of the object's purge; 0 if that is complete
}

// Queue holds the jobs that Run has not begun, at most one for each key. It is safe for concurrent use.
type Queue struct {
	o          Options
	order      chan object.Key
	unfinished atomic.Int64

	mu      sync.Mutex
	waiting map[object.Key]Job
}

// New returns an empty queue.
func New(o Options) *Queue {
	return &Queue{o: o, order: make(chan object.Key, MaxWaiting), waiting: make(map[object.Key]Job)}
}

// Unfinished returns the number of jobs that wait or run.
func (q *Queue) Unfinished() int64 { return q.unfinished.Load() }

// Add queues a job without waiting. It replaces a waiting job of the same key.
func (q *Queue) Add(job Job) {
	q.mu.Lock()
	defer q.mu.Unlock()
	old, isWaiting := q.waiting[job.Key]
	if !isWaiting && (job.Size > job.MaxSize || len(q.order) == cap(q.order)) {
		q.o.Skipped.Inc()
		return
	}
	job.Purge = max(job.Purge, old.Purge)
	q.waiting[job.Key] = job
	if !isWaiting {
		q.unfinished.Add(1)
		q.order <- job.Key
	}
}

func (q *Queue) remove(key object.Key) Job {
	q.mu.Lock()
	defer q.mu.Unlock()
	job := q.waiting[key]
	delete(q.waiting, key)
	return job
}

// Run reads objects until ctx ends. It waits until an object's purge is complete: an owner that has not applied it
// would return the old version, or discard the new one.
func (q *Queue) Run(ctx context.Context) {
	var reads errgroup.Group
	reads.SetLimit(maxReads)
	defer func() { _ = reads.Wait() }() // the reads count their errors
	var complete uint64
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case key := <-q.order:
			job := q.remove(key)
			if job.Purge > complete && q.o.AwaitComplete(ctx, job.Purge) != nil {
				q.finish(q.o.Failed)
				continue
			}
			complete = max(complete, job.Purge)
			reads.Go(func() error { q.warm(ctx, job); return nil })
		}
	}
}

func (q *Queue) finish(outcome *metrics.Counter) {
	outcome.Inc()
	q.unfinished.Add(-1)
}

func (q *Queue) warm(ctx context.Context, job Job) {
	wasRead, err := false, q.prepare(ctx, &job)
	if err == nil && job.Size <= job.MaxSize {
		wasRead, err = q.read(ctx, job)
	}
	switch {
	case err != nil:
		q.o.Log.Debug("warming a new object failed", "bucket", job.Key.Bucket, "key", job.Key.Name, "err", err)
		q.finish(q.o.Failed)
	case wasRead:
		q.finish(q.o.Read)
	default:
		q.finish(q.o.Skipped)
	}
}

// prepare waits until the node is not busy. It then gets an unknown size with a HEAD, so that an object that is too
// large costs no GET.
func (q *Queue) prepare(ctx context.Context, job *Job) error {
	ctx, cancel := context.WithTimeout(ctx, leastTime)
	defer cancel()
	for q.o.Node.Busy(job.Key.Bucket) != "" && ctx.Err() == nil {
		select {
		case <-q.o.After(checkEvery):
		case <-ctx.Done():
		}
	}
	if err := ctx.Err(); err != nil || job.Size != UnknownSize {
		return err
	}
	result, err := q.o.Node.Open(ctx, &object.ReadRequest{Key: job.Key, HeadOnly: true, RequestID: q.o.RequestID})
	if err == nil {
		job.Size = result.Info.Size
	}
	return err
}

// read reads an object or its tail, unless it has grown too large or may not be cached.
func (q *Queue) read(ctx context.Context, job Job) (wasRead bool, err error) {
	req, bytes := &object.ReadRequest{Key: job.Key, RequestID: q.o.RequestID, Prewarm: true}, job.Size
	if job.Tail > 0 && job.Tail < job.Size {
		req.Range, bytes = object.Range{Kind: object.Suffix, Last: job.Tail}, job.Tail
	}
	ctx, cancel := context.WithTimeout(ctx, leastTime+time.Duration(bytes/leastRate)*time.Second)
	defer cancel()
	result, err := q.o.Node.Open(ctx, req)
	if err != nil {
		return false, err
	}
	wanted := result.Outcome != object.Bypass && result.Length <= job.MaxSize
	if result.Body == nil {
		return wanted, nil
	}
	defer result.Body.Close()
	if wanted {
		_, err = io.Copy(io.Discard, result.Body)
	}
	return wanted, err
}
