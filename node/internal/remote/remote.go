// Package remote sends a node's requests to other nodes. calls.go has one call for each operation. formerowners.go
// reads from the former owners of this node's keys, and offers.go gives objects to their owners.
package remote

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/obs/trace"
	"rookery/internal/purge"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
	"rookery/node/internal/entries"
	"rookery/node/internal/host"
	"rookery/node/internal/timing"
	"rookery/node/internal/validity"
	"rookery/ring"
)

// Peers sends operations to other nodes, as node.Peers describes.
type Peers interface {
	Do(ctx context.Context, node string, op peerop.Operation) (*object.Result, error)
}

// Nodes sends requests to other nodes. It records which nodes have failed, and when each ring changed. Safe for
// concurrent use.
type Nodes struct {
	host.Host
	// Local executes an operation on this node; b is nil for an unknown bucket. Set it before the first request.
	Local func(ctx context.Context, b *buckets.Bucket, op peerop.Operation) (*object.Result, error)
	// Sharing tracks the objects that this node is handing to their owner for all zones (see ShareLater).
	Sharing host.Backlog

	validity *validity.Rules
	entries  *entries.Cache
	flights  *flight.Table
	peers    Peers // nil for a single node

	failedOwners *metrics.Counter
	near, far    atomic.Pointer[ringChange] // the last change of Rings.Near and of Rings.Far
	// skipped is when this node last learned that other nodes may have served its keys in its place. It is nil if that
	// has never happened.
	skipped atomic.Pointer[time.Time]

	mu     sync.Mutex
	failed cache.LRU[string, failures] // the recent failures of other nodes, by node name
}

// New returns a Nodes that sends its requests through peers. peers is nil if the cluster has a single node.
func New(h host.Host, v *validity.Rules, e *entries.Cache, flights *flight.Table, peers Peers) *Nodes {
	return &Nodes{
		Host: h, validity: v, entries: e, flights: flights, peers: peers, Sharing: host.Backlog{Max: maxSharing},
		failedOwners: h.Metrics.NewCounter("rookery_owners_passed_over_total"),
		failed:       cache.LRU[string, failures]{Max: maxFailed},
	}
}

// IsAlone reports whether this node cannot send requests to other nodes.
func (r *Nodes) IsAlone() bool { return r.peers == nil }

// Send sends a read to another node. It fails at once if the read requires a purge that the other node recently failed
// to apply.
func (r *Nodes) Send(ctx context.Context, node string, req *object.ReadRequest) (*object.Result, error) {
	return r.send(ctx, node, peerop.Read{ReadRequest: req})
}

// send does the same as Send for any operation.
func (r *Nodes) send(ctx context.Context, node string, op peerop.Operation) (*object.Result, error) {
	for _, watched := range r.Rings.InUse {
		r.watchRing(watched)
	}
	sent, failed, mark := r.Now(), r.failuresOf(node), op.Subject().Mark
	if failed.lacks(mark, sent) {
		return nil, NotApplied(node, mark)
	}
	if sent.Sub(failed.skipped) < timing.SkippedFor {
		// PassedOver tells the other node that it was skipped. Every request during SkippedFor carries the flag, not
		// only the first, because one request may be lost, or the other node may restart and forget the flag.
		op = op.WithPassedOver()
	}
	res, err := r.peers.Do(ctx, node, op)
	hasFailed := ctx.Err() == nil && errors.Is(err, object.ErrUnreachable) && !errors.Is(err, object.ErrSlow)
	if mark.Applied > 0 && hasFailed {
		r.noteFailure(node, func(f *failures) { f.lacked, f.lackedAt = mark, r.Now() })
	}
	if err != nil {
		return nil, err
	}
	if read, isRead := op.(peerop.Read); isRead && read.Pin == nil {
		r.setValidated(read.Key, res, sent)
	}
	return res, nil
}

