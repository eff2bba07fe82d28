package node_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/store"
)

// onDisk returns a node without a hot set that has stored and read an object with the tag "t".
func onDisk(t *testing.T, size int64) (*purgedCluster, *testNode, pattern.Object) {
	c := newPurged(t, []string{"a"}, withRealFiles, func(c *testCluster) {
		c.fresh.StaleWhileRevalidate = 0
		c.adjust = func(o *store.Options) { o.HotBytes = 0 }
	})
	n, o := c.nodes["a"], c.put("k", "1", size, withTags("t"))
	n.read(t, get("k"), o)
	n.settle(t)
	n.read(t, get("k"), o)
	return c, n, o
}

// lending lends the node memory for the answer, which it uses for a hit with one read from the disk.
func lending(req *object.ReadRequest) *object.ReadRequest {
	req.Lent = new(object.Result)
	return req
}

// diskHitSizes are the sizes of a small object, and of a large one whose short ranges take one read.
var diskHitSizes = []int64{8 << 10, mib + 5000}

func TestDiskHit(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for _, size := range diskHitSizes {
			c, n, o := onDisk(t, size)
			c.clock.pass(10 * time.Minute)
			last := get("k")
			if size > store.HotMax {
				last = getRange("k", size-100, size+100)
			}
			for _, req := range []*object.ReadRequest{lending(getRange("k", 5, 3000)), lending(last)} {
				res := n.read(t, req, o)
				if res != req.Lent || res.Source != object.SourceDisk || res.Outcome != object.Hit ||
					res.TTL != 50*time.Minute || res.Stored || res.Info.Get(tagHeader) != "t" {
					t.Errorf("%+v", res)
				}
			}
			fromPeer := lending(getRange("k", 7, 7))
			if res, err := n.OpenLocal(t.Context(), fromPeer); err != nil || res != fromPeer.Lent || check(res, o) != nil {
				t.Errorf("another node got %+v, %v", res, err)
			}
			if reads := n.Reads()[bucket]; reads.Disk != 4 || reads.Hot != 0 || reads.Misses != 1 {
				t.Errorf("%+v", reads)
			}
			c.expectRequests("k", 0, 1)
		}
	})
}

func TestDiskHitIsRefused(t *testing.T) {
	for name, change := range map[string]func(*purgedCluster, *object.ReadRequest){
		"purged":        func(c *purgedCluster, _ *object.ReadRequest) { c.purge(objectScope("k")) },
		"purged by tag": func(c *purgedCluster, _ *object.ReadRequest) { c.purge(tagScope("t")) },
		"soft purge":    func(c *purgedCluster, _ *object.ReadRequest) { c.soft(everything) },
		"no lease":      func(c *purgedCluster, _ *object.ReadRequest) { c.revokeLeases("a") },
		"stale":         func(c *purgedCluster, _ *object.ReadRequest) { c.clock.pass(time.Hour) },
		"no-cache": func(_ *purgedCluster, req *object.ReadRequest) {
			req.CacheControl = &object.CacheControl{NoCache: true, MaxAge: object.NoLimit, MaxStale: object.NoLimit}
		},
		"suspect": func(c *purgedCluster, req *object.ReadRequest) {
			info, _ := c.nodes["a"].store.Info(req.Key)
			req.Suspect = info.Version
		},
	} {
		for _, size := range diskHitSizes {
			runInBubble(t, fmt.Sprint(name, " ", size), func(t *testing.T) {
				c, n, _ := onDisk(t, size)
				replaced, req := c.put("k", "2", size, withTags("t")), getRange("k", 0, 5000)
				if change(c, req); n.OpenHit(req, 32<<10) != nil {
					t.Error("a batch got the old version, want no hit")
				}
				n.read(t, req, replaced)
			})
		}
	}
}

