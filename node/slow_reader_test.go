package node_test

import (
	"context"
	"io"
	"math"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/node"
)

// withoutRetries makes the first failure of a GET end its readers' bodies.
var withoutRetries = withBucket(func(b *node.Bucket) { b.Retry.MaxAttempts = 1 })

// The window is half of the consumed bytes, and at least a chunk. It moves when the reader has had half of it.
func TestFetchStaysWithinTheReadersWindow(t *testing.T) {
	for name, req := range map[string]*object.ReadRequest{
		"whole": get("k"), "open range": partial(getRange("k", 0, math.MaxInt64)),
	} {
		for _, through := range []string{"the owner", "another node"} {
			runInBubble(t, name+" through "+through, func(t *testing.T) {
				c, s3 := startTimed(t, []string{"a", "b"}, withoutRetries)
				n, others := c.owner("k")
				if through != "the owner" {
					n = others[0]
				}
				o := s3.put("k", "1", 24*mib)
				res, _ := n.openTimed(t, req)
				var pos int64
				for _, step := range []struct{ to, least, most int64 }{
					{1000, mib, 2 * mib}, {4 * mib, 5 * mib, 6 * mib}, {12 * mib, 15 * mib, 18 * mib},
				} {
					consume(t, res, o, pos, step.to)
					pos = step.to
					elapse(time.Minute)
					if sent := s3.sent(); sent < step.least || sent > step.most {
						t.Errorf("%d bytes were fetched for a reader at %d, want %d to %d",
							sent, pos, step.least, step.most)
					}
				}
				consume(t, res, o, pos, o.Size)
				s3.expectRequests(t, 0, 1)
			})
		}
	}
}

// The reader has already received a GiB from the owners of earlier extents.
func TestReaderThatStopsLateLeavesAtMost32MiBUnread(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		n, s3 := startTimedNode(t)
		o, req := s3.put("k", "1", 48*mib), readOf("k", 0, 48*mib)
		req.Pin, req.Consumed = new(timedInfo(o).Pin()), 1<<30
		res, err := n.OpenLocal(t.Context(), req)
		testkit.Must(t, err)
		consume(t, res, o, 0, 1000)
		elapse(time.Minute)
		res.Body.Close()
		elapse(time.Minute)
		if sent := s3.sent(); sent < 32*mib || sent > 33*mib {
			t.Errorf("%d bytes were fetched, want 32 MiB and at most the chunk that was being read", sent)
		}
	})
}

func TestPausedReaderDoesNotHoldUpAnother(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		n, s3 := startTimedNode(t)
		o := s3.put("k", "1", 8*mib)
		paused, _ := n.openTimed(t, get("k"))
		elapse(time.Second)
		if took := n.startRead(t, get("k"), o)(); took != 0 {
			t.Errorf("the second reader took %v", took)
		}
		consume(t, paused, o, 0, o.Size)
		s3.expectRequests(t, 0, 1)
	})
}

func TestConnectionClosedDuringAPauseIsNoFailure(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		n, s3 := startTimedNode(t, withoutRetries)
		o := s3.put("k", "1", 8*mib)
		s3.serve(connection{maxIdle: 20 * time.Second})
		res, _ := n.openTimed(t, get("k"))
		for pos := int64(0); pos < o.Size; pos += o.Size / 2 {
			elapse(time.Minute)
			consume(t, res, o, pos, pos+o.Size/2)
		}
		s3.expectRequests(t, 0, 3)
		for _, r := range s3.requests()[1:] {
			if r.IfMatch != res.Info.ETag {
				t.Errorf("%v has If-Match %q", r, r.IfMatch)
			}
		}
		if sent := s3.sent(); sent != o.Size {
			t.Errorf("%d bytes were fetched of %d", sent, o.Size)
		}
	})
}

// wantedSlot is a slot that another request waits for when the channel is closed.
type wantedSlot chan struct{}

func (s wantedSlot) Pause() (needed <-chan struct{}, resume func()) { return s, func() {} }

