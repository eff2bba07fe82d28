package node

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/flight"
)

// openAt asks one node, which may be this one, and counts its answer. If this node knows of a purge
// that covers another node's answer, it asks once more, and names the purge.
func (n *Node) openAt(ctx context.Context, node string, ask *object.ReadRequest) (*object.Result, error) {
	switch {
	case node == n.name:
		return n.OpenLocal(ctx, ask)
	case n.peers == nil:
		return nil, object.ErrUnreachable
	case ask.Pin == nil: // a read with a pin has begun, and must not be refused
		if err := n.gate.Enter(); err != nil {
			return nil, err
		}
		defer n.gate.Leave()
	}
	before, asked := n.purges.Note(), n.now()
	a, err := n.send(ctx, node, ask)
	if again := n.askAgain(ask, a, before); again != nil {
		closeBody(a)
		if a, err = n.send(ctx, node, again); n.askAgain(again, a, before) != nil {
			closeBody(a)
			a, err = nil, notApplied(node, again.Floor)
		}
	}
	if err == nil {
		a.Info.Note = purge.Lower(a.Info.Note, before)
	}
	if ask.Pin == nil {
		n.endReplacedCopy(ctx, ask.Key, a, err, asked)
		n.updateCopies(ask.Key, a, err, asked)
	}
	if err != nil {
		n.count.failedOwner(ctx, err)
		return nil, err
	}
	a.Source = object.SourcePeer
	n.policy(ask.Key).count.peerAnswer(a)
	return a, nil
}

// notApplied is the error for a node that has not applied a purge.
func notApplied(node string, floor object.PurgeIndex) error {
	return fmt.Errorf("%s has not applied purge %d: %w", node, floor.Applied, object.ErrUnreachable)
}

// askAgain returns the ask to repeat if purges that this node has applied cover another node's
// answer, and nil if the answer is good or nil. The new ask names the purge, so that the other node
// applies it first. If the object may have been purged, the new ask makes that node revalidate
// it with S3. before is this node's note before the first ask.
func (n *Node) askAgain(ask *object.ReadRequest, a *object.Result, before object.PurgeIndex) *object.ReadRequest {
	if a == nil || ask.Pin != nil { // an ask with a pin names the purge already
		return nil
	}
	isCached := a.Outcome == object.Hit || a.Outcome == object.Stale
	verdict := n.verdictSince(ask.Key, &a.Info, before)
	if verdict != purge.Dead && (verdict != purge.Suspect || !isCached) {
		return nil
	}
	next := *ask
	next.Floor = n.floor(ask.Key, &a.Info)
	if verdict == purge.Suspect {
		next.Suspect = a.Info.Version
	}
	return &next
}

// send sends an ask to another node. It does not send it if the node did not apply the same
// purge a moment ago.
func (n *Node) send(ctx context.Context, node string, ask *object.ReadRequest) (*object.Result, error) {
	for _, r := range n.spread.rings {
		n.handOff.watchRing(r)
	}
	namesPurge := ask.Floor.Applied > 0
	if namesPurge && n.lagging.has(node, ask.Floor) {
		return nil, notApplied(node, ask.Floor)
	}
	sent := n.now()
	a, err := n.peers.Open(ctx, node, n.passedOver.mark(node, ask))
	if namesPurge && ctx.Err() == nil && errors.Is(err, object.ErrUnreachable) {
		n.lagging.add(node, ask.Floor)
	}
	if err != nil {
		return nil, err
	}
	if ask.Pin == nil {
		n.setValidated(ask.Key, a, sent)
	}
	return a, nil
}

// setValidated computes by this node's clock when another node's answer was validated, because
// the clocks may differ. The time that the answer took counts as its age (RFC 9111 §4.2.3).
// The age of a stale answer is not known: it may be stale because of a soft purge.
func (n *Node) setValidated(key object.Key, a *object.Result, sent time.Time) {
	if a.Outcome != object.Stale && a.Outcome != object.Bypass {
		a.Info.Validated = sent.Add(a.TTL - n.lifetime(key, &a.Info).Fresh)
	}
}

// isPassedOver reports whether an error of one node is a reason to ask the next: the node did
// not answer, or does not know the bucket yet. A busy node is not passed over, because the
// next node would have to fetch from S3 what the busy one has.
func isPassedOver(ctx context.Context, err error) bool {
	return err != nil && ctx.Err() == nil &&
		(errors.Is(err, object.ErrUnreachable) || errors.Is(err, object.ErrUnknownBucket))
}

// maxBusy is how often a busy node is asked.
const maxBusy = 5

// retryBusy repeats an ask to a node that is busy, for 0.75 s in all. It is for bodies that
// have begun, which would otherwise be cut.
func retryBusy(ctx context.Context, ask func() (*object.Result, error)) (*object.Result, error) {
	for failures := 1; ; failures++ {
		a, err := ask()
		if !errors.Is(err, object.ErrBusy) || failures == maxBusy || flight.Pause(ctx, 25*time.Millisecond<<failures) != nil {
			return a, err
		}
	}
}

// laggingFor is how long a node that did not apply a purge in time is not asked under that
// purge again. So one read per second waits for it, not each read.
const laggingFor = time.Second

// lagging remembers which nodes have not applied which purge. Safe for concurrent use.
type lagging struct {
	now func() time.Time

	mu    sync.Mutex
	nodes map[string]lag // by name
}

type lag struct {
	floor object.PurgeIndex // that the node has not applied
	until time.Time
}

func newLagging(now func() time.Time) *lagging {
	return &lagging{now: now, nodes: make(map[string]lag)}
}

// add records that a node has not applied the floor.
func (l *lagging) add(node string, floor object.PurgeIndex) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.nodes[node] = lag{floor, l.now().Add(laggingFor)}
}

// has reports whether a node had not applied the floor a moment ago.
func (l *lagging) has(node string, floor object.PurgeIndex) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	e, ok := l.nodes[node]
	return ok && e.floor.Council == floor.Council && e.floor.Applied <= floor.Applied && l.now().Before(e.until)
}
