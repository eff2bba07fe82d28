package node_test

import (
	"context"
	"errors"
	"io"
	"testing"

	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
	"rookery/node"
)

func TestVariantOfSeveralExtents(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three, func(c *testCluster) {
			c.adjustNode = func(o *node.Options) {
				b := o.Buckets[bucket]
				b.Parallel = 4
				o.Buckets[bucket] = b
			}
		})
		d := c.deriving()
		const size = object.ExtentBytes + mib
		want := d.of(c.put("k", "1", 5000, s3test.Meta{}), size)
		for _, n := range c.nodes {
			n.read(t, asVariant(getRange("k", object.ExtentBytes-10, size-1), size), want)
			n.read(t, asVariant(getRange("k", object.ExtentBytes+10, size-1), size), want)
		}
		_, others := c.owner("k")
		others[0].read(t, variant("k", size), want)
		d.expectJobs(t, 1)
		c.expectRequests("k", 0, 1)
	})
}

// A response continues with the bytes of another job only if they are the same.
func TestVariantThatIsLostDuringARead(t *testing.T) {
	const size = 3 * mib
	for name, lose := range map[string]func(t *testing.T) (*testCluster, *testNode, func()){
		"on the disk": func(t *testing.T) (*testCluster, *testNode, func()) {
			c, n, disk := onFaultyDisk(t)
			return c, n, func() { disk.bad(mib, 2*mib) }
		},
		"with its owner": func(t *testing.T) (*testCluster, *testNode, func()) {
			c := newCluster(t, three)
			owner, others := c.owner("k")
			return c, others[0], func() { others[0].peers.breakOff(owner.name(c), mib+5) }
		},
	} {
		for edition := range int64(2) {
			runInBubble(t, name, func(t *testing.T) {
				c, n, damage := lose(t)
				d := c.deriving()
				source := c.put("k", "1", 5000, s3test.Meta{})
				first := d.of(source, size)
				n.read(t, variant("k", size), first)
				d.edition.Store(edition)
				damage()
				if c.nodes[three[0]] != nil { // the successor must not copy the variant from the owner
					owner, others := c.owner("k")
					others[1].peers.breakOff(owner.name(c), 0)
				}
				res, err := n.Open(t.Context(), variant("k", size))
				if err != nil {
					t.Fatal(err)
				}
				defer res.Body.Close()
				got, err := io.ReadAll(res.Body)
				if wrong := first.Check(got, 0); wrong != nil {
					t.Errorf("the bytes of two jobs are mixed: %v", wrong)
				}
				if edition == 0 && (err != nil || len(got) != size) || edition == 1 && !errors.Is(err, object.ErrGone) {
					t.Errorf("edition %d: got %d bytes, %v", edition, len(got), err)
				}
				for _, r := range c.s3.Requests() {
					if r.Header.Get("Range") != "" {
						t.Errorf("S3 was asked for bytes of the variant: %v", r)
					}
				}
			})
		}
	}
}

// A remake with other bytes replaces the whole variant, and does not count as a change of the source.
func TestPartlyEvictedVariant(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newWatching(t)
		d := c.deriving()
		source := c.put("k", "1", 5000, s3test.Meta{})
		owner, others := c.owner("k")
		const size = 2 * mib
		first, req := d.of(source, size), variant("k", size)
		c.purge(everything) // a chunk from before it counts as missing
		info := owner.read(t, req, first).Info
		c.readUntilCopied(t, others[0], asVariant(getRange("k", 0, 99), size), first)
		purgeIndex := object.PurgeIndex{Council: council}
		if err := owner.store.PutChunk(req.Key, info.Version, size, 1, purgeIndex, first.Bytes(mib, size)); err != nil {
			t.Fatal(err)
		}
		d.edition.Add(1)
		expectOutcome(t, owner.read(t, asVariant(getRange("k", 0, 99), size), first), object.Hit, false)
		expectOutcome(t, owner.read(t, req, d.of(source, size)), object.Miss, true)
		others[0].read(t, withCacheControl(variant("k", size), wantsNoCache), d.of(source, size))
		d.expectJobs(t, 2)
		c.expectPurges(t, 0)
	})
}

// The memory for fetches has room for two chunks, and the source's first body is not read.
func TestVariantsOnAFullDisk(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c, n, disk := onFaultyDisk(t, func(c *testCluster) {
			c.adjustNode = func(o *node.Options) { o.FlightBytes = 2 * object.ChunkBytes }
		})
		c.filler(t, n)
		c.fill(t, n, disk)
		d := c.deriving()
		source := c.put("k", "1", 3*mib, s3test.Meta{})
		d.before = func(ctx context.Context, o object.Original) error {
			body, err := o.Open(ctx, object.Range{Kind: object.Suffix, Last: 100})
			if err != nil {
				return err
			}
			defer body.Close()
			_, err = source.CheckReader(body, source.Size-100, source.Size)
			return err
		}
		n.read(t, variant("k", 2*mib), d.of(source, 2*mib))
		n.read(t, variant("k", 100), d.of(source, 100))
		expectOutcome(t, n.read(t, variant("k", 100), d.of(source, 100)), object.Hit, false)
	})
}

func TestVariantsAreHandedOver(t *testing.T) {
	for name, move := range map[string]func(*testCluster, *testing.T) (before, change func()){
		"a node joins": func(c *testCluster, _ *testing.T) (func(), func()) {
			return func() { c.members(four[:3]...) }, func() { c.members(four...) }
		},
		"a node leaves": func(c *testCluster, t *testing.T) (func(), func()) { return func() {}, func() { c.leave(t) } },
	} {
		runInBubble(t, name, func(t *testing.T) {
			c := newCluster(t, four)
			d := c.deriving()
			before, change := move(c, t)
			before()
			key := movedKey(t, "k")
			source := c.put(key, "1", 5000, s3test.Meta{})
			readAll := func(n *testNode) {
				for _, size := range []int64{100, 2*mib + 5} {
					n.read(t, variant(key, size), d.of(source, size))
				}
				d.unchanged = func(*object.Info) bool { return true }
				n.read(t, variant(key, 1), source)
				d.unchanged = nil
			}
			owner, _ := c.owner(key)
			readAll(owner)
			change()
			owner, _ = c.owner(key)
			readAll(owner)
			d.expectJobs(t, 3)
			c.expectRequests(key, 0, 1)
		})
	}
}
