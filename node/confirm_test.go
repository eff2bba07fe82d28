package node_test

import (
	"context"
	"fmt"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/node"
)

// precautionWait is how long a confirmation that may fail delays a response at most.
const precautionWait = 3 * time.Second

func TestPartlyStoredReplacedObjectIsReadInItsNewVersion(t *testing.T) {
	for name, req := range map[string]*object.ReadRequest{
		"whole": get("k"), "closed range": readOf("k", 10, 2*mib), "suffix": suffixOf("k", 3*mib-10),
	} {
		for _, through := range []string{"the owner", "another node"} {
			runInBubble(t, name+" through "+through, func(t *testing.T) {
				c, s3 := startTimed(t, []string{"a", "b"})
				n, others := c.owner("k")
				if through != "the owner" {
					n = others[0]
				}
				n.read(t, readOf("k", 0, 1000), s3.put("k", "1", 3*mib))
				n.read(t, head("k"), s3.object) // completes the info
				elapse(time.Minute)
				n.read(t, req, s3.put("k", "2", 3*mib))
			})
		}
	}
}

// The GET that confirms the version also brings the missing bytes, even if the reader takes its time.
func TestConfirmationOfAGapCostsNoRequest(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		n, s3 := startTimedNode(t)
		o := s3.put("k", "1", 3*mib)
		n.read(t, readOf("k", 0, 1000), o)
		elapse(time.Minute)
		s3.serve(connection{})
		res, took := n.openTimed(t, partial(get("k")))
		if took != roundTrip || res.Outcome != object.Miss {
			t.Errorf("%v after %v, want a miss after %v", res.Outcome, took, roundTrip)
		}
		elapse(time.Minute)
		consume(t, res, o, 0, o.Size)
		s3.expectRequests(t, 0, 1)

		synctest.Wait() // the last chunk is stored after its reader has had it
		s3.serve(connection{})
		if res, took = n.openTimed(t, partial(get("k"))); took != 0 || res.Outcome != object.Hit {
			t.Errorf("wholly cached: %v after %v, want a hit at once", res.Outcome, took)
		}
		consume(t, res, o, 0, o.Size)
		s3.expectRequests(t, 0, 0)
	})
}

func TestWhichReadsNeedNoConfirmedGap(t *testing.T) {
	for name, c := range map[string]struct {
		req       *object.ReadRequest
		immutable bool
	}{
		"open range":       {partial(getRange("k", 10, math.MaxInt64)), false},
		"stored range":     {readOf("k", 10, 2000), false},
		"immutable object": {readOf("k", 10, 2*mib), true},
	} {
		runInBubble(t, name, func(t *testing.T) {
			n, s3 := startTimedNode(t, withBucket(func(b *node.Bucket) { b.Freshness.Immutable = c.immutable }))
			o := s3.put("k", "1", 3*mib)
			n.read(t, readOf("k", 0, 1000), o)
			elapse(time.Minute)
			s3.serve(connection{})
			res, took := n.openTimed(t, c.req)
			if consume(t, res, o, 10, 2000); took != 0 {
				t.Errorf("the response began after %v, want at once", took)
			}
			synctest.Wait()
			s3.expectRequests(t, 0, 0)
		})
	}
}

func TestSilentS3DelaysStoredBytesOnlyBriefly(t *testing.T) {
	const boundary = object.ExtentBytes
	for name, from := range map[string]int64{"first extent": 0, "another node's extent": boundary - mib} {
		runInBubble(t, name, func(t *testing.T) {
			c, s3 := startTimed(t, three)
			key, n, _ := c.splitKey(t)
			o := s3.put(key, "1", boundary+mib)
			n.read(t, readOf(key, from, from+mib), o)
			elapse(time.Minute)
			s3.serve(connection{delay: 20 * time.Second})
			res, took := n.openTimed(t, readOf(key, from, from+2*mib))
			if took != precautionWait {
				t.Errorf("the response began after %v, want %v", took, precautionWait)
			}
			consume(t, res, o, from, from+2*mib)
		})
	}
}

// confirmLog records the nodes that are asked to confirm a gap.
type confirmLog struct {
	node.Peers
	asked *[]string
}

func (l confirmLog) Do(ctx context.Context, name string, op peerop.Operation) (*object.Result, error) {
	if _, isConfirmation := op.(peerop.Confirmation); isConfirmation {
		*l.asked = append(*l.asked, name)
	}
	return l.Peers.Do(ctx, name, op)
}