func TestPausedGetIsClosedWhenItsSlotIsNeeded(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		n, s3 := startTimedNode(t, withoutRetries)
		o, slot := s3.put("k", "1", 8*mib), make(wantedSlot)
		s3.serve(connection{}, connection{slot: slot})
		res, _ := n.openTimed(t, get("k"))
		elapse(time.Minute)
		if !s3.requests()[0].isOpen {
			t.Error("the GET was closed although no request waits")
		}
		close(slot)
		elapse(time.Minute)
		if s3.expectRequests(t, 0, 1); s3.requests()[0].isOpen {
			t.Error("the GET is still open")
		}
		consume(t, res, o, 0, o.Size)
		if s3.expectRequests(t, 0, 2); s3.sent() != o.Size {
			t.Errorf("%d bytes were fetched of %d", s3.sent(), o.Size)
		}
	})
}

// Without a version id, only the open GET still has the bytes of an object that was overwritten during a pause.
func TestSplitGetTakesBackPartsThatAreGone(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		n, s3 := startTimedNode(t, withParallel(8))
		o := s3.put("k", "1", 48*mib)
		s3.serve(connection{rate: 50 * mib})
		res, _ := n.openTimed(t, get("k"))
		consume(t, res, o, 0, 1000)
		elapse(time.Second)
		s3.put("k", "2", o.Size)
		consume(t, res, o, 1000, o.Size)
		if len(s3.requests()) == 1 {
			t.Error("no part was requested")
		}
	})
}

// leaveOpenRange reads the first bytes of an open range, and closes it.
func leaveOpenRange(t *testing.T, n *testNode, o pattern.Object) {
	t.Helper()
	res, _ := n.openTimed(t, partial(getRange("k", 0, math.MaxInt64)))
	consume(t, res, o, 0, 1000)
	res.Body.Close()
	elapse(time.Minute)
}

func TestAbandonedFetchStoresOneMoreChunk(t *testing.T) {
	for finish, want := range map[int64]int64{0: mib, 8 * mib: 2 * mib} {
		inBubble(t, func(t *testing.T) {
			n, s3 := startTimedNode(t, func(o *node.Options) { o.FinishBytes = finish })
			s3.serve(connection{rate: 50 * mib})
			if leaveOpenRange(t, n, s3.put("k", "1", 32*mib)); s3.sent() != want {
				t.Errorf("with %d bytes to finish, %d were fetched, want %d", finish, s3.sent(), want)
			}
		})
	}
}

// The client leaves within the first chunk, and nobody reads the object again.
func TestAbandonedFetchFinishesOnlyIfLittleRemains(t *testing.T) {
	for size, want := range map[int64]int64{9 * mib: 9 * mib, 9*mib + 1: 2 * mib} {
		inBubble(t, func(t *testing.T) {
			n, s3 := startTimedNode(t, func(o *node.Options) { o.FinishBytes = 8 * mib })
			s3.serve(connection{rate: 50 * mib})
			if leaveOpenRange(t, n, s3.put("k", "1", size)); s3.sent() != want {
				t.Errorf("%d of %d bytes were fetched, want %d", s3.sent(), size, want)
			}
		})
	}
}

// The node sends stored bytes into sockets, and reaches the gap behind them before it learns that the client has left.
func TestGapOfAnOpenRangeIsFetchedOnlyIfTheClientStays(t *testing.T) {
	for stays, gets := range map[time.Duration]int{15 * time.Millisecond: 0, time.Minute: 1} {
		inBubble(t, func(t *testing.T) {
			n, s3 := startTimedNode(t)
			o := s3.put("k", "1", 32*mib)
			leaveOpenRange(t, n, o)
			s3.serve(connection{})
			ctx, leave := context.WithTimeout(t.Context(), stays)
			defer leave()
			res, err := n.Open(ctx, partial(getRange("k", 0, math.MaxInt64)))
			if err != nil {
				t.Fatal(err)
			}
			defer res.Body.Close()
			if _, err := o.CheckReader(io.LimitReader(res.Body, 4*mib), 0, 4*mib); (err == nil) != (gets > 0) {
				t.Errorf("after %v: %v", stays, err)
			}
			s3.expectRequests(t, 0, gets)
		})
	}
}
