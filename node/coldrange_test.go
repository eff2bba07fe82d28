package node_test

import (
	"errors"
	"math"
	"net/http"
	"testing"
	"testing/synctest"

	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
)

const block = object.BlockBytes

// partial makes a request accept a partial info, as every ranged GET does.
func partial(req *object.ReadRequest) *object.ReadRequest {
	req.AcceptsPartial = true
	return req
}

// readOf returns a client's ranged GET of the bytes [from, to).
func readOf(key string, from, to int64) *object.ReadRequest {
	return partial(getRange(key, from, to-1))
}

func suffixOf(key string, length int64) *object.ReadRequest {
	req := partial(get(key))
	req.Range = object.Range{Kind: object.Suffix, Last: length}
	return req
}

// A cold range costs one GET of its blocks, and nothing afterwards.
func TestColdRangeIsOneGet(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		const size = 4*mib + 100
		cases := map[string]struct {
			size  int64
			req   *object.ReadRequest
			bytes int64
		}{
			"within a block":       {size, readOf("k", mib+5, mib+50), block},
			"across chunks":        {size, readOf("k", mib-1, 3*mib+1), 2*mib + 2*block},
			"to the end":           {size, readOf("k", 4*mib-1, math.MaxInt64), block + 100},
			"past a small object":  {30_000, readOf("k", 0, 50*mib), 30_000},
			"in a small object":    {200_000, readOf("k", block, block+1), block},
			"suffix":               {size, suffixOf("k", 16<<10), 16<<10 + block},
			"suffix of everything": {1000, suffixOf("k", math.MaxInt64), 1000},
		}
		c := newCluster(t, three)
		for name, s := range cases {
			s.req.Key.Name = name
			o := c.put(name, "1", s.size, s3test.Meta{})
			_, others := c.owner(name)
			if res := others[0].read(t, s.req, o); res.Outcome != object.Miss || res.Info.ETag != s3test.ETag(o) {
				t.Errorf("%s: %v with the ETag %s", name, res.Outcome, res.Info.ETag)
			}
			c.settle(t)
			for _, n := range c.nodes {
				if res := n.read(t, s.req, o); res.Outcome != object.Hit {
					t.Errorf("%s: the next read is a %v", name, res.Outcome)
				}
			}
			if got := c.cost(name); got != (cost{0, 1, s.bytes}) {
				t.Errorf("%s cost %+v, want one GET of %d bytes", name, got, s.bytes)
			}
		}
	})
}

// A HEAD follows if S3's answer to the range does not describe the object.
func TestColdRangeWithOddAnswers(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		noSize := s3test.Stub{Method: "GET", Header: http.Header{"Content-Range": {"bytes 65536-131071/*"}}}
		cases := map[string]struct {
			size        int64
			req         *object.ReadRequest
			stub        s3test.Stub
			err         error
			heads, gets int
		}{
			"past the end":           {1000, readOf("k", mib, 2*mib), s3test.Stub{}, object.ErrUnsatisfiableRange, 1, 1},
			"past the end, in block": {1000, readOf("k", 1000, 2000), s3test.Stub{}, object.ErrUnsatisfiableRange, 0, 1},
			"past any end":           {1000, readOf("k", math.MaxInt64-1, math.MaxInt64), s3test.Stub{}, object.ErrUnsatisfiableRange, 1, 0},
			"empty":                  {0, readOf("k", 0, mib), s3test.Stub{}, object.ErrUnsatisfiableRange, 1, 1},
			"empty, 200":             {0, suffixOf("k", 10), s3test.Stub{IgnoreRange: true}, nil, 0, 1},
			"200":                    {mib, readOf("k", block+1, block+9), s3test.Stub{IgnoreRange: true}, nil, 0, 1},
			"no size":                {mib, readOf("k", block+1, block+9), noSize, nil, 1, 2},
			"other bytes":            {mib, readOf("k", block+1, block+9), s3test.Stub{Shift: 1}, nil, 1, 2},
		}
		c := newCluster(t, []string{"alone"})
		for name, s := range cases {
			s.req.Key.Name = name
			o := c.put(name, "1", s.size, s3test.Meta{})
			c.s3.Script(bucket, name, s.stub)
			for range 2 {
				a, err := c.nodes["alone"].Open(t.Context(), s.req)
				if err == nil {
					err = check(a, o)
				}
				if !errors.Is(err, s.err) {
					t.Errorf("%s: got %v, want %v", name, err, s.err)
				}
				c.settle(t)
			}
			c.expectRequests(name, s.heads, s.gets)
		}
	})
}

const checksum = "X-Amz-Checksum-Crc32"