// keyWithOwners returns a key whose first extents have these owners.
func (c *testCluster) keyWithOwners(owners ...string) string {
	for i := 0; ; i++ {
		key, got := object.Key{Bucket: bucket, Name: fmt.Sprint("k", i)}, []string(nil)
		for extent := range int64(len(owners)) {
			got = append(got, c.ring.Load().Owners(key, extent)[0])
		}
		if slices.Equal(got, owners) {
			return key.Name
		}
	}
}

func TestGapInAnotherNodesExtentIsConfirmed(t *testing.T) {
	const from, to = object.ExtentBytes - mib, object.ExtentBytes + 2*mib
	for name, storedTo := range map[string]int64{"nothing of it is stored": from + mib, "a part is stored": to - mib} {
		for _, through := range three {
			runInBubble(t, name+", through "+through, func(t *testing.T) {
				c, s3 := startTimed(t, three)
				key, n := c.keyWithOwners(three[0], three[1]), c.nodes[through]
				n.read(t, readOf(key, from, storedTo), s3.put(key, "1", to))
				elapse(time.Minute)
				n.read(t, readOf(key, from, to), s3.put(key, "2", to))
			})
		}
	}
}

// Node b owns two extents of the range. Only the second one has a gap.
func TestEachOwnerIsAskedOnceToConfirm(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		const from, gap = object.ExtentBytes - mib, 2*object.ExtentBytes + mib
		var asked []string
		c, s3 := startTimed(t, []string{"a", "b"}, func(o *node.Options) { o.Peers = confirmLog{o.Peers, &asked} })
		key, n := c.keyWithOwners("a", "b", "b"), c.nodes["a"]
		n.read(t, readOf(key, from, gap), s3.put(key, "1", gap+mib))
		for gets, to := range []int64{gap, gap + mib} {
			elapse(time.Minute)
			s3.serve(connection{})
			asked = nil
			req := readOf(key, from, to)
			req.NoReadAhead = true
			if _, took := n.openTimed(t, req); took != time.Duration(gets)*roundTrip {
				t.Errorf("with %d gaps the response began after %v", gets, took)
			}
			if s3.expectRequests(t, 0, gets); !slices.Equal(asked, []string{"b"}) {
				t.Errorf("with %d gaps %v were asked, want b once", gets, asked)
			}
		}
	})
}

func TestResponseBeginsIfAnOwnerCannotConfirm(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		const from, to = object.ExtentBytes - mib, object.ExtentBytes + mib
		c, s3 := startTimed(t, []string{"a", "b"})
		key, n := c.keyWithOwners("a", "b"), c.nodes["a"]
		o := s3.put(key, "1", to)
		n.read(t, readOf(key, from, from+mib), o)
		elapse(time.Minute)
		n.peers.refuse("b", object.ErrUnreachable)
		n.read(t, readOf(key, from, to), o)
	})
}

// The GET of the first block was sent before the overwrite, and is still being read.
func TestShortGetOfAnEarlierReaderDoesNotConfirm(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		n, s3 := startTimedNode(t)
		old := s3.put("k", "1", 8*mib)
		s3.serve(connection{}, connection{rate: 100_000})
		sniff := n.startRead(t, partial(getRange("k", 0, 999)), old)
		elapse(200 * time.Millisecond)
		n.startRead(t, partial(getRange("k", 0, 4*mib)), s3.put("k", "2", old.Size))()
		sniff()
	})
}

// An earlier reader's GET has only the first of two gaps. The GET of the second one confirms the next extent too.
func TestOwnGetAfterASharedOneEndsTheConfirmation(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c, s3 := startTimed(t, []string{"a", "b"})
		key, n := c.keyWithOwners("a", "b"), c.nodes["a"]
		o := s3.put(key, "1", object.ExtentBytes+mib)
		n.read(t, readOf(key, 0, mib), o)
		n.read(t, readOf(key, 20*mib, 22*mib), o)
		elapse(time.Minute)
		s3.serve(connection{})
		for gets := 1; gets <= 2; gets++ {
			n.openTimed(t, partial(get(key)))
			s3.expectRequests(t, 0, gets)
			elapse(time.Millisecond)
		}
	})
}
