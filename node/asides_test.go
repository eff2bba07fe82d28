package node_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node"
)

func TestColdRangesGoAtOnce(t *testing.T) {
	for _, herd := range []int{1, 5} {
		runInBubble(t, fmt.Sprint(herd, " readers of each"), func(t *testing.T) {
			n, s3 := startTimedNode(t)
			o := s3.put("k", "1", 32*mib)
			var readers []func() time.Duration
			for range herd {
				for from := int64(0); from < o.Size; from += 4 * mib {
					req := readOf("k", from+5, from+block+5)
					readers = append(readers, n.startRead(t, req, o))
					synctest.Wait()
				}
			}
			for i, wait := range readers {
				if took := wait(); took != roundTrip {
					t.Errorf("reader %d took %v, want %v", i, took, roundTrip)
				}
			}
			if s3.expectRequests(t, 0, 8); s3.sent() != 8*2*block {
				t.Errorf("%d bytes were fetched, want two blocks for each range", s3.sent())
			}
		})
	}
}

// The second range's GET has no header yet when the first one's has stored the info.
func TestLateReaderSharesTheGetOfAColdRange(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		n, s3 := startTimedNode(t)
		o := s3.put("k", "1", 32*mib)
		s3.serve(connection{}, connection{}, connection{delay: 10 * roundTrip})
		first := n.startRead(t, readOf("k", 0, 1000), o)
		synctest.Wait()
		second := n.startRead(t, readOf("k", 8*mib, 8*mib+1000), o)
		first()
		n.startRead(t, readOf("k", 8*mib, 8*mib+1000), o)()
		second()
		s3.expectRequests(t, 0, 2)
	})
}

// Three ranges in a row look like a reader that wants the fourth next. Its GET has no header yet.
func TestColdRangesAreNotReadAhead(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		n, s3 := startTimedNode(t)
		o := s3.put("k", "1", 32*mib)
		s3.serve(connection{}, connection{}, connection{delay: 2 * roundTrip}, connection{delay: 3 * roundTrip},
			connection{delay: 10 * roundTrip})
		var readers []func() time.Duration
		for from := int64(0); from < 4*mib; from += mib {
			readers = append(readers, n.startRead(t, readOf("k", from, from+mib), o))
			synctest.Wait()
		}
		for _, wait := range readers[:3] {
			wait()
		}
		elapse(2 * roundTrip)
		s3.expectRequests(t, 0, 4)
		readers[3]()
	})
}

// The third miss in a chunk would fetch the rest of it, of which a GET without a header has some.
func TestDenseReadsLeaveOutColdRanges(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		n, s3 := startTimedNode(t)
		o := s3.put("k", "1", 32*mib)
		s3.serve(connection{}, connection{}, connection{delay: 10 * roundTrip})
		first := n.startRead(t, readOf("k", 0, block), o)
		synctest.Wait()
		late := n.startRead(t, readOf("k", 12*block, 14*block), o)
		first()
		n.read(t, readOf("k", 3*block, 4*block), o)
		n.read(t, readOf("k", 9*block, 10*block), o)
		if late(); s3.sent() != 5*block {
			t.Errorf("%d bytes were fetched, want five blocks: %v", s3.sent(), s3.requests())
		}
	})
}

// The key's owner sends the GETs of cold ranges. A reader that begins before one of them goes to the extent's owner.
func TestExtentOwnerDoesNotFetchColdRangesAgain(t *testing.T) {
	for name, first := range map[string]int64{"the first range": 67 * mib, "an aside": 0} {
		runInBubble(t, name, func(t *testing.T) {
			c, s3 := startTimed(t, three)
			key, owner, _ := c.splitKey(t)
			o := s3.put(key, "1", 70*mib)
			s3.serve(connection{rate: 10 * mib})
			readers := []func() time.Duration{owner.startRead(t, readOf(key, first, first+mib), o)}
			synctest.Wait()
			readers = append(readers, owner.startRead(t, readOf(key, 67*mib, 68*mib), o))
			elapse(roundTrip + time.Millisecond)
			for _, wait := range append(readers, owner.startRead(t, readOf(key, 66*mib, 70*mib), o)) {
				wait()
			}
			if want := 4*mib + min(mib, 67*mib-first); s3.sent() != want {
				t.Errorf("%d bytes were fetched, want %d: %v", s3.sent(), want, s3.requests())
			}
		})
	}
}

// The first reader of a cold range in another node's extent pauses, and so does its fetch.
func TestPausedColdRangeDelaysNoOtherReader(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c, s3 := startTimed(t, three)
		key, owner, _ := c.splitKey(t)
		o := s3.put(key, "1", 80*mib)
		paused, err := owner.Open(t.Context(), readOf(key, 67*mib, 75*mib))
		if err != nil {
			t.Fatal(err)
		}
		defer paused.Body.Close()
		if took := owner.startRead(t, readOf(key, 66*mib, 68*mib), o)(); took >= time.Second {
			t.Errorf("got the bytes after %v, want them within a second", took)
		}
	})
}

