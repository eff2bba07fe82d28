package remote

import (
	"context"
	"errors"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/node/internal/timing"
)

// maxFailed limits the number of nodes whose failures are recorded. Each entry needs about 200 bytes.
const maxFailed = 1024

// failures records the latest failures of one other node.
type failures struct {
	// skipped is when the node's successors last served the node's keys in its place, and thus stored these objects. A
	// node cannot see from the ring that it was skipped. Each node that skipped it therefore sets PassedOver in its
	// next requests, and the skipped node then asks its successors before it asks S3.
	skipped time.Time
	// lacked is the purge mark of a request that the node failed to answer, and lackedAt is when that happened. The
	// node is assumed not to have applied that purge.
	lacked   object.PurgeIndex
	lackedAt time.Time
}

// lacks reports whether the node recently failed to apply the purge at mark, or an earlier purge.
func (f *failures) lacks(mark object.PurgeIndex, now time.Time) bool {
	return f.lacked.Council == mark.Council && f.lacked.Applied <= mark.Applied &&
		now.Sub(f.lackedAt) < timing.LaggingFor
}

func (r *Nodes) failuresOf(node string) failures {
	r.mu.Lock()
	defer r.mu.Unlock()
	f, _ := r.failed.Get(node)
	return f
}

func (r *Nodes) noteFailure(node string, change func(*failures)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f, _ := r.failed.Get(node)
	change(&f)
	r.failed.Add(node, f)
}

// noteSkipped records that a successor serves a node's keys.
func (r *Nodes) noteSkipped(node string) {
	r.noteFailure(node, func(f *failures) { f.skipped = r.Now() })
}

// Skip records that this node could not reach another node. The fault may be in this node's own network, and then other
// nodes cannot reach this node either. Skip therefore records both nodes as skipped.
func (r *Nodes) Skip(node string) {
	r.NoteSelfSkipped()
	r.noteSkipped(node)
}

// NoteSelfSkipped records that other nodes may have served this node's keys.
func (r *Nodes) NoteSelfSkipped() { r.skipped.Store(new(r.Now())) }

// wasSkipped reports whether other nodes may have served this node's keys lately.
func (r *Nodes) wasSkipped() bool {
	at := r.skipped.Load()
	return at != nil && r.Now().Sub(*at) < timing.SkippedFor
}

// CountFailure counts err in the metric of skipped owners, if err means that an owner was unreachable.
func (r *Nodes) CountFailure(ctx context.Context, err error) {
	if ctx.Err() == nil && errors.Is(err, object.ErrUnreachable) {
		r.failedOwners.Inc()
	}
}

// ShouldSkip reports whether an error from a node is a reason to try the next node: the node did not respond, or does
// not have the bucket yet. A busy node is not skipped, because the next node would have to fetch bytes from S3 that the
// busy node has cached.
func ShouldSkip(ctx context.Context, err error) bool {
	return err != nil && ctx.Err() == nil &&
		(errors.Is(err, object.ErrUnreachable) || errors.Is(err, object.ErrUnknownBucket))
}

// RetryBusy repeats a request to a node that is busy, until the pauses add up to patience.
func RetryBusy(
	ctx context.Context, patience time.Duration, send func() (*object.Result, error),
) (*object.Result, error) {
	for wait := timing.FirstBusyPause; ; wait = min(2*wait, timing.LastBusyPause) {
		res, err := send()
		if patience -= wait; !errors.Is(err, object.ErrBusy) || patience < 0 || pause.For(ctx, wait) != nil {
			return res, err
		}
	}
}
