package node

import (
	"bytes"
	"context"
	"time"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/internal/purge"
	"rookery/store"
)

// openOwnDiskHit is openDiskHit for a client of this node, if this node is the first to ask for the key. A traced read
// is left to OpenLocal, which records the step.
func (n *Node) openOwnDiskHit(ctx context.Context, ask *object.ReadRequest) *object.Result {
	var room [maxSteps]step
	if len(n.spread.steps(room[:0], ask.Key, 0, 0)) > 0 || trace.IsTraced(ctx) {
		return nil
	}
	a := n.openDiskHit(ask)
	n.spread.learn(ask.Key, a)
	return a
}

// openDiskHit answers a read of a small object, or of a short range, with one read from the disk. It returns nil unless
// the answer is a plain hit: the bytes are stored, the info is fresh, and no purge may cover either. All other cases are
// left to openAsOwner.
func (n *Node) openDiskHit(ask *object.ReadRequest) *object.Result {
	if ask.HeadOnly || !n.isLeased(ask.Key) { // the lease is checked before the floors
		return nil
	}
	var ttl time.Duration
	var from, to int64
	accept := func(o *store.Hit) bool {
		var err error
		from, to, err = ask.Range.Resolve(o.Info.Size)
		ttl = n.freshFor(ask, &o.Info, n.now(), false)
		return err == nil && from < to && ttl > 0 && n.isUnpurged(ask.Key, o)
	}
	var o *store.Hit
	if ask.Range.Kind != object.Whole {
		o = n.store.ReadShortRange(ask.Key, ask.Range, accept)
	}
	if o == nil {
		o = n.readSmall(ask.Key, accept)
	}
	if o == nil {
		return nil
	}
	a := ask.NewAnswer()
	a.Info, a.Source, a.Outcome, a.TTL = o.Info, object.SourceDisk, object.Hit, ttl
	a.SetBorrowedBytes(from, o.Body[from-o.Offset:to-o.Offset], o)
	n.policy(ask.Key).count.answer(a)
	return a
}

// readSmall reads a small object if accept returns true for it, and offers a copy to the hot set if that is worth it.
func (n *Node) readSmall(key object.Key, accept func(*store.Hit) bool) *store.Hit {
	changes := n.changes.now(key)
	o := n.store.ReadSmall(key, accept)
	if o != nil && n.store.IsWorthHot(key, &o.Info) && n.spread.owns(key, 0, o.Info.Size) {
		n.putHot(key.Clone(), &o.Info, bytes.Clone(o.Body), changes)
	}
	return o
}

// isUnpurged reports whether no purge covers a hit's info or its bytes.
func (n *Node) isUnpurged(key object.Key, o *store.Hit) bool {
	return n.verdict(key, &o.Info) == purge.Alive && !purge.DeadUnder(o.Note, n.floor(key, &o.Info))
}
