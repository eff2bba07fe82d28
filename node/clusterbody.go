package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
	"rookery/node/internal/host"
	"rookery/node/internal/remote"
	"rookery/node/internal/timing"
	"rookery/node/internal/trees"
)

// clusterBody reads one version of an object from the owners of its extents, one after the other. The bytes that one
// node sends in one response are called a part. If a part breaks off, the body requests the remaining bytes from the
// next successor of the extent's owner, and finally from this node. Instead of sending bytes, an owner may also name
// another node that has them (a referral). Only one goroutine at a time may use a clusterBody.
type clusterBody struct {
	router *router
	ctx    context.Context
	bucket *buckets.Bucket
	key    object.Key
	pin    object.Pin
	// versionID is S3's ID of the pinned version. It is "" if the body cannot be resumed by version ID.
	versionID string
	// mark is the position of the newest purge that covered the object when the read began.
	mark object.PurgeIndex
	// leased is true if the node had a lease when the read began. Only then may the body use this node's copies of
	// other nodes' bytes.
	leased bool
	// info is the info that the key's owner has sent. It is nil if this node must not keep a copy of the bytes.
	info  *object.Info
	asked time.Time // the time at which this node sent the request to the key's owner
	passedOn
	hasBegun bool // true if the HTTP status has been sent to the client, or is about to be sent

	start     int64 // the offset of the reader's first byte
	pos, end  int64
	part      io.ReadCloser // the bytes [pos, partEnd); nil between two parts
	partEnd   int64
	partFrom  string // the name of the node that sends the current part
	partBegan time.Time
	// isFetching is true if the node that sends the current part is fetching some of the part's bytes from S3 and
	// storing them.
	isFetching bool
	failed     map[string]bool // nodes that have failed during this read
	parallel   *parallel       // nil if the body is never fetched in parallel
	branch     trees.Branch
	holders    []holder
}

// passedOn holds the fields of the client's request that are copied into the request for each part.
type passedOn struct {
	requestID            string
	noReadAhead, relayed bool
	prewarm              bool
	priority             *object.Priority
}

// extend replaces the body of a node's result with a clusterBody that covers the whole range.
func (r *router) extend(
	ctx context.Context, bucket *buckets.Bucket, req *object.ReadRequest, res *object.Result, by responder,
) error {
	from, to, _ := req.Range.Resolve(res.Info.Size) // complete has checked the range
	node := by.node
	beginsElsewhere := res.Length > 0 && res.Offset != from
	if beginsElsewhere || res.Length < 0 || res.Length > to-from {
		res.CloseBody()
		return fmt.Errorf("%s answered from byte %d instead of %d: %w", node, res.Offset, from, object.ErrUnreachable)
	}
	leased := r.validity.IsLeased(req.Key) // the lease must be checked before ReaderMark looks up the purges
	b := &clusterBody{
		router: r, ctx: ctx, bucket: bucket, key: req.Key, pin: res.Info.Pin(), leased: leased,
		versionID: res.Info.UsableVersionID(req.Key),
		mark:      r.validity.ReaderMark(req.Key, &res.Info),
		asked:     by.asked, start: from, pos: from, end: to,
		passedOn: passedOn{
			requestID: req.RequestID, noReadAhead: req.NoReadAhead, relayed: req.Relayed, prewarm: req.Prewarm,
			priority: req.Priority,
		},
	}
	if leased && req.Tree.Role.Asks() {
		b.branch = r.trees.NewBranch()
	}
	if r.copies.IsCopyable(req, res) {
		info := res.Info
		b.info = &info
	}
	if err := b.begin(req, res, node); err != nil {
		_ = b.Close() // its error no longer matters
		return err
	}
	if mayFetchInParallel(bucket, req, res, to-from) {
		b.parallel = &parallel{
			parts: bucket.Parallel, from: from, began: r.Now(),
			isOpenEnded: req.Range.Kind == object.FromTo && to == b.pin.Size,
		}
	}
	res.Offset, res.Length, res.Body, res.Referral, b.hasBegun = from, to-from, b, object.Referral{}, true
	return nil
}

