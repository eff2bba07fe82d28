package trees

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/flight"
	"rookery/node/internal/timing"
)

// This file chooses from which of a node's relays a child or a client reads.

var errLacked = fmt.Errorf("no relay has the bytes: %w", object.ErrNotHeld)

// OpenForChild serves a request from a child, which is a node that the owner has told to read the part p from this
// node. It sets the body of res to as many of the part's leading bytes as this node can serve without asking another
// node.
//
// It sets res.Stored if the bytes come from the disk. The child's speed then depends only on this node, and not on the
// nodes higher up in the tree.
func (t *Trees) OpenForChild(ctx context.Context, p *flight.Part, res *object.Result) (*object.Result, error) {
	body, end, err := t.relays.open(ctx, p, true)
	if err != nil {
		return nil, err
	}
	_, isRelayed := body.(*reader)
	res.Body, res.Length, res.Stored = body, end-p.From, !isRelayed
	return res, nil
}

// open opens the leading bytes of a part from a relay or from the disk, and returns the offset at which they end.
func (s *relays) open(ctx context.Context, p *flight.Part, isChild bool) (body io.ReadCloser, end int64, err error) {
	stored := *p
	stored.To, stored.OnlyStored = s.flights.StoredEnd(p.Key, p.Pin, p.PurgeMark, p.From, p.To), true
	r, whyNone := s.attach(ctx, p, isChild, stored.To == p.From && s.mayBeReferred(p.Key))
	switch {
	case r != nil && !isChild && r.isFarAhead():
		r.leave()
		return nil, 0, errFarAhead
	case r != nil:
		deadline := time.Now().Add(timing.ParentWait)
		r = s.awaitStart(r, p, deadline)
		if err := r.awaitFirst(deadline); err != nil {
			r.leave()
			return nil, 0, err
		}
		return r, r.to, nil
	case stored.To == p.From:
		return nil, 0, whyNone
	}
	if body, err = s.flights.Open(ctx, stored); err != nil {
		return nil, 0, err
	}
	if isChild {
		s.sentBytes.AddInt64(stored.To - p.From)
	}
	return body, stored.To, nil
}

// attach returns a reader of the newest relay that can supply a part. It skips relays whose readers are so slow that
// they would delay the new reader. If no relay has had the part's first byte and mayWait is true, attach waits up to
// timing.RelayWait for a suitable relay to start.
func (s *relays) attach(ctx context.Context, p *flight.Part, isChild, mayWait bool) (*reader, error) {
	e, deadline := extentOf(p.Key, p.Pin.Version, p.From), time.Now().Add(timing.RelayWait)
	s.mu.Lock()
	defer s.mu.Unlock()
	for whyNone := errLacked; ; {
		known, _ := s.byExtent.Get(e)
		for _, r := range slices.Backward(known) {
			if r.has(p.From) && r.isCrawling() {
				mayWait, whyNone = false, errCrawling
				continue
			}
			if r.maySupply(p) {
				return r.newReader(ctx, span{p.From, p.To}, isChild), nil
			}
			mayWait = mayWait && (!r.has(p.From) || r.err != nil || time.Since(r.began) > timing.TreeFor)
		}
		if !mayWait || ctx.Err() != nil || !time.Now().Before(deadline) {
			return nil, whyNone
		}
		s.await(&s.changed, ctx.Done(), deadline)
	}
}

// maySupply reports whether the relay offers all of a part, and no purge has made its bytes too old for that part. A
// shorter relay is not the one that the referral means. A child would have to ask again for the rest, and could then
// wait for a relay that is below itself. The caller holds mu.
func (r *relay) maySupply(p *flight.Part) bool {
	return r.offers(p.From) && p.To <= r.to && !purge.DeadUnder(r.part.PurgeMark, p.PurgeMark)
}

// awaitStart waits until the relay of r has received its first bytes, and returns r. If a relay that can replace it
// receives bytes first, awaitStart closes r and returns a reader of the part p from that relay.
//
// A referral names a node, and not one of its relays. If the owner has given two clients of this node a parent each,
// attach may have chosen the wrong relay, which may in turn be waiting for the reader's node.
func (s *relays) awaitStart(r *reader, p *flight.Part, deadline time.Time) *reader {
	s.mu.Lock()
	defer s.mu.Unlock()
	empty, e := r.relay, extentOf(p.Key, p.Pin.Version, p.From)
	for !empty.hasReceived() && !empty.hasEnded && r.ctx.Err() == nil && time.Now().Before(deadline) {
		known, _ := s.byExtent.Get(e)
		for _, other := range known {
			if other.canReplace(empty, p) {
				empty.remove(r.cursor)
				return other.newReader(r.ctx, span{p.From, p.To}, r.isChild)
			}
		}
		s.await(&s.changed, r.ctx.Done(), deadline)
		r.due = time.Now().Add(timing.LagCredit)
	}
	return r
}

// canReplace reports whether a reader of the part p should use this relay instead of waiting for the relay empty. This
// relay must not be much older than empty, because the owner may have found its branch slow. The caller holds mu.
func (r *relay) canReplace(empty *relay, p *flight.Part) bool {
	isHealthy := r.hasReceived() && r.err == nil && !r.isCrawling()
	isNear := p.From-r.end < object.ChunkBytes
	isRecent := empty.began.Sub(r.began) < timing.ReportEvery
	return r.maySupply(p) && isHealthy && isNear && isRecent
}
