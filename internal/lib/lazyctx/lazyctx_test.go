package lazyctx

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

// twin is a context of this package's or of the standard library's, beside a model from the standard library.
type twin struct {
	own, model context.Context
	cancel     func(cause error)
}

// hookTwin is a Hook beside context.AfterFunc.
type hookTwin struct {
	own             Hook
	stop            func() bool
	calls, expected atomic.Int32
}

type otherKey struct{}

func derive(parent twin, kind int) twin {
	model, cancelModel := context.WithCancelCause(parent.model)
	var own context.Context
	var cancel context.CancelCauseFunc
	switch kind {
	case 0:
		own, cancel = context.WithCancelCause(parent.own)
	case 1, 2:
		c := new(Context).Init(parent.own)
		own, cancel = c, c.Cancel
	default:
		c := new(Context).InitOwned(parent.own)
		context.AfterFunc(parent.model, func() { c.Cancel(context.Cause(parent.model)) })
		own, cancel = c, c.Cancel
	}
	if kind%2 == 1 {
		own = context.WithValue(own, otherKey{}, 1)
	}
	return twin{own, model, func(cause error) { cancel(cause); cancelModel(cause) }}
}

// Random trees of contexts, hooks and cancellations give the same results as the standard library's.
func TestBehavesLikeTheStandardContexts(t *testing.T) {
	for seed := range uint64(2000) {
		synctest.Test(t, func(t *testing.T) { compare(t, seed) })
	}
}

func compare(t *testing.T, seed uint64) {
	t.Helper()
	random := rand.New(rand.NewPCG(seed, 1))
	all := []twin{derive(twin{own: t.Context(), model: t.Context()}, 0)}
	var hooks []*hookTwin
	for step := range 30 {
		c := all[len(all)-1-random.IntN(min(len(all), 4))]
		switch n := random.IntN(20); {
		case n < 8:
			all = append(all, derive(c, n))
		case n < 13:
			h := new(hookTwin)
			h.own.Set(c.own, func() { h.calls.Add(1) })
			h.stop, hooks = context.AfterFunc(c.model, func() { h.expected.Add(1) }), append(hooks, h)
		case n < 16 && len(hooks) > 0:
			h := hooks[random.IntN(len(hooks))]
			if got, want := h.own.Stop(), h.stop(); got != want {
				t.Fatalf("seed %d, step %d: Stop returns %t, want %t", seed, step, got, want)
			}
		case n == 16:
			c.own.Done()
		case n == 17:
			c.cancel(fmt.Errorf("cause %d", step))
		case n == 18:
			c.cancel(nil)
		}
		synctest.Wait()
		if err := firstDifference(all, hooks); err != nil {
			t.Fatalf("seed %d, step %d: %v", seed, step, err)
		}
	}
}

func firstDifference(all []twin, hooks []*hookTwin) error {
	for i, c := range all {
		if got, want := context.Cause(c.own), context.Cause(c.model); !errors.Is(got, want) {
			return fmt.Errorf("context %d has the cause %q, want %q", i, fmt.Sprint(got), fmt.Sprint(want))
		}
	}
	for i, h := range hooks {
		if got, want := h.calls.Load(), h.expected.Load(); got != want {
			return fmt.Errorf("hook %d was called %d times, want %d", i, got, want)
		}
	}
	return nil
}

// request does with a context what a request to S3 does that goes well.
func request(node context.Context, c *Context, h *Hook) {
	*c = Context{}
	h.Set(c.InitOwned(node), func() {})
	h.Stop()
	c.Cancel(nil)
}

func TestAHookOnAnOwnedContextAllocatesNothing(t *testing.T) {
	c, h, node := new(Context), new(Hook), t.Context()
	if got := testing.AllocsPerRun(100, func() { request(node, c, h) }); got != 0 {
		t.Errorf("got %v allocations, want none", got)
	}
}

func TestAStoppedHookCanServeAnotherContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var first, second Context
		var h Hook
		var calls atomic.Int32
		h.Set(first.InitOwned(t.Context()), func() { calls.Add(10) })
		h.Stop()
		h.Set(second.InitOwned(t.Context()), func() { calls.Add(1) })
		for want, c := range []*Context{&first, &second} {
			c.Cancel(nil)
			if synctest.Wait(); int(calls.Load()) != want {
				t.Errorf("after %d cancellations: got %d calls, want %d", want+1, calls.Load(), want)
			}
		}
	})
}

// BenchmarkRequest compares this package with the standard library, for a request that goes well.
func BenchmarkRequest(b *testing.B) {
	b.Run("lazy", func(b *testing.B) {
		c, h := new(Context), new(Hook)
		for b.Loop() {
			request(b.Context(), c, h)
		}
	})
	b.Run("standard", func(b *testing.B) {
		for b.Loop() {
			ctx, cancel := context.WithCancelCause(b.Context())
			stop := context.AfterFunc(ctx, func() {})
			stop()
			cancel(nil)
		}
	})
}