// begin opens the body's first part, unless res already contains that part. If necessary, begin then confirms that S3
// still has the first bytes of the body that are not cached.
func (b *clusterBody) begin(req *object.ReadRequest, res *object.Result, node string) (err error) {
	first := res
	if res.Length > 0 {
		b.use(res, node)
	} else if !b.follow(res, node) {
		if first, err = b.openNext(); err != nil {
			return err
		}
	}
	mayEndBeforeGap := first.OwnerSource == object.SourceDisk && first.Outcome != object.Hit && b.partEnd < b.end
	if mayEndBeforeGap { // see flight.Body.EndBeforeGap
		b.addHolder(b.partFrom)
	}
	if from := b.firstUnconfirmed(res, first); from < b.end && b.router.validity.NeedsConfirmedGap(req, &res.Info) {
		if err := b.confirmFrom(from, req.MayLeaveEarly()); err != nil {
			return err
		}
	}
	res.Source, res.OwnerSource, res.Owner = first.Source, first.OwnerSource, first.Owner
	if res.Outcome == object.Revalidated && first.Outcome == object.Hit {
		return nil // the outcome stays Revalidated: the bytes were stored, but the read has waited for S3
	}
	res.Collapsed, res.Stored = first.Collapsed, first.Stored
	if res.Outcome == object.Hit || res.Outcome == object.Revalidated {
		res.Outcome = first.Outcome
	}
	return nil
}

// Read implements io.Reader.
func (b *clusterBody) Read(p []byte) (int, error) {
	if b.parallel == nil {
		return b.read(p)
	}
	began := b.router.Now()
	n, err := b.read(p)
	if b.isFetching {
		b.parallel.waited += b.router.Now().Sub(began)
	}
	b.fetchAhead()
	return n, err
}

func (b *clusterBody) read(p []byte) (int, error) {
	for len(p) > 0 {
		if b.pos == b.end {
			return 0, io.EOF
		}
		for b.part == nil {
			_, err := b.openNext()
			if err = b.fail(err); err != nil {
				return 0, err
			}
		}
		n, err := b.part.Read(p[:min(int64(len(p)), b.partEnd-b.pos)])
		b.pos += int64(n)
		switch {
		case b.pos == b.partEnd:
			b.closePart()
		case err != nil:
			if err := b.fail(b.dropPart(err)); err != nil {
				return n, err
			}
		}
		if n > 0 {
			return n, nil
		}
	}
	return 0, nil
}

// Span implements object.SpanReader. It returns the part's next bytes if they are in a file or a pipe.
func (b *clusterBody) Span(most int64) object.Span {
	if part, ok := b.part.(object.SpanReader); ok && b.pos < b.partEnd {
		return part.Span(min(most, b.partEnd-b.pos))
	}
	return object.Span{}
}

// Skip implements object.SpanReader. It moves the body past n bytes of the range that Span last returned.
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

// dropPart closes a part whose transfer broke off with err. It returns nil if the body may request the remaining bytes,
// from the same node or from another node.
func (b *clusterBody) dropPart(err error) error {
	from := b.partFrom
	b.closePart()
	if b.mayAskAgain(from, err) {
		return nil
	}
	isEvicted := from == b.router.Name && errors.Is(err, object.ErrNotHeld)
	hasPeerFailed := from != b.router.Name && remote.ShouldSkip(b.ctx, err)
	hasStandIn := isOfS3(err) && !b.failed[from] && len(b.router.standIns(from, b.requestFor(b.pos, b.end))) > 0
	if isEvicted || hasPeerFailed || hasStandIn {
		b.setFailed(from)
		return nil
	}
	if errors.Is(err, io.EOF) { // the part has ended before its announced length
		return io.ErrUnexpectedEOF
	}
	return err
}

// mayAskAgain reports whether the node that sent a part may be asked again, because the error does not indicate that
// the node has failed.
func (b *clusterBody) mayAskAgain(from string, err error) bool {
	if b.ctx.Err() == nil && b.branch.Continues(err) {
		return true
	}
	isLongAndCut := remote.ShouldSkip(b.ctx, err) && b.router.Now().Sub(b.partBegan) > timing.LongPart
	return from != b.router.Name && (isLongAndCut || errors.Is(err, object.ErrInterrupted))
}

func (b *clusterBody) setFailed(node string) {
	if b.failed == nil {
		b.failed = make(map[string]bool)
	}
	b.failed[node] = true
	if node != b.router.Name {
		b.router.remote.Skip(node)
	}
}

// openNext opens the part that begins at b.pos. It tries this node's disk first, and then asks the extent's owners. An
// owner either returns the bytes or names another node that has them. If the named node does not send the bytes,
// openNext asks the owners again.
func (b *clusterBody) openNext() (*object.Result, error) {
	req := b.requestFor(b.pos, object.ExtentEnd(b.pos, b.end))
	if res, err := b.openStored(req); err == nil {
		b.branch.Enter(b.pos)
		return b.use(res, b.router.Name), nil
	}
	for {
		req.Tree = b.branch.Ask(b.key, b.pos)
		switch res, node, err := b.askOwners(req); {
		case err != nil:
			return nil, err
		case res.Length > 0:
			return b.use(res, node), nil
		case b.follow(res, node):
			return res, nil
		case b.ctx.Err() != nil:
			return nil, b.ctx.Err()
		}
	}
}

