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
	// skipped is when the node was last skipped: its successors in the ring served its keys instead, and stored those
	// objects. The skipped node cannot see this from the ring. Each node that skipped it therefore sets PassedOver in
	// later requests to it. That flag makes the skipped node ask its successors before it asks S3.
	skipped time.Time
	// lacked identifies a purge that the node is assumed not to have applied, because a request that required this
	// purge got no response. lackedAt is when that request failed.
	lacked   object.PurgeIndex
	lackedAt time.Time
}

// lacks reports whether the node recently failed to apply the purge that the argument mark identifies, or an earlier
// purge.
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

// noteSkipped records that a node is being skipped: a later node in the ring is serving its keys.
func (r *Nodes) noteSkipped(node string) {
	r.noteFailure(node, func(f *failures) { f.skipped = r.Now() })
}

// Skip records that this node could not reach another node. The fault may be in this node's own network. In that case
// other nodes cannot reach this node either, and are serving its keys in its place. Skip therefore records both nodes
// as skipped.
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

// ShouldSkip reports whether the caller should try the next node after err. It should if the node did not respond, or
// does not have the bucket yet. A busy node is not skipped, because the next node would have to fetch bytes from S3
// that the busy node has cached.
func ShouldSkip(ctx context.Context, err error) bool {
	return err != nil && ctx.Err() == nil &&
		(errors.Is(err, object.ErrUnreachable) || errors.Is(err, object.ErrUnknownBucket))
}

// RetryBusy calls send, and calls it again after a pause for as long as it returns object.ErrBusy. RetryBusy gives up
// when the total of the pauses would exceed the duration patience.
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
