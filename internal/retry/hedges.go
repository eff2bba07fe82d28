package retry

import (
	"context"
	"sync"
	"time"

	"rookery/internal/lib/lazyctx"
	"rookery/internal/object"
)

// Hedges holds the hedges of one slow request. The slow request continues until a hedge has its response, so hedging
// never slows a body down or makes it fail. Safe for concurrent use.
type Hedges[T any] struct {
	StopSlow func()
	Discard  func(T) // releases the response of a hedge that has not won

	takesErrors bool // a definitive error wins too
	mu          sync.Mutex
	pending     []func() // the cancel function of each hedge
	isOver      bool
	winner      *Result[T]
}

// Result is the result of a request. The request stays open until Cancel is called.
type Result[T any] struct {
	Value  T
	Err    error
	Cancel func()

	took    time.Duration
	isHedge bool
}

// Start sends a hedge, in a goroutine that run starts. The first hedge that succeeds replaces the slow request.
func (h *Hedges[T]) Start(ctx context.Context, run func(func()), send func(context.Context) (T, error)) {
	ctx, cancel := context.WithCancel(ctx)
	h.mu.Lock()
	defer h.mu.Unlock()
	own := len(h.pending)
	h.pending = append(h.pending, cancel)
	run(func() {
		began := time.Now()
		value, err := send(ctx)
		isUseful := err == nil || h.takesErrors && isAnswer(err)
		won := &Result[T]{Value: value, Err: err, Cancel: cancel, took: time.Since(began)}
		h.mu.Lock()
		wins := isUseful && !h.isOver && ctx.Err() == nil
		if wins {
			h.isOver, h.pending[own], h.winner = true, func() {}, won
		}
		h.mu.Unlock()
		if wins {
			h.StopSlow()
		} else if err == nil {
			h.Discard(value)
		}
	})
}

// End cancels all hedges except the winner, and returns its result, or nil if none has won. It must be called once.
func (h *Hedges[T]) End() *Result[T] {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.isOver = true
	for _, cancel := range h.pending {
		cancel()
	}
	return h.winner
}

// Send sends a request of a shared fetch by calling send. If the request is far slower than usual, w hedges it, and
// Send returns whichever response comes first. ctx must end when the node closes.
func Send[T any](
	ctx context.Context, r *Retries, w *Watch, send func(context.Context, object.Attempt) (T, error), discard func(T),
) Result[T] {
	var state struct { // one allocation for all that the callbacks share
		own     lazyctx.Context
		hedges  Hedges[T]
		running sync.WaitGroup
	}
	own, hedges, running := state.own.Init(ctx), &state.hedges, &state.running
	cancel := func() { own.Cancel(nil) }
	hedges.StopSlow, hedges.Discard, hedges.takesErrors = cancel, discard, true
	defer running.Wait()
	w.begin(r, headerPhase, cancel, func() {
		r.CountRequest()
		hedges.Start(ctx, running.Go, func(ctx context.Context) (T, error) {
			return send(ctx, object.Attempt{Priority: &w.Priority, Wait: &w.Wait})
		})
	})
	r.CountRequest()
	value, err := send(own, object.Attempt{Priority: &w.Priority, Wait: &w.Wait, OnQueued: w.queued})
	w.End(own.Err() == nil && (err == nil || isAnswer(err)))
	winner := hedges.End()
	if winner == nil {
		return Result[T]{Value: value, Err: err, Cancel: cancel}
	}
	if err == nil {
		discard(value)
	}
	r.speeds.add(headerPhase, winner.took, true)
	return *winner
}
