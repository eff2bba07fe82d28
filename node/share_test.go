package node_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// lender is a reader's context that lends its goroutine to an info fetch, as that of the lean HTTP engine does.
type lender struct {
	context.Context
	stop         func() bool
	loans, waits int
}

func (l *lender) Lend(gone func()) bool {
	l.stop = context.AfterFunc(l.Context, gone)
	l.loans++
	return true
}

func (l *lender) TakeBack() error {
	if l.stop() {
		return nil
	}
	return l.Err()
}

// counting is a lender that counts the calls of Done.
type counting struct{ *lender }

func (c counting) Done() <-chan struct{} {
	c.waits++
	return c.lender.Done()
}

func confirmedRead(key string) *object.ReadRequest {
	req := get(key)
	req.CacheControl = req.CacheControl.WithNoCache()
	req.CacheControl.Confirms = true
	return req
}

func TestFirstReaderExecutesASmallMissAndItsConfirmation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, []string{"a"})
		o := c.put("k", "1", 2<<10, s3test.Meta{})
		for _, want := range []object.Outcome{object.Miss, object.Revalidated} {
			ctx, req := counting{&lender{Context: t.Context()}}, confirmedRead("k")
			req.Lent = new(object.Result)
			res, err := c.nodes["a"].Open(ctx, req)
			testkit.Must(t, err)
			testkit.Must(t, check(res, o))
			if res.Outcome != want || res != req.Lent || ctx.loans != 1 || ctx.waits != 0 {
				t.Errorf("got a %v after %d loans and %d waits, in the caller's memory: %t; want a %v there after one loan",
					res.Outcome, ctx.loans, ctx.waits, res == req.Lent, want)
			}
			c.settle(t)
		}
	})
}

func TestALendingReaderGetsItsResultBeforeASlowBody(t *testing.T) {
	for name, size := range map[string]int64{"fits the buffer": 4 << 10, "small": 60 << 10, "large": 3 * mib} {
		runInBubble(t, name, func(t *testing.T) {
			c := newCluster(t, []string{"a"})
			o := c.put("k", "1", size, s3test.Meta{})
			gate := c.s3.Hold(bucket, "k", size/2)
			res, err := c.nodes["a"].Open(&lender{Context: t.Context()}, get("k"))
			testkit.Must(t, err)
			gate.Open()
			testkit.Must(t, check(res, o))
			if got := len(c.s3.Requests()); got != 1 {
				t.Errorf("S3 got %d requests, want 1", got)
			}
		})
	}
}

func TestLendingReadersThatLeaveEndOnlyUnwantedRequests(t *testing.T) {
	for name, others := range map[string]bool{"alone": false, "beside other readers": true} {
		runInBubble(t, name, func(t *testing.T) {
			h := holdObjects(t, newCluster(t, []string{"a"}), nil)
			ctx, leave := context.WithCancel(t.Context())
			errs := make(chan error, len(h.objects))
			for _, o := range h.objects {
				go func() {
					_, err := h.nodes["a"].Open(&lender{Context: ctx}, get(o.Key))
					errs <- err
				}()
			}
			synctest.Wait()
			open, wait := goingOn, func() int { return len(h.objects) }
			if others {
				open, wait = len(h.objects), h.readAll(t.Context(), "a", get)
			}
			leave()
			h.expectOpenRequests(open)
			h.open()
			if got, requests := wait(), len(h.s3.Requests()); got != len(h.objects) || requests != len(h.objects) {
				t.Errorf("got %d objects with %d requests, want %d of each", got, requests, len(h.objects))
			}
			for range h.objects {
				if err := <-errs; !errors.Is(err, context.Canceled) {
					t.Errorf("a reader that has left got %v, want its context's error", err)
				}
			}
		})
	}
}