// The info was fetched again after a purge, but the bytes are from before it.
func TestDiskHitNeedsUnpurgedBytes(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for _, size := range diskHitSizes {
			c, n, o := onDisk(t, size)
			c.purge(objectScope("k"))
			req := getRange("k", 0, 5000)
			info, _ := n.store.Info(req.Key)
			if err := n.store.Renew(req.Key, info.Version, c.clock.now(), c.states["a"].PurgeIndex()); err != nil {
				t.Fatal(err)
			}
			n.store.Info(req.Key)
			if res := n.read(t, req, o); res.Source != object.SourceOrigin {
				t.Errorf("the bytes of an object of %d bytes came from %v", size, res.Source)
			}
		}
	})
}

func TestABatchGetsOnlyShortHits(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		_, n, o := onDisk(t, 8<<10)
		for _, req := range []*object.ReadRequest{get("k"), getRange("k", 5, 99)} {
			if res := n.OpenHit(req, o.Size); res == nil || check(res, o) != nil {
				t.Errorf("%+v: got %+v, want a hit", req.Range, res)
			}
		}
		for name, change := range map[string]func(*object.ReadRequest){
			"a longer object":   func(req *object.ReadRequest) { req.Range = object.Range{} },
			"another object":    func(req *object.ReadRequest) { req.Key.Name = "other" },
			"another origin ID": func(req *object.ReadRequest) { req.Key.OriginID++ },
			"a later purge":     func(req *object.ReadRequest) { req.PurgeMark.Applied = 1 << 40 },
			"a pin":             func(req *object.ReadRequest) { req.Pin = new(object.Pin) },
		} {
			req := getRange("k", 5, 99)
			if change(req); n.OpenHit(req, o.Size-1) != nil {
				t.Errorf("%s: got a hit, want none", name)
			}
		}
	})
}

// openInFile reads an object like a server that sends from files, until the node leaves its bytes in the file.
func openInFile(
	t *testing.T, c *purgedCluster, n *testNode, o pattern.Object, r object.Range,
) (res *object.Result, at object.Span) {
	t.Helper()
	testkit.Until(t, "a hit is left in its file", func() bool {
		c.clock.pass(10 * time.Millisecond) // so that the file settles
		req := lending(get(o.Key))
		req.Relayed, req.Range = true, r
		var err error
		res, err = n.Open(t.Context(), req)
		testkit.Must(t, err)
		if body, ok := res.Body.(object.SpanReader); ok && res == req.Lent {
			if at = body.Span(o.Size); at.Length == res.Length {
				return true
			}
		}
		testkit.Must(t, check(res, o))
		return false
	})
	return res, at
}

// The kernel sends the beginning of a hit, and then the file changes.
func TestASmallHitFromItsFileAlwaysEnds(t *testing.T) {
	const sent = 1000
	for size, r := range map[int64]object.Range{
		object.BlockBytes: {}, 200_000: {}, store.HotMax: {},
		2 * mib: {Kind: object.FromTo, First: mib + object.BlockBytes - 7000, Last: mib + object.BlockBytes + 13_000},
	} {
		for name, change := range map[string]struct {
			damage func(file *os.File, at object.Span) error
			gets   int
		}{
			"not at all": {func(*os.File, object.Span) error { return nil }, 1},
			"truncated":  {func(file *os.File, at object.Span) error { return file.Truncate(at.Offset + sent) }, 2},
			"overwritten": {func(file *os.File, at object.Span) error {
				_, err := file.WriteAt(make([]byte, 100), at.Offset+at.Length-100)
				return err
			}, 2},
		} {
			runInBubble(t, fmt.Sprint(name, " ", size), func(t *testing.T) {
				c, n, o := onDisk(t, size)
				res, at := openInFile(t, c, n, o, r)
				defer res.Body.Close()
				file, err := os.OpenFile(fmt.Sprint("/dev/fd/", at.FD), os.O_RDWR, 0)
				if err != nil {
					t.Skip("the segment's file cannot be opened again:", err)
				}
				defer file.Close()
				_, err = o.CheckReader(io.NewSectionReader(file, at.Offset, at.Length), r.First, r.First+res.Length)
				testkit.Must(t, errors.Join(err, change.damage(file, at)))
				res.Body.(object.SpanReader).Skip(sent)
				_, err = o.CheckReader(res.Body, r.First+sent, r.First+res.Length)
				testkit.Must(t, err)
				c.expectRequests("k", 0, change.gets)
			})
		}
	}
}
