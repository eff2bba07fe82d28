package node_test

import (
	"context"
	"errors"
	"io"
	"slices"
	"testing"

	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/testkit/s3test"
)

func TestOwnerThatIsDownIsPassedOver(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		o := c.put("k", "1", 3*mib, s3test.Meta{})
		owners := c.ring.Load().Owners(object.Key{Bucket: bucket, Name: "k"}, 0)
		last := c.nodes[owners[2]]
		last.peers.breakOff(owners[0], 0)
		res := last.read(t, get("k"), o)
		if res.Source != object.SourcePeer {
			t.Errorf("the owner is down: the object came from %v, want its successor", res.Source)
		}
		last.peers.breakOff(owners[1], 0)
		if res = last.read(t, get("k"), o); res.Source != object.SourceOrigin {
			t.Errorf("the owners are down: the object came from %v, want S3", res.Source)
		}
		c.expectRequests("k", 0, 2) // one from the successor, one from the node itself
	})
}

func TestBrokenPartContinuesAtNextByte(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for _, size := range []int64{3 * mib, lessUnderRace[int64](70, 5) * mib} {
			c := newCluster(t, three)
			o := c.put("k", "1", size, s3test.Meta{})
			owners := c.ring.Load().Owners(object.Key{Bucket: bucket, Name: "k"}, 0)
			last := c.nodes[owners[2]]
			last.peers.breakOff(owners[0], mib+777)
			last.read(t, get("k"), o)
		}
	})
}

func TestInterruptedPartContinuesAtItsOwner(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		o := c.put("k", "1", 3*mib, s3test.Meta{})
		owner, others := c.owner("k")
		owner.read(t, get("k"), o)
		others[0].peers.with = object.ErrInterrupted
		others[0].peers.breakOff(owner.name(c), mib+777)
		var senders []string
		c.answered = func(_, name string, _ peerop.Operation, _ *object.Result) { senders = append(senders, name) }
		others[0].read(t, get("k"), o)
		if want := slices.Repeat([]string{owner.name(c)}, 3); !slices.Equal(senders, want) {
			t.Errorf("the parts came from %v, want %v", senders, want)
		}
		c.expectRequests("k", 0, 1)
	})
}

// A part from another node that ends too early with io.EOF is an error.
func TestShortPartIsAnError(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		o := c.put("k", "1", 3*mib, s3test.Meta{})
		_, others := c.owner("k")
		others[0].peers.with = io.EOF
		for _, name := range three {
			others[0].peers.breakOff(name, mib+777)
		}
		a, err := others[0].Open(context.Background(), get("k"))
		if err != nil {
			t.Fatal(err)
		}
		if err := check(a, o); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("got %v, want a broken body", err)
		}
	})
}

func TestBrokenPartWithoutStrongETag(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		o := c.put("weak", "1", 3*mib, s3test.Meta{ETag: `W/"1"`})
		owners := c.ring.Load().Owners(object.Key{Bucket: bucket, Name: "weak"}, 0)
		last := c.nodes[owners[2]]
		last.peers.breakOff(owners[0], mib+777)
		a, err := last.Open(context.Background(), get("weak"))
		if err != nil {
			t.Fatal(err)
		}
		if err := check(a, o); !errors.Is(err, object.ErrGone) {
			t.Errorf("got %v, want a broken body", err)
		}
	})
}

func TestBrokenBodyResumesWithIfMatch(t *testing.T) {
	cases := map[string]s3test.Stub{
		"reset": {End: &s3test.End{After: mib + 10, How: s3test.Reset}},
		"cut":   {End: &s3test.End{After: mib + 10, How: s3test.Cut}},
		"503":   {Status: 503, Code: "SlowDown"},
	}
	for name, stub := range cases {
		runInBubble(t, name, func(t *testing.T) {
			c := newCluster(t, []string{"alone"})
			o := c.put("k", "1", 3*mib, s3test.Meta{})
			c.s3.Script(bucket, "k", stub)
			c.nodes["alone"].read(t, get("k"), o)
			all := c.s3.Requests()
			if len(all) != 2 {
				t.Fatalf("S3 got %v", all)
			}
			if resumed := stub.End != nil; resumed && all[1].Header.Get("If-Match") != s3test.ETag(o) {
				t.Errorf("the body was resumed without If-Match: %v", all[1])
			}
		})
	}
}

func TestOverwrittenObjectIsReadAgain(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		old := c.put("k", "1", 70*mib, s3test.Meta{})
		owner, others := c.owner("k")
		owner.read(t, getRange("k", 0, 0), old) // info and chunk 0 of the old version
		now := c.put("k", "2", 70*mib+5, s3test.Meta{})

		// A reader of bytes that are not cached finds the old version gone, and
		// starts over on the new one: here, and where another node owns the extent.
		for _, n := range []*testNode{others[0], owner, others[1]} {
			n.read(t, getRange("k", 5*mib, 6*mib), now)
			n.read(t, getRange("k", 65*mib, 66*mib), now)
			n.read(t, get("k"), now)
		}
	})
}

func TestOverwriteCutsBody(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"alone"})
		old := c.put("k", "1", 4*mib, s3test.Meta{})
		c.s3.Script(bucket, "k", s3test.Stub{End: &s3test.End{After: 2 * mib, How: s3test.Cut}})
		gate := c.s3.Hold(bucket, "k", 2*mib-10)
		n := c.nodes["alone"]
		a, err := n.Open(context.Background(), get("k"))
		if err != nil {
			t.Fatal(err)
		}
		consume(t, a, old, 0, 2*mib-10)
		a.Offset, a.Length = 2*mib-10, 2*mib+10
		now := c.put("k", "2", 4*mib, s3test.Meta{})
		gate.Open()
		if err := check(a, old); !errors.Is(err, object.ErrGone) {
			t.Errorf("the reader of the old version got %v, want a body cut short", err)
		}
		n.read(t, get("k"), now)
	})
}

func TestErrorsReachTheClientUnchanged(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		c.put("other", "1", 1, s3test.Meta{})
		owner, others := c.owner("absent")
		for range 3 {
			for _, n := range append(others, owner) {
				_, err := n.Open(context.Background(), get("absent"))
				var refused *object.OriginError
				if !errors.As(err, &refused) || refused.Status != 404 || refused.Code != "NoSuchKey" {
					t.Fatalf("got %v, want S3's 404", err)
				}
			}
		}
		c.expectRequests("absent", 0, 1) // the 404 is cached
		o := c.put("absent", "1", 10, s3test.Meta{})
		c.clock.pass(11e9)
		owner.read(t, get("absent"), o)

		c.s3.Script(bucket, "secret", s3test.Stub{Status: 403, Code: "AccessDenied"})
		_, err := others[0].Open(context.Background(), get("secret"))
		var refused *object.OriginError
		if !errors.As(err, &refused) || refused.Status != 403 || refused.Code != "AccessDenied" {
			t.Errorf("got %v, want S3's 403", err)
		}
	})
}

func TestUnknownBucketIsAnError(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"alone"})
		_, err := c.nodes["alone"].Open(context.Background(), &object.ReadRequest{Key: object.Key{Bucket: "other", Name: "k"}})
		if !errors.Is(err, object.ErrUnknownBucket) {
			t.Errorf("got %v", err)
		}
	})
}
