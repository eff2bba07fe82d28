package trees

import (
	"context"
	"errors"
	"fmt"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/timing"
)

// This file has both sides of a progress report: the relay that sends it, and the owner that answers it.

var errSlowBranch = fmt.Errorf("a node above this one receives slowly: %w", object.ErrUnreachable)

// reporter sends a progress report to the extent's owner, with the range that a relay has yet to receive. It returns
// whether the relay should leave its parent. The error is object.ErrNotHeld if the owner does not accept reports.
type reporter func(ctx context.Context, lacking span, isStarved bool) (shouldLeave bool, err error)

// reporterOf returns the function that sends the progress reports for the order o to the owner o.Owner.
func (t *Trees) reporterOf(o *Order) reporter {
	key, pin, owner := o.Part.Key, o.Part.Pin, o.Owner
	return func(ctx context.Context, lacking span, isStarved bool) (bool, error) {
		res, err := t.remote.Send(ctx, owner, &object.ReadRequest{
			Key: key, Pin: &pin, HeadOnly: true,
			Range: object.Range{Kind: object.FromTo, First: lacking.from, Last: lacking.to - 1},
			Tree:  object.TreeRequest{Role: object.TreeReport, IsStarved: isStarved},
		})
		return err == nil && res.Outcome == object.Miss, err
	}
}

// keepReporting reports the relay's progress to the owner until ctx ends. If the owner responds that the relay should
// leave its parent, keepReporting stops the relay. The caller must not hold relays.mu.
func (r *relay) keepReporting(ctx context.Context, report reporter) {
	for last := time.Now(); pause.For(ctx, timing.ReportEvery) == nil; {
		lacking, starved := r.takeProgress()
		if lacking.from == lacking.to {
			return
		}
		isStarved := starved > time.Since(last)/2
		last = time.Now()
		shouldLeave, err := report(ctx, lacking, isStarved)
		if errors.Is(err, object.ErrNotHeld) {
			return
		}
		if shouldLeave {
			r.all.mu.Lock()
			r.stop(errSlowBranch)
			r.all.mu.Unlock()
		}
	}
}

// takeProgress returns the range that the relay has yet to receive, and how long the relay has waited for its parent
// since the last call. The caller must not hold relays.mu.
func (r *relay) takeProgress() (lacking span, starved time.Duration) {
	r.all.mu.Lock()
	defer r.all.mu.Unlock()
	starved, r.starved = r.starved, 0
	if !r.readBegan.IsZero() {
		starved, r.readBegan = starved+time.Since(r.readBegan), time.Now()
	}
	return span{r.end, r.to}, starved
}

// ShouldLeave records a progress report: a request with the role object.TreeReport. p is the range that the sender has
// yet to receive. ShouldLeave reports whether the sender should leave its parent.
func (t *Trees) ShouldLeave(req *object.ReadRequest, p *flight.Part) bool {
	storedEnd := t.relays.flights.StoredEnd(p.Key, p.Pin, p.PurgeMark, p.From, min(p.To, p.From+leastLead))
	in := t.treeOf(extentOf(p.Key, p.Pin.Version, p.From))
	r := &report{
		node: req.Asker, reached: p.From, at: t.Now(),
		isStarved: req.Tree.IsStarved, isOwnerAhead: storedEnd == p.From+leastLead,
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return in.shouldLeave(r)
}