// setValidated sets the validation time of another node's result by this node's clock, because the two clocks may
// differ. It derives the result's age from the remaining TTL, and adds the duration of the request to that age (RFC
// 9111 §4.2.3). A stale result is left unchanged: a soft purge may have made the result stale, and then its TTL does
// not show its age. During a rollout the other node may have a longer lifetime, which must not give a negative age.
func (r *Nodes) setValidated(key object.Key, res *object.Result, sent time.Time) {
	if res.Outcome != object.Stale && res.Outcome != object.Bypass {
		res.Info.Validated = sent.Add(min(0, res.TTL-r.validity.Lifetime(key, &res.Info).Fresh))
	}
}

// NotApplied is the error for a node that has not applied a purge.
func NotApplied(node string, mark object.PurgeIndex) error {
	return fmt.Errorf("%s has not applied purge %d: %w", node, mark.Applied, object.ErrUnreachable)
}

// ringChange records when this node first used a snapshot of a ring.
type ringChange struct {
	ring  *ring.Snapshot
	since time.Time
}

// watchRing returns the last change of a ring. When it finds a new change, it marks the nodes that have left the ring
// as skipped. Those nodes may not have noticed that they are no longer members, so later requests to them carry the
// flag PassedOver, which tells them that other nodes have served their keys.
func (r *Nodes) watchRing(watched *ring.Ring) *ringChange {
	now, window := watched.Load(), &r.near
	if watched == r.Rings.Far {
		window = &r.far
	}
	w := window.Load()
	if w != nil && w.ring == now {
		return w
	}
	w = &ringChange{ring: now, since: r.Now()}
	window.Store(w)
	for _, former := range watched.Former() {
		for _, name := range former.Members() {
			if !now.Has(name) {
				r.noteSkipped(name)
			}
		}
	}
	return w
}

// askStored asks another node for metadata or bytes from that node's store, and waits only briefly for the response.
// Several readers may wait for the result, so one reader's ctx must not cancel the request; ctx is used only for
// tracing. The request ends when this node closes, or when the caller calls cancel. The caller must call cancel once it
// no longer needs the result.
func (r *Nodes) askStored(
	ctx context.Context, name string, op peerop.Operation,
) (res *object.Result, cancel func(), err error) {
	ctx, cancel = context.WithCancel(trace.Detach(r.Tasks.Context, ctx))
	wait := timing.HandOffWait
	subject := op.Subject()
	owners := r.Rings.Owners(subject.Key, object.ExtentOf(subject.Offset), 0)
	if len(owners) > 0 && owners[0] == name {
		wait = timing.OwnerWait
	}
	timer := time.AfterFunc(wait, cancel)
	res, err = r.send(ctx, name, op)
	if !timer.Stop() && err == nil {
		res.CloseBody()
		err = object.ErrUnreachable
	}
	if err != nil {
		cancel()
		return nil, nil, err
	}
	return res, cancel, nil
}

// CopyBlocks copies a chunk, or whole blocks of a chunk, from another node into this node's store. It sends no request
// to S3. The copy is stored with purgeIndex. The error is object.ErrNotHeld if the other node lacks some of the blocks.
func (r *Nodes) CopyBlocks(ctx context.Context, node string, p *flight.Part, purgeIndex object.PurgeIndex) error {
	from, length := p.From, p.To-p.From
	req := storedBytesRequest(p)
	req.IsOnlySource = true
	res, cancel, err := r.askStored(ctx, node, peerop.Read{ReadRequest: req})
	if err != nil {
		return err
	}
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	defer res.CloseBody()
	if res.Offset != from || res.Length != length {
		return object.ErrNotHeld
	}
	// Limit the wait for a buffer. If the bucket's S3 hangs, stalled fetches may hold the memory for a long time.
	bounded, stop := context.WithTimeout(ctx, timing.OwnerWait)
	defer stop()
	buf, free, err := r.flights.Buffer(bounded, p.Key.Bucket, int(length))
	if err != nil {
		return err
	}
	defer free()
	if _, err := io.ReadFull(res.Body, buf); err != nil {
		return err
	}
	if purge.DeadUnder(purgeIndex, r.validity.PurgeMark(p.Key, p.Info)) {
		return flight.ErrPurged // discard the copy, because purged bytes must not replace newer bytes
	}
	return r.Store.PutBlocks(p.Key, p.Pin.Version, p.Pin.Size, from, purgeIndex, buf)
}