// follow handles a referral, in which an owner names another node that has the bytes. It opens the bytes at the named
// node, and makes them the current part. It returns false if res has no referral, or if opening fails.
func (b *clusterBody) follow(res *object.Result, owner string) bool {
	if res.Referral.Node == "" {
		return false
	}
	p := b.rangeOf(b.pos, res.Referral.End)
	part := b.branch.Follow(b.ctx, &trees.Order{
		Part: p, Owner: owner, Parent: res.Referral.Node, Request: b.requestFor(p.From, p.To),
		Keep: b.router.copies.Keeper(p, b.asked),
	})
	if part != nil {
		b.part, b.partEnd, b.partFrom, b.isFetching, b.partBegan = part, p.To, owner, res.Stored, b.router.Now()
	}
	return part != nil
}

// askOwners requests the bytes at pos from the extent's owner, then from its successors, and finally from this node,
// which can use S3. The result contains either the bytes or a referral (the name of another node that has them).
func (b *clusterBody) askOwners(req *object.ReadRequest) (res *object.Result, node string, err error) {
	patience := timing.ShortBusyWait
	if b.hasBegun {
		patience = flight.DefaultStallLimit
	}
	var room [host.MaxCandidates]host.Candidate
	for _, c := range b.router.Rings.Candidates(room[:0], b.key, object.ExtentOf(b.pos), b.pin.Size) {
		name := c.Node
		if b.failed[name] {
			continue
		}
		res, err := remote.RetryBusy(b.ctx, patience, func() (res *object.Result, err error) {
			res, node, err = b.router.askOrStandIn(b.ctx, b.bucket, name, req, b.failed)
			return res, err
		})
		if err == nil && !beginsRange(res, req.Range) {
			res.CloseBody()
			err = object.ErrUnreachable
		}
		if err == nil {
			return res, node, nil
		}
		if errors.Is(err, object.ErrCannotDerive) {
			continue
		}
		if !remote.ShouldSkip(b.ctx, err) {
			return nil, "", err
		}
		b.setFailed(name)
	}
	return b.router.askOrStandIn(b.ctx, b.bucket, b.router.Name, req, b.failed)
}

// beginsRange reports whether a result contains the first bytes of a range, or a referral to another node that has
// these bytes.
func beginsRange(res *object.Result, r object.Range) bool {
	return res.Offset == r.First && (res.Length > 0 || res.Referral.Node != "") && res.Length <= r.Last+1-r.First
}

// rangeOf returns the bytes [from, to) of the body's version.
func (b *clusterBody) rangeOf(from, to int64) *flight.Part {
	return &flight.Part{Key: b.key, Info: b.info, Pin: b.pin, PurgeMark: b.mark, From: from, To: to}
}

// requestFor returns the request for the bytes [from, to) of one extent.
func (b *clusterBody) requestFor(from, to int64) *object.ReadRequest {
	req := remote.RequestFor(b.rangeOf(from, to), b.requestID)
	req.NoReadAhead, req.Relayed, req.Consumed = b.noReadAhead, b.relayed, b.pos-b.start
	req.Prewarm, req.Priority = b.prewarm, b.priority
	if b.hasBegun {
		req.Consumed = max(req.Consumed, 1) // a positive value tells the owner that the client's response has begun
	}
	return req
}

// openStored opens this node's stored copy of bytes in an extent that another node owns. It never fetches missing bytes
// from S3, because only the extent's owner should fetch them.
func (b *clusterBody) openStored(req *object.ReadRequest) (*object.Result, error) {
	if !b.leased || b.failed[b.router.Name] || b.router.Rings.Owns(b.key, object.ExtentOf(b.pos), b.pin.Size) {
		return nil, object.ErrNotHeld
	}
	only := *req
	only.OnlyIfHave = true
	return b.router.owner.read(b.ctx, b.bucket, &only)
}

// use makes the body of res the current part. from is the name of the node that sends that body.
func (b *clusterBody) use(res *object.Result, from string) *object.Result {
	b.part, b.partEnd, b.partFrom = res.Body, b.pos+res.Length, from
	b.isFetching, b.partBegan = res.Stored, b.router.Now()
	if b.info != nil && from != b.router.Name {
		b.router.copies.CountRead(from, *b.rangeOf(b.pos, b.partEnd), b.asked)
	}
	return res
}

func (b *clusterBody) closePart() {
	if b.part != nil {
		b.part.Close()
		b.part = nil
	}
}

// Close closes the current part, and releases the GETs that wait for the body. It may be called more than once.
func (b *clusterBody) Close() error {
	b.closePart()
	b.releaseHolders()
	if b.parallel != nil {
		b.parallel.kept.Close()
	}
	return nil
}
