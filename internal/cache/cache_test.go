package cache

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestLRUEvictsTheLeastRecentlyUsed(t *testing.T) {
	var removed []string
	c := LRU[string, int]{Max: 2, Removed: func(key string, _ int) { removed = append(removed, key) }}
	c.Add("a", 1)
	c.Add("b", 2)
	c.Get("a")
	c.Add("c", 3)
	c.Add("c", 4)
	c.RemoveOldest()
	if got, ok := c.Get("c"); got != 4 || !ok || c.Len() != 1 {
		t.Errorf("c is %d, %v, among %d entries; want only 4", got, ok, c.Len())
	}
	c.Remove("c")
	c.Add("d", 5)
	c.Clear()
	if want := []string{"b", "a", "c", "d"}; !slices.Equal(removed, want) {
		t.Errorf("removed %v, want %v", removed, want)
	}
	if got, ok := c.Get("d"); got != 0 || ok {
		t.Errorf("after Clear, d is %d, %v", got, ok)
	}
}

func TestFlightsOutliveTheirFirstCaller(t *testing.T) {
	var flights Flights[string, int]
	ctx, cancel := context.WithCancel(t.Context())
	release, ended := make(chan struct{}), make(chan error)
	_, err := flights.Do(ctx, "k", func(ctx context.Context) (int, error) {
		cancel()
		<-release
		ended <- ctx.Err()
		return 1, nil
	})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("the caller got %v, want its context's error", err)
	}
	close(release)
	if err := <-ended; err != nil {
		t.Errorf("the function's context ended with its caller's: %v", err)
	}
}

func TestAPanicReleasesTheKey(t *testing.T) {
	var flights Flights[string, int]
	_, err := flights.Do(t.Context(), "k", func(context.Context) (int, error) { panic("no") })
	if !errors.Is(err, ErrPanicked) {
		t.Errorf("got %v, want ErrPanicked", err)
	}
	if got, err := flights.Do(t.Context(), "k", func(context.Context) (int, error) { return 7, nil }); got != 7 || err != nil {
		t.Errorf("the next call got %d, %v", got, err)
	}
}

func TestConcurrentCallersShareOneCall(t *testing.T) {
	type work = func(context.Context) (int, error)
	var flights Flights[string, int]
	loading := NewLoading[string, int](10)
	for name, share := range map[string]func(context.Context, work) (int, error){
		"Flights": func(ctx context.Context, f work) (int, error) { return flights.Do(ctx, "k", f) },
		"Loading": func(ctx context.Context, f work) (int, error) {
			return loading.Load(ctx, "k", time.Now(), func(ctx context.Context) (Entry[int], error) {
				value, err := f(ctx)
				return Entry[int]{value, time.Now().Add(time.Hour)}, err
			})
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			var calls atomic.Int32
			var callers sync.WaitGroup
			release := make(chan struct{})
			for range 8 {
				callers.Go(func() {
					got, err := share(t.Context(), func(context.Context) (int, error) { calls.Add(1); <-release; return 7, nil })
					if got != 7 || err != nil {
						t.Errorf("%s: got %d, %v", name, got, err)
					}
				})
			}
			synctest.Wait()
			close(release)
			if callers.Wait(); calls.Load() != 1 {
				t.Errorf("%s: %d calls, want 1", name, calls.Load())
			}
		})
	}
}

func TestLoadingKeepsValuesUntilTheyExpireAndNoErrors(t *testing.T) {
	c, start, loads := NewLoading[string, int](10), time.Unix(1000, 0), 0
	failure := errors.New("down")
	for i, step := range []struct {
		after time.Duration
		fails error
		want  int
	}{{0, failure, 0}, {0, nil, 2}, {time.Minute - 1, nil, 2}, {time.Minute, failure, 0}, {time.Minute, nil, 4}} {
		now := start.Add(step.after)
		got, err := c.Load(t.Context(), "k", now, func(context.Context) (Entry[int], error) {
			if loads++; step.fails != nil {
				return Entry[int]{}, step.fails
			}
			return Entry[int]{loads, now.Add(time.Minute)}, nil
		})
		if got != step.want || !errors.Is(err, step.fails) {
			t.Errorf("step %d: got %d, %v; want %d, %v", i, got, err, step.want, step.fails)
		}
	}
	if got, ok := c.Get("k", start.Add(2*time.Minute)); ok {
		t.Errorf("Get returned the expired value %d", got)
	}
}

func TestLoadingIsBounded(t *testing.T) {
	c, now := NewLoading[int, int](100), time.Unix(1000, 0)
	for key := range 10_000 {
		c.Add(key, key, now.Add(time.Hour))
	}
	if n := c.Len(); n < 50 || n > 100 {
		t.Errorf("%d entries, want at most 100 and about as many", n)
	}
}
