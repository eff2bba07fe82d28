package node_test

import (
	"encoding/base64"
	"fmt"
	"hash/crc32"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/node"
)

// withChecksumOf returns a fixed ETag, and the checksum of an object's bytes.
func withChecksumOf(o pattern.Object) s3test.Meta {
	sum := crc32.NewIEEE()
	_, _ = io.Copy(sum, o.Reader()) // neither can fail
	value := base64.StdEncoding.EncodeToString(sum.Sum(nil))
	return s3test.Meta{ETag: `"same"`, Header: http.Header{"X-Amz-Checksum-Crc32": {value}}}
}

func TestDamagedBytesDoNotStayCached(t *testing.T) {
	for _, size := range []int64{1000, mib, 3*mib + 1} {
		for _, through := range three {
			runInBubble(t, fmt.Sprint(size, " bytes through ", through), func(t *testing.T) {
				c := newWatching(t)
				intact := c.object("k", "intact", size)
				damaged := c.put("k", "damaged", size, withChecksumOf(intact))
				for range 4 { // often enough for a node to keep a copy
					c.nodes[through].read(t, get("k"), damaged)
					c.settle(t)
				}
				c.expectPurges(t, 4)

				c.s3.Put(intact, withChecksumOf(intact))
				c.s3.Forget()
				for _, n := range c.nodes {
					n.read(t, readOf("k", 0, 10), intact)
					n.read(t, get("k"), intact)
					c.settle(t)
				}
				c.expectFetchedOnce(intact)
				c.expectPurges(t, 4)
			})
		}
	}
}

func TestIntactBytesWithAChecksumAreCached(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newWatching(t)
		o := c.object("k", "1", 3*mib+1)
		c.s3.Put(o, withChecksumOf(o))
		c.readOnAll(get("k"), o)
		c.expectRequests("k", 0, 1)
		c.expectPurges(t, 0)
	})
}

// overPlainHTTP makes a bucket verify stored objects, and fetch large ones in parallel parts.
func overPlainHTTP(c *testCluster) {
	c.adjustBucket = func(b *node.Bucket) { b.IsPlainHTTP, b.Parallel = true, 4 }
}

// readInRanges reads the bytes [from, to) in ranges of 1 MiB.
func (n *testNode) readInRanges(t *testing.T, o pattern.Object, from, to int64) {
	t.Helper()
	for ; from < to; from += mib {
		n.read(t, readOf(o.Key, from, min(from+mib, to)), o)
	}
}

func TestDamagedPartsDoNotStayCached(t *testing.T) {
	for name, c := range map[string]struct {
		size  int64
		heads int
		read  func(*testing.T, *testNode, pattern.Object)
	}{
		"ranges": {3*mib + 1, 1, func(t *testing.T, n *testNode, o pattern.Object) { n.readInRanges(t, o, 0, o.Size) }},
		"the end first": {3 * mib, 1, func(t *testing.T, n *testNode, o pattern.Object) {
			n.readInRanges(t, o, 2*mib, o.Size)
			n.readInRanges(t, o, 0, 2*mib)
		}},
		"blocks": {object.BlockBytes + 1, 1, func(t *testing.T, n *testNode, o pattern.Object) {
			n.read(t, readOf(o.Key, 0, 1), o)
			n.read(t, suffixOf(o.Key, 1), o)
		}},
		"a small object after a HEAD": {1000, 1, func(t *testing.T, n *testNode, o pattern.Object) {
			n.read(t, head(o.Key), o)
			n.read(t, get(o.Key), o)
		}},
		"parallel parts": {24 * mib, 0, func(t *testing.T, n *testNode, o pattern.Object) { n.read(t, get(o.Key), o) }},
	} {
		for _, through := range three {
			runInBubble(t, name+" through "+through, func(t *testing.T) {
				cluster := newWatching(t, overPlainHTTP)
				intact := cluster.object("k", "intact", c.size)
				damaged := cluster.put("k", "damaged", c.size, withChecksumOf(intact))
				cluster.s3.Limit(20 * mib)
				go func() { // the nodes' clock must run, or they would not find S3 slow enough for parallel parts
					for range 100 {
						elapse(10 * time.Millisecond)
						cluster.clock.pass(10 * time.Millisecond)
					}
				}()
				c.read(t, cluster.nodes[through], damaged)
				elapse(time.Second)
				cluster.expectPurges(t, 1)
				heads, gets := cluster.s3.Count("HEAD", bucket, "k"), cluster.s3.Count("GET", bucket, "k")
				if heads != c.heads || heads+gets < 2 {
					t.Errorf("got %d HEADs and %d GETs, want %d HEADs and several responses", heads, gets, c.heads)
				}

				cluster.s3.Put(intact, withChecksumOf(intact))
				cluster.nodes[through].read(t, get("k"), intact)
				elapse(time.Second)
				cluster.expectPurges(t, 1)
			})
		}
	}
}

