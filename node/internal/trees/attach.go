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
	stored.To, stored.OnlyStored = s.flights.StoredEnd(p.Key, p.Pin, p.Floor, p.From, p.To), true
	r, whyNone := s.attach(ctx, p, isChild, stored.To == p.From && s.mayBeReferred(p.Key))
	switch {
	case r != nil && !isChild && r.isFarAhead():
		r.leave()
		return nil, 0, errFarAhead
	case r != nil:
		if err := r.awaitFirst(time.Now().Add(timing.ParentWait)); err != nil {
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

// attach returns a reader of the newest relay that can supply the first byte of a part. It skips relays whose readers
// are so slow that they would delay the new reader. If no relay has had that byte and mayWait is true, attach waits up
// to timing.RelayWait for a suitable relay to start.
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
				return r.newReader(ctx, span{p.From, min(p.To, r.to)}, isChild), nil
			}
			mayWait = mayWait && (!r.has(p.From) || r.err != nil || time.Since(r.began) > timing.TreeFor)
		}
		if !mayWait || ctx.Err() != nil || !time.Now().Before(deadline) {
			return nil, whyNone
		}
		s.await(&s.added, ctx.Done(), deadline)
	}
}

// maySupply reports whether the relay offers the first byte of a part, and no purge has made its bytes too old for that
// part. The caller holds mu.
func (r *relay) maySupply(p *flight.Part) bool {
	return r.offers(p.From) && !purge.DeadUnder(r.part.Floor, p.Floor)
}
