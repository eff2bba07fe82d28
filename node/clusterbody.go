package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
)

// clusterBody reads one version of an object from the owners of its extents, one after the other.
// If a part breaks off, the next successor continues at the next byte, and this node last. Only
// one goroutine at a time may use it.
type clusterBody struct {
	node      *Node
	ctx       context.Context
	key       object.Key
	pin       object.Pin
	floor     object.PurgeIndex // the newest purge over the object when the read began
	leased    bool              // when the read began, so copies on this node's disk may be used
	info      *object.Info      // from the key's owner; nil if the bytes must not be copied
	asked     time.Time         // when the key's owner was asked
	requestID string

	pos, end int64
	part     io.ReadCloser // the bytes [pos, partEnd); nil between two parts
	partEnd  int64
	partFrom string // the node that sends part
	// isFetching: that node fetches some of the part from S3, and stores it.
	isFetching bool
	failed     map[string]bool // nodes that have failed during this read
	parallel   *parallel       // nil if the body is never fetched in parallel
}

// extend replaces the body of an answer, which a node has begun, by a clusterBody for all of
// the bytes.
func (n *Node) extend(ctx context.Context, ask *object.ReadRequest, a *object.Result, by answerer, bytes interval) error {
	node, from, to := by.node, bytes.from, bytes.to
	if a.Length > 0 && a.Offset != from || a.Length < 0 || a.Length > to-from {
		closeBody(a)
		return fmt.Errorf("%s answered from byte %d instead of %d: %w", node, a.Offset, from, object.ErrUnreachable)
	}
	leased := n.isLeased(ask.Key) // before the floors are read
	b := &clusterBody{
		node: n, ctx: ctx, key: ask.Key, pin: a.Info.Pin(), floor: purge.Lower(n.floor(ask.Key, &a.Info), a.Info.Note), leased: leased,
		asked: by.asked, requestID: ask.RequestID, pos: from, end: to,
	}
	if isCopyable(a) && (ask.Wish == nil || !ask.Wish.NoStore) {
		info := a.Info
		b.info = &info
	}
	if a.Length > 0 {
		b.use(a, node)
	} else {
		first, err := b.openNext()
		if err != nil {
			return err
		}
		a.Source, a.OwnerSource, a.Owner = first.Source, first.OwnerSource, first.Owner
		a.Collapsed, a.Stored = first.Collapsed, first.Stored
		if a.Outcome == object.Hit || a.Outcome == object.Revalidated {
			a.Outcome = first.Outcome
		}
	}
	if n.mayFetchInParallel(ctx, ask, a, to-from) {
		b.parallel = &parallel{parts: n.from(ctx, ask.Key).Parallel, from: from, began: n.now()}
	}
	a.Offset, a.Length, a.Body = from, to-from, b
	return nil
}

// Read implements io.Reader.
func (b *clusterBody) Read(p []byte) (int, error) {
	if b.parallel == nil {
		return b.read(p)
	}
	began := b.node.now()
	n, err := b.read(p)
	if b.isFetching {
		b.parallel.waited += b.node.now().Sub(began)
	}
	b.fetchAhead()
	return n, err
}

func (b *clusterBody) read(p []byte) (int, error) {
	for len(p) > 0 {
		if b.pos == b.end {
			return 0, io.EOF
		}
		if b.part == nil {
			if _, err := b.openNext(); err != nil {
				return 0, b.fail(err)
			}
		}
		n, err := b.part.Read(p[:min(int64(len(p)), b.partEnd-b.pos)])
		b.pos += int64(n)
		switch {
		case b.pos == b.partEnd:
			b.closePart()
		case err != nil:
			if err := b.dropPart(err); err != nil {
				return n, b.fail(err)
			}
		}
		if n > 0 {
			return n, nil
		}
	}
	return 0, nil
}

// Span implements object.SpanReader. It returns the file range of the part's next bytes on this
// node.
func (b *clusterBody) Span(most int64) object.Span {
	if part, ok := b.part.(object.SpanReader); ok && b.pos < b.partEnd {
		return part.Span(min(most, b.partEnd-b.pos))
	}
	return object.Span{}
}

// Skip implements object.SpanReader. It moves the body past n bytes of the last Span.
func (b *clusterBody) Skip(n int64) {
	part, ok := b.part.(object.SpanReader)
	if !ok || n <= 0 {
		return
	}
	part.Skip(n)
	if b.pos += n; b.pos == b.partEnd {
		b.closePart()
	}
	b.fetchAhead()
}

