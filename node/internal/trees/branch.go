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

// A referral tells a node from which parent to read, and fails if that parent does not deliver. After insistAfter
// failed referrals within one extent, a client's body demands the extent's owner as its parent. After plainAfter
// failures, the body leaves the distribution tree and reads directly from the owner, without a relay.
//
// The loss of a single parent can cause three failures: one at that parent, and one at a member below each of the
// owner's two children.
const insistAfter, plainAfter = 3, 5

// Branch tracks from which parent one client's response body reads, in the distribution tree of each extent of the
// object. The zero value joins no trees. Only one goroutine at a time may use a Branch.
type Branch struct {
	trees    *Trees
	extent   int64
	failures int // number of referrals that have failed in this extent
	left     string
	lacked   bool

	owner, parent string // the extent's owner and the parent in the current referral; "" without a referral
}

// NewBranch returns a Branch for a client's body that may join distribution trees.
func (t *Trees) NewBranch() Branch { return Branch{trees: t} }

// Order describes a referral: the instruction from an extent's owner to read a part of the extent from a given parent.
type Order struct {
	Part          *flight.Part // the bytes to read; Follow may shorten the range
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

// Enter prepares the branch for the body's next part, which begins at offset. It clears the current referral. If offset
// is in another extent, Enter also resets the count of failed referrals. Ask and Follow call Enter.
func (b *Branch) Enter(offset int64) {
	if extent := object.ExtentOf(offset); extent != b.extent {
		*b = Branch{trees: b.trees, extent: extent}
	}
	b.owner, b.parent = "", ""
}

// Follow starts to read the order's bytes from the parent that the owner has named, and waits for the first byte. On
// failure Follow returns nil, and the caller should ask the owner again.
func (b *Branch) Follow(ctx context.Context, o *Order) io.ReadCloser {
	if b.trees == nil {
		// The node has lost its lease since it sent the request, so it may no longer join a tree.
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

// Continues reports whether the client's body can recover from err, the error of its current part, by asking the owner
// again. It returns false if Follow did not open the part, or if the owner itself has returned the error.
//
// A lost connection to the owner counts as recoverable, because a saturated link can break the connection to a healthy
// owner. If the owner really has failed, the next request skips the owner.
func (b *Branch) Continues(err error) bool {
	isOfRelay := errors.Is(err, errDropped) || errors.Is(err, object.ErrUnreachable)
	isOfOwner := b.parent == b.owner && !isOfRelay
	if b.parent == "" || isOfOwner {
		return false
	}
	b.fail(err)
	return true
}

// fail records that the current referral has failed with err. If err is errDropped, the cause is local: this node's own
// relay has dropped the body, because the client is slow or memory is short.
func (b *Branch) fail(err error) {
	t := b.trees
	t.leftParents.Inc()
	t.Log.Debug("a referral has failed", "parent", b.parent, "owner", b.owner, "err", err)
	b.left, b.lacked = b.parent, errors.Is(err, object.ErrNotHeld)
	switch isLocal := errors.Is(err, errDropped); {
	case isLocal && t.Rings.OwnsNothing && !errors.Is(err, errNoMemory):
		// This node owns no keys, so it can store the remaining bytes only through a relay. It therefore stays in the
		// tree instead of reading directly from the owner.
		if b.left = t.Name; b.parent == t.Name {
			b.failures++
		}
	case isLocal && b.parent != t.Name:
		b.failures = plainAfter
	default:
		b.failures++
	}
}

// open returns a reader for the bytes of an order. If the order names this node as the parent, the bytes come from an
// existing relay or from the disk. Otherwise open starts a relay that reads from the parent.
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

// start starts a relay that receives the order's part, extended to whole blocks, and returns a reader of the part. If
// the relay has other readers, it continues after ctx has ended.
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
