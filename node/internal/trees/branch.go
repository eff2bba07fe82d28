package trees

import (
	"context"
	"errors"
	"io"
	"time"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/node/flight"
)

// After insistAfter failed referrals within an extent, a client's body demands that the owner itself be its parent.
// After plainAfter failures, the body leaves the tree and reads from the owner without a relay. Losing one parent can
// cause three failures: one at that parent, and one at a member below each of the owner's two children.
const insistAfter, plainAfter = 3, 5

// Branch tracks the position of one client's body in the tree of each extent that it reads. The zero value joins no
// trees. Only one goroutine at a time may use it.
type Branch struct {
	trees    *Trees
	extent   int64
	failures int // failed referrals in this extent
	left     string
	lacked   bool

	owner, parent string // the nodes in the current referral; "" if there is none
}

// NewBranch returns a branch that joins trees.
func (t *Trees) NewBranch() Branch { return Branch{trees: t} }

// Order describes a referral that a body follows.
type Order struct {
	Part          *flight.Part // Follow may shorten it
	Owner, Parent string
	Request       *object.ReadRequest // the request for Part
	// Keep stores whole blocks of the part's extent. It may be nil.
	Keep func(offset int64, data []byte) error
}

// Ask returns the value of ReadRequest.Tree for the body's next request, which begins at offset.
func (b *Branch) Ask(key object.Key, offset int64) object.TreeRequest {
	b.Enter(offset)
	if b.trees == nil || b.failures >= plainAfter {
		return object.TreeRequest{}
	}
	ask := b.trees.ask(key)
	if ask.Left, ask.LeftLacked = b.left, b.lacked; b.failures >= insistAfter {
		ask.Role = object.TreeInsist
	}
	b.left, b.lacked = "", false
	return ask
}

// Enter prepares the branch for the body's next part, which begins at offset. It clears the current referral, and also
// the failures if offset is in another extent. Ask and Follow call it.
func (b *Branch) Enter(offset int64) {
	if extent := object.ExtentOf(offset); extent != b.extent {
		*b = Branch{trees: b.trees, extent: extent}
	}
	b.owner, b.parent = "", ""
}

// Follow opens the bytes that a referral points to, and waits for the first byte. On failure it returns nil, and the
// body asks the owner again.
func (b *Branch) Follow(ctx context.Context, o *Order) io.ReadCloser {
	if b.trees == nil { // the node has lost its lease since it sent the request
		return nil
	}
	b.Enter(o.Part.From)
	body, err := b.trees.open(ctx, o)
	if b.owner, b.parent = o.Owner, o.Parent; err != nil {
		b.fail(err)
		return nil
	}
	return body
}

// Continues reports whether the body can recover from a part's error by asking the owner again. It returns false for a
// part that Follow has not opened, and for errors that the owner itself has returned. A lost connection to the owner is
// recoverable, because a saturated link can break the connection to a healthy owner. If the owner really has failed,
// the next request skips it.
func (b *Branch) Continues(err error) bool {
	isOfRelay := errors.Is(err, errDropped) || errors.Is(err, object.ErrUnreachable)
	isOfOwner := b.parent == b.owner && !isOfRelay
	if b.parent == "" || isOfOwner {
		return false
	}
	b.fail(err)
	return true
}

// fail records a failed referral. errDropped means that this node's own relay has dropped the body, because the client
// is slow or memory is short.
func (b *Branch) fail(err error) {
	t := b.trees
	t.leftParents.Inc()
	t.Log.Debug("a referral has failed", "parent", b.parent, "owner", b.owner, "err", err)
	b.left, b.lacked = b.parent, errors.Is(err, object.ErrNotHeld)
	switch isLocal := errors.Is(err, errDropped); {
	case isLocal && t.Rings.OwnsNothing && !errors.Is(err, errNoMemory):
		// A node that owns nothing stays in the tree, because it can store the remaining bytes only through a relay.
		if b.left = t.Name; b.parent == t.Name {
			b.failures++
		}
	case isLocal && b.parent != t.Name:
		b.failures = plainAfter
	default:
		b.failures++
	}
}

// open returns the bytes of a referral.
func (t *Trees) open(ctx context.Context, o *Order) (io.ReadCloser, error) {
	if o.Parent == t.Name {
		body, end, err := t.relays.open(ctx, o.Part, false)
		o.Part.To = end
		return body, err
	}
	r, err := t.relays.start(ctx, o, t.sourceOf(o), t.reporterOf(o))
	if err != nil {
		return nil, err
	}
	if err := r.awaitFirst(time.Time{}); err != nil {
		r.leave()
		return nil, err
	}
	return r, nil
}

// start starts a relay for the blocks of an order's part, and returns a reader of that part. The relay continues after
// ctx has ended if the relay has other readers.
func (s *relays) start(ctx context.Context, o *Order, open source, report reporter) (*reader, error) {
	p := *o.Part
	blocks := span{object.BlockStart(p.From), object.BlockEnd(p.To-1, p.Pin.Size)}
	own, cancel := context.WithCancel(trace.Detach(s.Tasks.Context, ctx))
	s.mu.Lock()
	defer s.mu.Unlock()
	r := &relay{
		span: blocks, all: s, part: &p, cancel: cancel, end: blocks.from, stored: blocks.from,
		began: time.Now(), receivedBefore: s.received,
	}
	if !s.Tasks.Start(func() { r.pump(own, open) }) {
		cancel()
		return nil, flight.ErrClosed
	}
	s.add(r)
	if blocks.to-blocks.from >= minBytes {
		s.Tasks.Start(func() { r.keepReporting(own, report) })
	}
	if storer := r.newCursor(blocks); o.Keep != nil && s.Tasks.Start(func() { r.store(storer, o.Keep) }) {
		r.storer = storer
	}
	return r.newReader(ctx, span{p.From, p.To}, false), nil
}
