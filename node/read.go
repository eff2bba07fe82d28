package node

import (
	"context"
	"errors"
	"time"

	"rookery/internal/object"
	"rookery/store"
)

// maxRestarts is how often a read starts again because S3 has another version by now.
const maxRestarts = 2

// Open reads an object for a client of this node. It tries, in this order:
//
//  1. the hot set of this node (hot.go), and a plain hit on its disk if it is the key's owner (diskhit.go)
//  2. copies of other nodes' objects on this node's disk (copies.go)
//  3. the key's owner, or a successor if the owner does not answer (peers.go)
//  4. this node, if it is the owner or no other node answers (local.go); it fetches from S3
//     what is not stored
//
// The answer covers the whole Range. Other nodes own the object's further extents, so their
// bytes are read from there (clusterbody.go).
//
// Errors are *object.OriginError (S3's own answer), object.ErrUnsatisfiableRange,
// ErrUnknownBucket, ErrBusy, ErrGone (S3 replaced the object faster than it could be read),
// ErrBroken, or the context's.
//
// Open changes the ask's Key: it sets Place, and may replace the strings by copies.
func (s *Buckets) Open(ctx context.Context, ask *object.ReadRequest) (*object.Result, error) {
	b := s.configured(ask.Key.Bucket)
	if b == nil {
		return nil, object.ErrUnknownBucket
	}
	ask.Key.Place = b.Place
	n := s.node
	n.comparePending(&ask.Key)
	if n.purges.IsPending(ask.Key) {
		revalidating := *ask
		revalidating.Wish = withNoCache(ask.Wish)
		ask = &revalidating
	}
	if a, err := n.openHot(ask); a != nil || err != nil {
		return a, err
	}
	if a := n.openOwnDiskHit(ctx, ask); a != nil {
		return a, nil
	}
	ask.Key = ask.Key.Clone() // the caches keep it
	ctx = b.within(ctx)
	for restarts := 0; ; restarts++ {
		asked := n.now()
		a, from, err := n.openCopy(ctx, ask)
		if a == nil && err == nil {
			a, from, err = n.openAtOwner(ctx, ask)
		}
		if err != nil {
			return nil, err
		}
		err = n.complete(ctx, ask, a, answerer{from, asked})
		if err == nil {
			return a, nil
		}
		if !errors.Is(err, object.ErrGone) || restarts == maxRestarts {
			return nil, err
		}
		again := *ask
		again.Suspect = a.Info.Version
		ask = &again
	}
}

// Open is Buckets.Open for the buckets in use.
func (n *Node) Open(ctx context.Context, ask *object.ReadRequest) (*object.Result, error) {
	return n.buckets.Load().Open(ctx, ask)
}

// openAtOwner asks the key's owner. It asks the successors of owners that do not answer, and
// this node last. node is the name of the node that answered.
func (n *Node) openAtOwner(ctx context.Context, ask *object.ReadRequest) (a *object.Result, node string, err error) {
	var room [maxSteps]step
	notShared := false // an owner for all zones has answered that the object is not small, or unknown
	for _, s := range n.spread.steps(room[:0], ask.Key, 0, 0) {
		own := ask
		if s.ifShared {
			if notShared {
				continue
			}
			small := *ask
			small.MaxSize = n.spread.sharedSize()
			own = &small
		}
		a, err := n.openAt(ctx, s.node, own)
		switch {
		case s.ifShared && errors.Is(err, object.ErrNotHeld):
			notShared = true
		case refusesOnlyBytes(ask, err): // a node of 0.2.0 answers so while the refusal of a GET is cached
		case isPassedOver(ctx, err):
			n.passedOver.unreachable(s.node)
		default:
			n.spread.learn(ask.Key, a)
			return a, s.node, err
		}
	}
	a, err = n.OpenLocal(ctx, ask)
	n.spread.learn(ask.Key, a)
	return a, n.name, err
}

// answerer says where an answer came from.
type answerer struct {
	node  string
	asked time.Time // when that node was asked, or earlier
}

// complete extends a node's answer to the whole range, and keeps a copy of a popular small
// object in the hot set. On an error the answer's body is closed.
func (n *Node) complete(ctx context.Context, ask *object.ReadRequest, a *object.Result, by answerer) error {
	if ask.HeadOnly || a.Outcome == object.Bypass {
		return nil
	}
	from, to, err := ask.Range.Resolve(a.Info.Size)
	if err != nil {
		closeBody(a)
		return err
	}
	hasAll := a.Offset == from && a.Length == to-from
	if from == to || hasAll && by.node == n.name && !(a.Stored && n.mayFetchInParallel(ctx, ask, a, a.Length)) {
		return nil
	}
	if hasAll && a.InMemory() && a.Info.Size <= store.HotMax { // no node has to continue it
		return n.keepHotCopy(ask, a, by.asked)
	}
	if err := n.extend(ctx, ask, a, by, interval{from, to}); err != nil {
		return err
	}
	return n.keepHotCopy(ask, a, by.asked)
}

func closeBody(a *object.Result) {
	if a.Body != nil {
		a.Body.Close()
	}
}