// stalledContext delays its reader once, at its first use after a given time, as a busy processor would.
type stalledContext struct {
	context.Context
	from       time.Time
	hasStalled atomic.Bool
}

func (c *stalledContext) Value(key any) any {
	if !time.Now().Before(c.from) && !c.hasStalled.Swap(true) {
		elapse(time.Second)
	}
	return c.Context.Value(key)
}

// The reader of a cold range in another node's extent opens its body long after S3 has answered.
func TestHandOverDoesNotDependOnTheFirstReader(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c, s3 := startTimed(t, three)
		key, owner, _ := c.splitKey(t)
		o := s3.put(key, "1", 70*mib)
		ctx, ended := &stalledContext{Context: t.Context(), from: time.Now().Add(roundTrip)}, make(chan error)
		go func() {
			res, err := owner.Open(ctx, readOf(key, 67*mib+mib/2, 68*mib+mib/2))
			if err == nil {
				err = check(res, o)
			}
			ended <- err
		}()
		elapse(2 * roundTrip)
		owner.startRead(t, readOf(key, 67*mib, 69*mib), o)()
		if err := <-ended; err != nil || s3.sent() != 2*mib {
			t.Errorf("got %v after %d bytes were fetched, want 2 MiB: %v", err, s3.sent(), s3.requests())
		}
	})
}

// The size is known when the second range's GET has no header yet. Each later reader of its bytes shares that GET.
func TestEachKindOfReaderSharesTheGetOfAColdRange(t *testing.T) {
	const size = 32 * mib
	for _, kind := range []string{"range", "suffix", "pin"} {
		inBubble(t, func(t *testing.T) {
			n, s3 := startTimedNode(t)
			o := s3.put("k", "1", size)
			s3.serve(connection{}, connection{}, connection{delay: 10 * roundTrip})
			first := n.startRead(t, readOf("k", 0, 1000), o)
			synctest.Wait()
			second := n.startRead(t, readOf("k", size-1000, size), o)
			first()
			open, req := n.Open, readOf("k", size-1000, size)
			switch kind {
			case "suffix":
				req = suffixOf("k", 1000)
			case "pin":
				open, req.Pin = n.OpenLocal, new(n.read(t, partial(head("k")), o).Info.Pin())
			}
			res, err := open(t.Context(), req)
			if err == nil {
				err = check(res, o)
			}
			if second(); err != nil || len(s3.requests()) != 2 {
				t.Errorf("%s: got %v and the requests %v, want the bytes and two GETs", kind, err, s3.requests())
			}
		})
	}
}

func TestOnlyLongRangesOfOtherNodesWaitForTheInfo(t *testing.T) {
	for _, c := range []struct {
		from, length int64
		want         time.Duration
	}{{8 * mib, 4 * mib, roundTrip}, {65*mib + 5, mib, roundTrip}, {65 * mib, 4 * mib, 2 * roundTrip}} {
		inBubble(t, func(t *testing.T) {
			cluster, s3 := startTimed(t, three)
			key, owner, _ := cluster.splitKey(t)
			o := s3.put(key, "1", 70*mib)
			defer owner.startRead(t, readOf(key, 0, 1000), o)()
			synctest.Wait()
			if took := owner.startRead(t, readOf(key, c.from, c.from+c.length), o)(); took != c.want {
				t.Errorf("%d bytes from %d took %v, want %v", c.length, c.from, took, c.want)
			}
		})
	}
}

// A strongly consistent reader beyond the limit of parallel ranges waits for a HEAD. Meanwhile another reader fetches
// some of its bytes.
func TestRangeBeyondTheLimitLeavesOutBytesThatOthersHaveFetched(t *testing.T) {
	const inParallel = 1 + node.MaxAsides
	const at = inParallel * mib
	for name, c := range map[string]struct{ from, to int64 }{
		"its first blocks": {at, at + 2*block},
		"its last blocks":  {at + 2*block, at + 4*block},
		"all its blocks":   {at, at + 4*block},
	} {
		for state, other := range map[string]connection{"stored": {}, "under way": {delay: 3 * roundTrip}} {
			runInBubble(t, name+" are "+state, func(t *testing.T) {
				n, s3 := startTimedNode(t)
				o := s3.put("k", "1", at+mib)
				n.read(t, head("k"), o)
				s3.serve(connection{delay: 2 * roundTrip})
				var readers []func() time.Duration
				for from := int64(0); from <= at; from += mib { // the last reader is beyond the limit
					req := readOf("k", from, from+4*block)
					req.CacheControl = &object.CacheControl{NoCache: true, IsStrong: true}
					readers = append(readers, n.startRead(t, req, o))
					synctest.Wait()
				}
				s3.serve(connection{}, other)
				for _, wait := range append(readers, n.startRead(t, readOf("k", c.from, c.to), o)) {
					wait()
				}
				if elapse(time.Second); s3.sent() != 4*block {
					t.Errorf("%d bytes were fetched, want four blocks: %v", s3.sent(), s3.requests())
				}
			})
		}
	}
}

