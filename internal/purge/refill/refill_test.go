package refill

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
)

// node records its requests. Its objects have one size.
type node struct {
	size      int64
	takes     time.Duration // for a GET
	busyUntil time.Time

	mu       sync.Mutex
	requests []string
}

func (n *node) Busy(string) string {
	if time.Now().Before(n.busyUntil) {
		return "busy"
	}
	return ""
}

func (n *node) Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	from, to, err := req.Range.Resolve(n.size)
	request := fmt.Sprint("GET from ", from)
	if req.HeadOnly {
		request = "HEAD"
	} else {
		err = cmp.Or(pause.For(ctx, n.takes), err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.requests = append(n.requests, request)
	return &object.Result{Info: object.Info{Size: n.size}, Length: to - from}, err
}

func newQueue(n *node) *Queue {
	return New(Options{
		Node: n, Log: slog.New(slog.DiscardHandler), After: time.After,
		Read: new(metrics.Counter), Skipped: new(metrics.Counter), Failed: new(metrics.Counter),
	})
}

// drain runs a queue for a day of simulated time, and returns how many objects were read, were skipped and failed.
func drain(t *testing.T, q *Queue) [3]uint64 {
	ctx, cancel := context.WithTimeout(t.Context(), 24*time.Hour)
	defer cancel()
	if q.Run(ctx); q.Unfinished() != 0 {
		t.Errorf("%d jobs are unfinished", q.Unfinished())
	}
	return [3]uint64{q.o.Read.Get(), q.o.Skipped.Get(), q.o.Failed.Get()}
}

func TestRequestsOfAJob(t *testing.T) {
	const large = 20 << 30
	read, skipped, failed := [3]uint64{1, 0, 0}, [3]uint64{0, 1, 0}, [3]uint64{0, 0, 1}
	for name, c := range map[string]struct {
		job         Job
		size        int64
		takes, busy time.Duration
		requests    []string
		counts      [3]uint64
	}{
		"a known size":      {Job{Size: 9, MaxSize: 9}, 9, 0, 0, []string{"GET from 0"}, read},
		"an unknown size":   {Job{Size: UnknownSize, MaxSize: 9}, 9, 0, 0, []string{"HEAD", "GET from 0"}, read},
		"too large":         {Job{Size: UnknownSize, MaxSize: 8}, 9, 0, 0, []string{"HEAD"}, skipped},
		"a tail":            {Job{Size: 9, MaxSize: 9, Tail: 2}, 9, 0, 0, []string{"GET from 7"}, read},
		"empty with a tail": {Job{MaxSize: 9, Tail: 2}, 0, 0, 0, []string{"GET from 0"}, read},
		"small and slow":    {Job{Size: 9, MaxSize: large}, 9, time.Hour, 0, []string{"GET from 0"}, failed},
		"large and slow":    {Job{Size: large, MaxSize: large}, large, time.Hour, 0, []string{"GET from 0"}, read},
		"busy for a while":  {Job{Size: 9, MaxSize: 9}, 9, 0, time.Minute, []string{"GET from 0"}, read},
		"busy for long":     {Job{Size: 9, MaxSize: 9}, 9, 0, time.Hour, nil, failed},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := &node{size: c.size, takes: c.takes, busyUntil: time.Now().Add(c.busy)}
			q := newQueue(n)
			q.Add(c.job)
			if counts := drain(t, q); counts != c.counts || !slices.Equal(n.requests, c.requests) {
				t.Errorf("%s: counts %v, requests %q", name, counts, n.requests)
			}
		})
	}
}

func TestKeyIsQueuedOnceAndAFullQueueSkips(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue(&node{})
		for range 2 {
			for i := range MaxWaiting + 3 {
				q.Add(Job{Key: object.Key{Name: fmt.Sprint(i)}})
			}
		}
		if counts := drain(t, q); counts != [3]uint64{MaxWaiting, 6, 0} {
			t.Errorf("read, skipped and failed: %v", counts)
		}
		q.Add(Job{Key: object.Key{Name: "0"}})
		if counts := drain(t, q); counts[0] != MaxWaiting+1 {
			t.Errorf("a key that was read is not queued again: %v", counts)
		}
	})
}
