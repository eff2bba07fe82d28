package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/internal/purge"
	"rookery/node/flight"
	"rookery/node/internal/timing"
	"rookery/ring"
)

// remote sends requests to other nodes. It remembers which of them did not answer, which lag behind the purge log, and
// when each ring changed. The caller chooses the node. Safe for concurrent use.
type remote struct {
	common
	validity *validity
	flights  *flight.Table
	peers    Peers // nil for a single node

	skipped   *skippedNodes
	lagging   *lagging
	near, far atomic.Pointer[ringChange] // of the rings in spread
}

func newRemote(c common, v *validity, flights *flight.Table, peers Peers) *remote {
	return &remote{
		common: c, validity: v, flights: flights, peers: peers,
		skipped: newSkippedNodes(c.now), lagging: newLagging(c.now),
	}
}

// isAlone reports whether this node cannot send requests to other nodes.
func (r *remote) isAlone() bool { return r.peers == nil }

// send sends a request to another node. It fails at once if the request names a purge that the node failed to
// apply a moment ago.
func (r *remote) send(ctx context.Context, node string, req *object.ReadRequest) (*object.Result, error) {
	for _, watched := range r.spread.rings {
		r.watchRing(watched)
	}
	namesPurge := req.Floor.Applied > 0
	if namesPurge && r.lagging.has(node, req.Floor) {
		return nil, notApplied(node, req.Floor)
	}
	sent := r.now()
	res, err := r.peers.Open(ctx, node, r.skipped.flag(node, req))
	if namesPurge && ctx.Err() == nil && errors.Is(err, object.ErrUnreachable) {
		r.lagging.add(node, req.Floor)
	}
	if err != nil {
		return nil, err
	}
	if req.Pin == nil {
		r.setValidated(req.Key, res, sent)
	}
	return res, nil
}

// setValidated computes by this node's clock when another node's result was validated, because the clocks may
// differ. The time that the request took counts as its age (RFC 9111 §4.2.3). The age of a stale result is
// not known: it may be stale because of a soft purge.
func (r *remote) setValidated(key object.Key, res *object.Result, sent time.Time) {
	if res.Outcome != object.Stale && res.Outcome != object.Bypass {
		res.Info.Validated = sent.Add(res.TTL - r.validity.lifetime(key, &res.Info).Fresh)
	}
}

// notApplied is the error for a node that has not applied a purge.
func notApplied(node string, mark object.PurgeIndex) error {
	return fmt.Errorf("%s has not applied purge %d: %w", node, mark.Applied, object.ErrUnreachable)
}

// ringChange is when this node first used a ring.
type ringChange struct {
	ring  *ring.Snapshot
	since time.Time
}

// watchRing notices a change of a ring. Nodes that have left the ring are skipped from now on. They may
// not have noticed, so they are recorded in skipped.
func (r *remote) watchRing(watched *ring.Ring) *ringChange {
	now, window := watched.Load(), &r.near
	if watched == r.spread.far {
		window = &r.far
	}
	w := window.Load()
	if w != nil && w.ring == now {
		return w
	}
	w = &ringChange{ring: now, since: r.now()}
	window.Store(w)
	for _, former := range watched.Former() {
		for _, name := range former.Members() {
			if !now.Has(name) {
				r.skipped.add(name)
			}
		}
	}
	return w
}

// askStored asks another node for something that it has stored, and waits only briefly.
// Several readers may wait for the result, so the request ends with the
// node, and ctx is only for traces. The caller calls cancel when it no longer needs the result.
func (r *remote) askStored(
	ctx context.Context, name string, req *object.ReadRequest,
) (res *object.Result, cancel func(), err error) {
	ctx, cancel = context.WithCancel(trace.Detach(r.tasks.ctx, ctx))
	wait := timing.HandOffWait
	owners := r.spread.owners(req.Key, object.ExtentOf(req.Range.First), 0)
	if len(owners) > 0 && owners[0] == name {
		wait = timing.OwnerWait
	}
	timer := time.AfterFunc(wait, cancel)
	res, err = r.send(ctx, name, req)
	if !timer.Stop() && err == nil {
		closeBody(res)
		err = object.ErrUnreachable
	}
	if err != nil {
		cancel()
		return nil, nil, err
	}
	return res, cancel, nil
}

// blockCopy is a chunk, or whole blocks of one, to copy from another node.
type blockCopy struct {
	from       string // the node that has the bytes
	key        object.Key
	info       *object.Info // nil if it is not known
	pin        *object.Pin
	bytes      interval
	mark       object.PurgeIndex // the other node must have applied this purge; zero for none
	purgeIndex object.PurgeIndex // stored with the copy
}

// copyBlocks stores blocks that another node has stored. S3 is not asked. The error is
// object.ErrNotHeld if that node lacks some of them.
func (r *remote) copyBlocks(ctx context.Context, c *blockCopy) error {
	from, length := c.bytes.from, c.bytes.to-c.bytes.from
	wanted := &versionRange{key: c.key, pin: *c.pin, mark: c.mark, bytes: c.bytes}
	res, cancel, err := r.storedBytes(ctx, c.from, wanted)
	if err != nil {
		return err
	}
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	defer closeBody(res)
	if res.Offset != from || res.Length != length {
		return object.ErrNotHeld
	}
	// Limit the wait: memory may stay short for a long time if the bucket's S3 hangs.
	bounded, stop := context.WithTimeout(ctx, timing.OwnerWait)
	defer stop()
	buf, free, err := r.flights.Buffer(bounded, c.key.Bucket, int(length))
	if err != nil {
		return err
	}
	defer free()
	if _, err := io.ReadFull(res.Body, buf); err != nil {
		return err
	}
	if purge.DeadUnder(c.purgeIndex, r.validity.purgeMark(c.key, c.info)) {
		return flight.ErrPurged // dead bytes must not replace newer ones
	}
	return r.store.PutBlocks(c.key, c.pin.Version, c.pin.Size, from, c.purgeIndex, buf)
}

// shouldSkip reports whether an error of one node is a reason to ask the next: the node did not answer, or
// does not have the bucket yet. A busy node is not skipped, because the next node would have to fetch
// from S3 what the busy one has.
func shouldSkip(ctx context.Context, err error) bool {
	return err != nil && ctx.Err() == nil &&
		(errors.Is(err, object.ErrUnreachable) || errors.Is(err, object.ErrUnknownBucket))
}

// retryBusy repeats a request to a node that is busy, until the pauses add up to patience.
func retryBusy(
	ctx context.Context, patience time.Duration, send func() (*object.Result, error),
) (*object.Result, error) {
	for wait := timing.FirstBusyPause; ; wait = min(2*wait, timing.LastBusyPause) {
		res, err := send()
		if patience -= wait; !errors.Is(err, object.ErrBusy) || patience < 0 || pause.For(ctx, wait) != nil {
			return res, err
		}
	}
}