// lateResponse is a connection whose response comes long after those of the others.
var lateResponse = connection{delay: 10 * roundTrip}

func TestColdRangesDoNotWaitForTheFirstResponse(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		n, s3 := startTimedNode(t)
		s3.serve(connection{}, lateResponse)
		o := s3.put("k", "1", 32*mib)
		first := n.startRead(t, readOf("k", 0, 1000), o)
		synctest.Wait()
		for from := int64(8 * mib); from < o.Size; from += 8 * mib {
			if took := n.startRead(t, readOf("k", from, from+1000), o)(); took != roundTrip {
				t.Errorf("the range at %d took %v, want %v", from, took, roundTrip)
			}
		}
		n.read(t, readOf("k", 8*mib, 8*mib+1000), o) // these bytes are not fetched again
		first()
		s3.expectRequests(t, 0, 4)
	})
}

// startPurgingNode starts a node that applies its own purges, and counts them.
func startPurgingNode(t *testing.T) (n *testNode, s3 *timedS3, purges *atomic.Int32) {
	state, purges := leasedState(100), new(atomic.Int32)
	n, s3 = startTimedNode(t, func(o *node.Options) {
		o.Purges, o.Purge = state, func(_ context.Context, order purge.Order, _ time.Duration) error {
			purges.Add(1)
			applyPurge(state, false, order.Scopes...)
			return nil
		}
	})
	return n, s3, purges
}

// The first read's response is of the old version, and arrives after that of the second range.
func TestColdRangesDoNotBringBackAnOlderVersion(t *testing.T) {
	for name, first := range map[string]*object.ReadRequest{"range": readOf("k", 0, 1000), "suffix": suffixOf("k", 1000)} {
		runInBubble(t, name, func(t *testing.T) {
			n, s3, purges := startPurgingNode(t)
			s3.serve(connection{}, lateResponse)
			now := s3.put("k", "2", 32*mib)
			s3.put("k", "1", 32*mib)
			wait := n.startRead(t, first, now)
			synctest.Wait()
			s3.put("k", "2", 32*mib)
			n.read(t, readOf("k", 8*mib, 8*mib+1000), now)
			n.read(t, first, now) // joins the first read's fetch
			wait()
			n.read(t, first, now)
			if got := purges.Load(); got != 0 {
				t.Errorf("got %d purges, want none: nobody has seen the old version", got)
			}
		})
	}
}

// The second range reaches S3 first. Its reader may be another node, which keeps a copy of the replaced version.
func TestReplacedVersionOfAColdRangeIsPurged(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		n, s3, purges := startPurgingNode(t)
		s3.serve(connection{}, connection{queued: 10 * roundTrip})
		now := s3.put("k", "2", 32*mib)
		first := n.startRead(t, readOf("k", 0, 1000), now)
		synctest.Wait()
		n.read(t, readOf("k", 8*mib, 8*mib+1000), s3.put("k", "1", 32*mib))
		s3.put("k", "2", 32*mib)
		first()
		n.read(t, readOf("k", 8*mib, 8*mib+1000), now)
		if got := purges.Load(); got != 1 {
			t.Errorf("got %d purges, want 1", got)
		}
	})
}

// The second range reaches S3 first, but its response, which is of the replaced version, arrives last.
func TestOlderResponseOfAColdRangeCausesNoPurge(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		n, s3 := startTimedNode(t, func(o *node.Options) {
			o.Purges, o.Purge = leasedState(100), func(context.Context, purge.Order, time.Duration) error {
				t.Error("the current version was purged")
				return nil
			}
		})
		s3.serve(connection{}, connection{queued: 5 * roundTrip}, lateResponse)
		now := s3.put("k", "2", 32*mib)
		first := n.startRead(t, readOf("k", 0, 1000), now)
		synctest.Wait()
		s3.put("k", "1", 32*mib)
		second := n.startRead(t, readOf("k", 8*mib, 8*mib+1000), now) // its request is repeated
		elapse(2 * roundTrip)
		s3.put("k", "2", 32*mib)
		first()
		second()
	})
}

func TestGapsCostOneRoundTrip(t *testing.T) {
	for name, c := range map[string]struct {
		stored, gap int64 // bytes; they alternate six times
		gets        int
	}{
		"long gaps are joined":            {block, mib - block, 1},
		"short gaps are fetched together": {mib, block, 6},
	} {
		runInBubble(t, name, func(t *testing.T) {
			n, s3 := startTimedNode(t)
			o := s3.put("k", "1", 6*(c.stored+c.gap))
			for from := int64(0); from < o.Size; from += c.stored + c.gap {
				req := readOf("k", from+c.gap, from+c.gap+c.stored)
				req.NoReadAhead = true
				n.read(t, req, o)
				synctest.Wait()
			}
			s3.serve(connection{})
			if took := n.startRead(t, partial(get("k")), o)(); took != roundTrip {
				t.Errorf("the read took %v, want %v", took, roundTrip)
			}
			s3.expectRequests(t, 0, c.gets)
		})
	}
}
