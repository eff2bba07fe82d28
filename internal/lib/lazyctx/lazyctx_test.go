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
	if kind == 0 {
		own, cancel = context.WithCancelCause(parent.own)
	} else {
		c := new(Context).Init(parent.own)
		own, cancel = c, c.Cancel
	}
	if kind == 1 {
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

func TestAHookCreatesNoFullContext(t *testing.T) {
	var outer, inner Context
	var h Hook
	called := make(chan struct{})
	h.Set(inner.Init(outer.Init(t.Context())), func() { close(called) })
	outer.Cancel(nil)
	<-called
	if outer.full != nil || inner.full != nil {
		t.Error("a context is complete, want none")
	}
}