// fail ends a body after its first bytes have been sent. If S3 no longer has the version, it tells
// the key's owner. Otherwise the next readers would fail at the same place until the owner's info
// is stale.
func (b *clusterBody) fail(err error) error {
	if errors.Is(err, object.ErrGone) {
		ask := &object.ReadRequest{Key: b.key, HeadOnly: true, AcceptsPartial: true, Suspect: b.pin.Version, RequestID: b.requestID}
		_, _, _ = b.node.openAtOwner(b.ctx, ask) // there is no body to close, and no use for an error
	}
	return err
}

// dropPart drops a part that broke off. It returns nil if another node may continue.
func (b *clusterBody) dropPart(err error) error {
	from := b.partFrom
	b.closePart()
	switch {
	case from == b.node.name && errors.Is(err, object.ErrNotHeld): // the chunk was evicted
	case from != b.node.name && isPassedOver(b.ctx, err):
	case errors.Is(err, io.EOF): // the part is shorter than promised
		return io.ErrUnexpectedEOF
	default:
		return err
	}
	b.setFailed(from)
	return nil
}

func (b *clusterBody) setFailed(node string) {
	if b.failed == nil {
		b.failed = make(map[string]bool)
	}
	b.failed[node] = true
	if node != b.node.name {
		b.node.passedOver.unreachable(node)
	}
}

// openNext opens the part at pos. It tries this node's disk, then the extent's owner and its
// successors, and then this node with S3.
func (b *clusterBody) openNext() (*object.Result, error) {
	n := b.node
	ask := b.askFor(b.pos, object.ExtentEnd(b.pos, b.end))
	if a, err := b.openStored(ask); err == nil {
		return b.use(a, n.name), nil
	}
	var room [maxSteps]step
	for _, s := range n.spread.steps(room[:0], b.key, object.ExtentOf(b.pos), b.pin.Size) {
		name := s.node
		if b.failed[name] {
			continue
		}
		a, err := retryBusy(b.ctx, func() (*object.Result, error) { return n.openAt(b.ctx, name, ask) })
		if err == nil && (a.Offset != b.pos || a.Length <= 0 || a.Length > ask.Range.Last+1-b.pos) {
			closeBody(a)
			err = object.ErrUnreachable
		}
		if err == nil {
			return b.use(a, name), nil
		}
		if !isPassedOver(b.ctx, err) {
			return nil, err
		}
		b.setFailed(name)
	}
	a, err := n.OpenLocal(b.ctx, ask)
	if err != nil {
		return nil, err
	}
	return b.use(a, n.name), nil
}

// askFor returns the ask for the bytes [from, to) of one extent.
func (b *clusterBody) askFor(from, to int64) *object.ReadRequest {
	return &object.ReadRequest{
		Key: b.key, Pin: &b.pin, Floor: b.floor, RequestID: b.requestID,
		Range: object.Range{Kind: object.FromTo, First: from, Last: to - 1},
	}
}

// openStored opens what this node has stored of another node's extent. It does not ask S3 for the
// rest, because that is the owner's task.
func (b *clusterBody) openStored(ask *object.ReadRequest) (*object.Result, error) {
	if !b.leased || b.failed[b.node.name] || b.node.spread.owns(b.key, object.ExtentOf(b.pos), b.pin.Size) {
		return nil, object.ErrNotHeld
	}
	only := *ask
	only.OnlyIfHave = true
	return b.node.OpenLocal(b.ctx, &only)
}

// use makes an answer the part to read next.
func (b *clusterBody) use(a *object.Result, from string) *object.Result {
	b.part, b.partEnd, b.partFrom = a.Body, b.pos+a.Length, from
	b.isFetching = a.Stored
	if b.info != nil && from != b.node.name {
		b.node.copies.countRead(&copyJob{key: b.key, pin: b.pin, info: b.info, from: from, asked: b.asked}, b.pos, b.partEnd)
	}
	return a
}

func (b *clusterBody) closePart() {
	if b.part != nil {
		b.part.Close()
		b.part = nil
	}
}

// Close closes the current part. It may be called more than once.
func (b *clusterBody) Close() error {
	b.closePart()
	return nil
}
