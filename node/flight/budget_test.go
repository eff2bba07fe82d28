package flight

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

// One bucket after the other acquires as much as it can. Each gets something.
func TestBudgetLeavesSomethingForEachBucket(t *testing.T) {
	for _, c := range []struct {
		max  int64
		gets []int64 // of one bucket after the other
	}{
		{1, []int64{1, 0}},
		{2, []int64{1, 1, 0}},
		{5, []int64{3, 1, 1, 0}},
		{16, []int64{12, 2, 1, 1, 0}},
		{100, []int64{80, 16, 2, 1, 1, 0}},
	} {
		b := NewBudget(c.max, 1)
		for i, want := range c.gets {
			got := int64(0)
			ctx, cancel := context.WithCancel(t.Context())
			cancel()
			for b.Acquire(ctx, fmt.Sprint(i), 1) == nil {
				got++
			}
			if got != want {
				t.Errorf("of %d the bucket %d gets %d, want %d", c.max, i, got, want)
			}
		}
	}
}

// Several buckets hold as many small pieces as they can. Another bucket still gets a whole chunk at
// once.
func TestSmallRequestsLeaveRoomForLargeOne(t *testing.T) {
	const small, large = 64, 1024
	for _, c := range []struct{ max, buckets int64 }{{2 * large, 1}, {8 * large, 3}, {16 * large, 6}, {128 * large, 8}} {
		b := NewBudget(c.max, large)
		over, cancel := context.WithCancel(t.Context())
		cancel() // Acquire does not wait
		for i := range c.buckets {
			for b.Acquire(over, fmt.Sprint(i), small) == nil {
				continue
			}
		}
		if b.Acquire(over, "another", large) != nil {
			t.Errorf("%d buckets leave %d of %d", c.buckets, c.max-b.Held(), c.max)
		}
	}
}

func TestBudgetWaitingOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(10, 1)
		if err := b.Acquire(t.Context(), "a", 8); err != nil {
			t.Fatal(err)
		}
		var order []string
		var mu sync.Mutex
		wait := func(ctx context.Context, name, bucket string, bytes int64) {
			go func() {
				err := b.Acquire(ctx, bucket, bytes)
				mu.Lock()
				defer mu.Unlock()
				order = append(order, fmt.Sprint(name, " ", err))
			}()
			synctest.Wait()
		}
		leaving, leave := context.WithCancel(t.Context())
		wait(leaving, "leaves", "a", 5)
		wait(t.Context(), "second", "a", 2)
		wait(t.Context(), "third", "a", 4)
		wait(t.Context(), "other", "b", 1) // does not wait for the requests of a
		b.Release("a", 2)
		leave()
		synctest.Wait()
		b.Release("a", 3)
		synctest.Wait()
		b.Release("a", 3)
		synctest.Wait()
		want := "[other <nil> leaves context canceled second <nil> third <nil>]"
		if got := fmt.Sprint(order); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		if got := b.Held(); got != 7 {
			t.Errorf("%d bytes are held, want 7", got)
		}
	})
}

// All requests are granted or canceled, the limit is kept, and all bytes are given back.
func TestBudgetUnderLoad(t *testing.T) {
	b := NewBudget(16, 4)
	var held atomic.Int64
	var users sync.WaitGroup
	for i := range 64 {
		users.Go(func() {
			r := rand.New(rand.NewPCG(uint64(i), 1))
			for range 2000 {
				bucket, bytes := fmt.Sprint(r.IntN(5)), 1+r.Int64N(4)
				ctx, cancel := context.WithCancel(t.Context())
				if r.IntN(4) == 0 {
					cancel()
				}
				if b.Acquire(ctx, bucket, bytes) == nil {
					if now := held.Add(bytes); now > 16 {
						t.Errorf("%d of 16 are held", now)
					}
					held.Add(-bytes)
					b.Release(bucket, bytes)
				}
				cancel()
			}
		})
	}
	users.Wait()
	if got := b.Held(); got != 0 || len(b.byBucket) != 0 {
		t.Errorf("%d bytes are held at the end, by %d buckets", got, len(b.byBucket))
	}
}

func TestUrgentRequestsOvertakeOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(1, 1)
		if err := b.Acquire(t.Context(), "b", 1); err != nil {
			t.Fatal(err)
		}
		order := make(chan int, 4)
		for i, isUrgent := range []bool{false, true, false, true} {
			go func() {
				if b.acquire(t.Context(), "b", 1, isUrgent) == nil {
					order <- i
					b.Release("b", 1)
				}
			}()
			synctest.Wait()
		}
		b.Release("b", 1)
		if got, want := [...]int{<-order, <-order, <-order, <-order}, [...]int{1, 3, 0, 2}; got != want {
			t.Errorf("got the order %v, want %v", got, want)
		}
	})
}