// Only a reader of the whole object's checksums causes a HEAD, wherever the partial info is cached.
func TestPartialInfoIsCompletedWhenNeeded(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for _, size := range []int64{1000, 2 * mib} {
			for _, complete := range []*object.ReadRequest{get("k"), head("k")} {
				c := newCluster(t, three)
				o := c.put("k", "1", size, s3test.Meta{Header: http.Header{checksum: {"AAAAAA=="}}})
				c.nodes[three[0]].read(t, readOf("k", 0, size), o)
				for range 5 { // fills the hot sets and the copies
					for _, n := range c.nodes {
						n.KeepCopies(1 << 30)
						c.settle(t)
						n.read(t, partial(get("k")), o)
						n.read(t, partial(head("k")), o)
						synctest.Wait()
					}
				}
				c.expectRequests("k", 0, 1)
				for _, name := range three {
					if res := c.nodes[name].read(t, complete, o); res.Info.Partial || res.Info.Get(checksum) != "AAAAAA==" {
						t.Errorf("%d bytes through %s: the info is %+v", size, name, res.Info)
					}
				}
				c.expectRequests("k", 1, 1)
			}
		}
	})
}

// A reader that needs the checksums does not settle for the answer to another reader's range.
func TestCompleteReaderJoinsColdRange(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		n, s3, _ := newHeldNode(t)
		o := heldObject{testObject("k", "1", 2*mib), `"x"`, ""}
		s3.put(o)
		s3.hold(true)
		ranged := n.background(readOf("k", 0, 100), o.Object)
		answer := s3.nextRequest(t)
		s3.hold(false)
		infos := make(chan object.Info)
		go func() {
			defer close(infos)
			if res, err := n.Open(t.Context(), head("k")); err == nil {
				infos <- res.Info
			}
		}()
		expectAtRest(t, "the range is still on its way", func() bool { return n.AllInfoFetchReaders(get("k").Key) == 1 })
		answer()
		ranged.end(t, "the range")
		if info := <-infos; info.Partial || info.Size != o.Size {
			t.Errorf("the info is %+v", info)
		}
	})
}

// The key's owner sends the GET and gives the bytes to the extent's owner, so that no byte is fetched twice.
func TestColdRangeInAnotherNodesExtent(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		key, _, second := c.splitKey(t)
		o := c.put(key, "1", 70*mib, s3test.Meta{})
		const from, to = 65*mib + 5, 67*mib + 5
		for _, name := range three {
			c.nodes[name].read(t, readOf(key, from, to), o)
		}
		c.expectRequests(key, 0, 1)
		stored := &object.ReadRequest{
			Key: get(key).Key, Pin: new(infoOf(o, s3test.ETag(o)).Pin()), OnlyIfHave: true, Range: readOf(key, to-1, to).Range,
		}
		expectAtRest(t, "the extent's owner has the bytes", func() bool {
			a, err := second.OpenLocal(t.Context(), stored)
			return err == nil && check(a, o) == nil
		})
		second.read(t, readOf(key, 64*mib, o.Size), o)
		if got := c.cost(key); got.announced != 6*mib {
			t.Errorf("6 MiB cost %+v: %v", got, c.s3.Requests())
		}
	})
}

// Bytes without a strong ETag, and bytes that are not stored, come from a single GET.
func TestColdRangeIsNeverDivided(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		noStore := http.Header{"Cache-Control": {"no-store"}}
		cases := map[string]struct {
			meta s3test.Meta
			req  *object.ReadRequest
			cost cost // of two reads
		}{
			"weak":             {s3test.Meta{ETag: `W/"a"`}, readOf("k", mib, mib+9), cost{0, 2, block + 2*mib}},
			"weak, everything": {s3test.Meta{ETag: `W/"a"`}, readOf("k", 5, 3*mib), cost{0, 1, 2 * mib}},
			"no-store":         {s3test.Meta{Header: noStore}, readOf("k", mib+5, mib+9), cost{0, 2, block + 4}},
			"no-store, weak":   {s3test.Meta{Header: noStore, NoETag: true}, suffixOf("k", 9), cost{0, 2, block + 2*9}},
			"no-store client":  {s3test.Meta{}, withCacheControl(readOf("k", mib+5, mib+9), wantsNoStore), cost{0, 2, 8}},
		}
		c := newCluster(t, three)
		for name, s := range cases {
			s.req.Key.Name = name
			o := c.put(name, "1", 2*mib, s.meta)
			for _, n := range three[:2] {
				c.nodes[n].read(t, s.req, o)
				c.settle(t)
			}
			if got := c.cost(name); got != s.cost {
				t.Errorf("%s cost %+v, want %+v", name, got, s.cost)
			}
		}
	})
}

// A purge that is applied while S3 answers a cold range covers its info and its bytes.
func TestPurgeCoversColdRange(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		n, s3, state := newHeldNode(t)
		old, now := heldObject{testObject("k", "1", 2*mib), `"x"`, "red"}, heldObject{testObject("k", "2", 2*mib), `"x"`, "red"}
		s3.put(old)
		s3.hold(true)
		first := n.background(readOf("k", mib, mib+100), old.Object)
		answer := s3.nextRequest(t)
		s3.put(now)
		applyPurge(state, false, tagScope("red"))
		s3.hold(false)
		answer()
		first.end(t, "the read from before the purge")
		n.settle(t)
		if res := n.read(t, readOf("k", mib, mib+100), now.Object); res.Info.Get(versionHeader) != "2" {
			t.Errorf("the info is %+v", res.Info)
		}
	})
}
