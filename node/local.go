package node

import (
	"context"
	"errors"
	"time"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/internal/purge"
	"rookery/node/flight"
)

// OpenLocal answers with what this node has stored or fetches from S3. It never asks another
// node for the answer, so a read makes at most one hop. If the ask has no Pin, this node acts as
// the key's owner. The answer may end before the range does, at the first extent that another
// node owns.
func (n *Node) OpenLocal(ctx context.Context, ask *object.ReadRequest) (*object.Result, error) {
	ctx, step := trace.Begin(ctx, trace.Unmeasured, "look up")
	a, err := n.openLocal(ctx, ask)
	if err == nil {
		step.Text(trace.Source, a.Source.String())
		step.Text(trace.Outcome, a.Outcome.String())
	}
	if errors.Is(err, object.ErrNotHeld) {
		step.End(nil)
	} else {
		step.End(err)
	}
	return a, err
}

func (n *Node) openLocal(ctx context.Context, ask *object.ReadRequest) (*object.Result, error) {
	b := n.from(ctx, ask.Key)
	if b == nil {
		return nil, object.ErrUnknownBucket
	}
	ctx = b.within(ctx)
	if ask.PassedOver {
		n.passedOver.addSelf()
	}
	if ask.Offer {
		return n.acceptOffer(ctx, ask)
	}
	if err := n.awaitFloor(ctx, ask.Floor); err != nil {
		return nil, err
	}
	if ask.Pin != nil && ask.Ahead {
		return n.fetchParts(ctx, ask)
	}
	if ask.Pin != nil {
		return n.openPinned(ctx, ask)
	}
	n.comparePending(&ask.Key)
	if ask.Purpose == object.ToRecheck {
		return n.recheck(ctx, ask)
	}
	if a, err := n.openHot(ask); a != nil || err != nil {
		return a, err
	}
	if a := n.openDiskHit(ask); a != nil {
		return a, nil
	}
	for restarts := 0; ; restarts++ {
		a, err := n.openAsOwner(ctx, ask)
		if !errors.Is(err, object.ErrGone) || restarts == maxRestarts {
			return a, err
		}
	}
}

// openAsOwner looks up the object's info, on this node's disk or at S3, and opens the bytes.
func (n *Node) openAsOwner(ctx context.Context, ask *object.ReadRequest) (*object.Result, error) {
	find := n.lookup
	if ask.MaxSize > 0 {
		find = n.lookupSmall
	}
	f, err := find(ctx, ask)
	if err != nil {
		return nil, err
	}
	if f.call != nil {
		defer n.release(f.call)
	}
	a := &object.Result{
		Info: *f.info, Source: f.source, Outcome: f.outcome, Collapsed: f.collapsed, TTL: n.ttl(n.now(), f.info, f.life),
		Changed: f.changed, Requested: f.requested, ForwardStatus: f.status,
	}
	if f.outcome == object.Stale { // it may be stale because of a soft purge, although its age is low
		a.TTL = min(a.TTL, -time.Second)
	}
	if !f.life.Keep {
		return n.openBypass(ctx, ask, f, a)
	}
	a.Stored = f.outcome == object.Miss && n.canStore()
	if !ask.HeadOnly {
		err := n.addBody(ctx, ask, f, a)
		if errors.Is(err, object.ErrGone) && f.call != nil {
			n.removeCall(f.call, ask.Key) // S3 has another version by now: the next reader must ask it again
		}
		if err != nil {
			return nil, err
		}
		n.shareLater(ctx, ask.Key, a)
	} else if f.outcome == object.Hit {
		n.putHotInfo(ask.Key, f.info)
	}
	n.policy(ask.Key).count.answer(a)
	return a, nil
}

// addBody adds the requested bytes to the answer, as far as this node owns them. They are not
// older than the purges that the info's note covers. A later purge may cover them.
func (n *Node) addBody(ctx context.Context, ask *object.ReadRequest, f found, a *object.Result) error {
	from, to, err := ask.Range.Resolve(f.info.Size)
	if err != nil {
		return err
	}
	a.Offset, a.Length = from, n.answeredEnd(ask.Key, &f, from, to)-from
	floor := purge.Lower(n.floor(ask.Key, f.info), f.info.Note)
	if ask.OnlyStored() && !ask.OnlyIfHave && (a.Length != to-from || !n.isStored(ask.Key, f.info.Pin(), from, to, floor)) {
		return object.ErrNotHeld // the client allows no request to S3, and another node would send one
	}
	if a.Length == 0 {
		return nil
	}
	if !n.setCallBody(f.call, floor, a) && !n.setSmallBody(ask.Key, &f, a) {
		if err := n.openBody(ctx, ask, f, f.info.Pin(), floor, a); err != nil {
			return err
		}
	}
	if f.call != nil && f.call.run != nil { // the bytes may be stored by now, but they were fetched for this read
		a.Source, a.Stored = object.SourceOrigin, n.canStore()
		a.Collapsed = f.collapsed // the run belongs to the call, not to another reader
	}
	return nil
}

// openPinned answers with bytes of the version that ask.Pin names.
func (n *Node) openPinned(ctx context.Context, ask *object.ReadRequest) (*object.Result, error) {
	pin := *ask.Pin
	from, to, err := ask.Range.Resolve(pin.Size)
	if err != nil {
		return nil, err
	}
	a := &object.Result{
		Info:   object.Info{Version: pin.Version, Size: pin.Size, ETag: pin.ETag, Note: pin.Note},
		Offset: from, Length: to - from, Source: object.SourceDisk, Outcome: object.Hit,
	}
	if from == to {
		return a, nil
	}
	floor := purge.Higher(n.floor(ask.Key, nil), ask.Floor)
	if ask.OnlyIfHave {
		a.Length = n.flights.StoredEnd(ask.Key, pin, floor, from, to) - from
		if a.Length == 0 {
			return nil, object.ErrNotHeld
		}
	}
	if err := n.openBody(ctx, ask, found{}, pin, floor, a); err != nil {
		return nil, err
	}
	n.policy(ask.Key).count.answer(a)
	return a, nil
}

// openBody opens a body for the answer's Offset and Length, from the store or from S3, and waits
// for its first bytes. Bytes with a note below floor are dead.
func (n *Node) openBody(ctx context.Context, ask *object.ReadRequest, f found, pin object.Pin, floor object.PurgeIndex, a *object.Result) error {
	part := flight.Part{
		S3: n.from(ctx, ask.Key).s3, Key: ask.Key, Info: f.info, Pin: pin, Floor: floor,
		From: a.Offset, To: a.Offset + a.Length, OnlyStored: ask.OnlyStored(),
	}
	if f.call != nil {
		part.CallRun = f.call.run
	}
	b, err := n.flights.Open(ctx, part)
	if err != nil {
		return err
	}
	a.Body, a.Source, a.Stored = b, b.Source(), false
	switch {
	case a.Source == object.SourceOrigin:
		a.Stored, a.Collapsed = n.canStore(), a.Collapsed || b.IsShared()
		if a.Outcome != object.Stale {
			a.Outcome = object.Miss
		}
	case a.Source == object.SourceDisk && a.Outcome != object.Stale && !b.RestIsStored():
		a.Outcome, a.Stored, a.Collapsed = object.Miss, n.canStore(), a.Collapsed || b.IsShared()
	}
	return nil
}
