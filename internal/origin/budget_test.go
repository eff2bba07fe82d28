package origin

import (
	"context"
	"fmt"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/origin/s3client"
)

func newBudget(slots int) *Budget {
	b := new(Budget)
	b.Resize(slots)
	return b
}

// queueingSource is an S3 that works on so many requests at once. The others wait there.
type queueingSource struct {
	fakeSource
	workers    chan struct{}
	busy, most int
}

func newQueueingSource(workers int) *queueingSource {
	s := &queueingSource{workers: make(chan struct{}, workers)}
	s.takes = func(n int) time.Duration { return time.Duration(180+n*7%41) * time.Millisecond }
	return s
}

func (s *queueingSource) count(delta int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.busy += delta
	s.most = max(s.most, s.busy)
}

func (s *queueingSource) Head(ctx context.Context, _ object.Key, a s3client.Call) (*object.Info, error) {
	s.count(1)
	defer s.count(-1)
	s.workers <- struct{}{}
	defer func() { <-s.workers }()
	return &object.Info{}, s.wait(ctx)
}

func TestThePoolBorrowsSlotsUpToItsCeiling(t *testing.T) {
	for name, c := range map[string]struct{ readers, budget, capacity, want int }{
		"few readers":     {readers: 50, budget: 999, capacity: 9999, want: 50},
		"more readers":    {readers: 150, budget: 999, capacity: 9999, want: 150},
		"the ceiling":     {readers: 1000, budget: 999, capacity: 9999, want: 512},
		"the budget":      {readers: 600, budget: 70, capacity: 9999, want: 120},
		"S3 is saturated": {readers: 300, budget: 999, capacity: 40, want: 300},
	} {
		runInBubble(t, name, func(t *testing.T) {
			s, growth := newQueueingSource(c.capacity), &Growth{Ceiling: 512}
			growth.Reads.Resize(c.budget)
			_, failed := headFor(t.Context(), protected(s, Protection{MaxRequests: 50, Growth: growth}), 3*time.Second, c.readers, 1)
			if s.most != c.want || failed > 0 || growth.Reads.free() != c.budget {
				t.Errorf("got %d at once, %.0f failures and a budget of %d; want %d, none and %d",
					s.most, failed, growth.Reads.free(), c.want, c.budget)
			}
		})
	}
}

func TestAFixedPoolIsACeiling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newQueueingSource(9999)
		if headFor(t.Context(), protected(s, Protection{MaxRequests: 400}), time.Second, 600, 1); s.most != 400 {
			t.Errorf("S3 got %d requests at once, want 400", s.most)
		}
	})
}

func TestLimitsShareTheBudget(t *testing.T) {
	budget, got := newBudget(30), 0
	for range 4 {
		l := newSharedLimit(10, 25, budget, time.Now, newLimitCounters(testLabels()))
		for l.hasFreeSlot() {
			l.take(object.KindFirst)
			got++
		}
	}
	if want := 4*10 + 30; got != want {
		t.Errorf("four limits give %d slots, want %d", got, want)
	}
}

func TestSlowUploadsLeaveRoomForOtherWrites(t *testing.T) {
	for budget, wantAtS3 := range map[int]int{0: 4, 100: 20} {
		runInBubble(t, fmt.Sprint("budget ", budget), func(t *testing.T) {
			growth := &Growth{Ceiling: 8}
			growth.Writes.Resize(budget)
			c := openSlow(t, 0, Protection{MaxRequests: 4, Growth: growth}, nil)
			body, end := io.Pipe()
			var uploads sync.WaitGroup
			for range 20 {
				uploads.Go(func() { _, _ = c.Write(t.Context(), &object.Write{Key: c.key, Method: "PUT", Body: body, Length: 9}) })
			}
			time.Sleep(time.Second)
			_, err := c.Write(t.Context(), &object.Write{Key: c.key, Method: "DELETE"})
			if _, atS3, _ := c.replicas[0].uploads.load(); atS3 != wantAtS3 || err != nil {
				t.Errorf("S3 has %d uploads, and a deletion gets %v; want %d and no error", atS3, err, wantAtS3)
			}
			end.Close()
			uploads.Wait()
		})
	}
}

func TestLongRequestsWaitForEachOtherAndDelayNoDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const takes = 15 * time.Second
		c := openSlow(t, takes, Protection{MaxRequests: 4, Growth: new(Growth)}, nil)
		var all sync.WaitGroup
		defer all.Wait()
		for i := range 10 {
			all.Go(func() {
				_, err := c.Write(t.Context(), &object.Write{Key: c.key, Method: "PUT", Source: &c.key})
				if err != nil {
					t.Errorf("copy %d: %v", i, err)
				}
			})
			all.Go(func() {
				if err := c.list(t.Context(), fmt.Sprint(i), object.Attempt{}); err != nil {
					t.Errorf("list %d: %v", i, err)
				}
			})
		}
		time.Sleep(time.Second)
		began := time.Now()
		_, err := c.Write(t.Context(), &object.Write{Key: c.key, Method: "DELETE"})
		if took := time.Since(began).Round(time.Second); err != nil || took != takes {
			t.Errorf("a deletion gets %v after %v, want a success after %v", err, took, takes)
		}
	})
}