func TestVerificationPurgesNoGoodObject(t *testing.T) {
	const size = 3*mib + 1
	wrong := func(pattern.Object) s3test.Meta { return withChecksumOf(pattern.Object{Size: 1}) }
	none := func(pattern.Object) s3test.Meta { return s3test.Meta{} }
	composite := func(o pattern.Object) s3test.Meta {
		m := wrong(o)
		m.Header.Set("X-Amz-Checksum-Type", "COMPOSITE")
		return m
	}
	for name, c := range map[string]struct {
		link       option
		meta       func(pattern.Object) s3test.Meta
		size, from int64 // the client reads from this offset to the end
		heads      int
	}{
		"intact":               {link: overPlainHTTP, meta: withChecksumOf, size: size, heads: 1},
		"a composite checksum": {link: overPlainHTTP, meta: composite, size: size, heads: 1},
		"no checksum":          {link: overPlainHTTP, meta: none, size: size, heads: 1},
		"read only in part":    {link: overPlainHTTP, meta: withChecksumOf, size: size, from: mib},
		"one block":            {link: overPlainHTTP, meta: withChecksumOf, size: object.BlockBytes},
		"TLS":                  {link: func(*testCluster) {}, meta: wrong, size: size},
	} {
		runInBubble(t, name, func(t *testing.T) {
			cluster := newWatching(t, c.link)
			o := cluster.object("k", "1", c.size)
			cluster.s3.Put(o, c.meta(o))
			for _, n := range cluster.nodes {
				n.readInRanges(t, o, c.from, o.Size)
				cluster.settle(t)
			}
			cluster.expectPurges(t, 0)
			if got := cluster.s3.Count("HEAD", bucket, "k"); got != c.heads {
				t.Errorf("got %d HEADs, want %d", got, c.heads)
			}
		})
	}
}

// S3 replaces the object while its last bytes are on their way, so the HEAD brings the checksum of another version.
func TestVerificationOfAReplacedVersionEnds(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		var log testkit.Log
		c := newCluster(t, three, overPlainHTTP, func(c *testCluster) {
			c.adjustNode = func(o *node.Options) { o.Log = slog.New(slog.NewTextHandler(&log, nil)) }
		})
		old, next := c.put("k", "1", mib, s3test.Meta{}), pattern.Object{Bucket: bucket, Key: "k", Version: "2", Size: mib}
		c.s3.Script(bucket, "k", s3test.Stub{Method: "GET", Late: time.Second})
		time.AfterFunc(time.Second/2, func() { c.s3.Put(next, withChecksumOf(next)) })
		c.nodes[three[0]].readInRanges(t, old, 0, old.Size)
		c.settle(t)
		c.expectRequests("k", 1, 1)
		if got := log.String(); strings.Contains(got, "contradict") {
			t.Errorf("got the log %q, want no damage", got)
		}
	})
}
