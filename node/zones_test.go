package node_test

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/testkit/s3test"
	"rookery/node"
	"rookery/ring"
)

// sharedSize is the size up to which the tests' objects have one owner for all zones.
const sharedSize = 7158

// zoneOf returns the zone in a node's name, such as "b" of "b1".
func zoneOf(name string) string { return name[:1] }

// inZones spreads nodes over the zones with which their names begin. bytes counts what they send of large
// objects to other zones.
func inZones(auto bool, bytes *atomic.Int64) option {
	return func(c *testCluster) {
		c.adjustNode = func(o *node.Options) {
			near := slices.DeleteFunc(slices.Clone(c.names), func(name string) bool { return zoneOf(name) != zoneOf(o.Name) })
			o.Ring, o.AllZones = new(ring.Ring), c.ring
			o.Ring.Store(ringOf(near))
			if auto {
				o.SharedSize = func() int64 { return sharedSize }
			}
		}
		c.answered = func(sender, node string, _ peerop.Operation, res *object.Result) {
			if zoneOf(sender) != zoneOf(node) && res.Info.Size > sharedSize {
				bytes.Add(res.Length)
			}
		}
	}
}

// readAll reads an object twice through each node, one after the other.
func (c *testCluster) readAll(o pattern.Object) {
	c.t.Helper()
	for range 2 {
		for _, name := range c.names {
			c.nodes[name].read(c.t, get(o.Key), o)
			c.settle(c.t)
		}
	}
}

// TestAutoChoosesBySize reads objects of both kinds, which then change their sizes. Small ones are fetched
// once, and large ones once for each zone. No large one is sent to another zone.
func TestAutoChoosesBySize(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		names := []string{"a0", "a1", "b0", "b1", "c0", "c1"}
		var bytes atomic.Int64
		c := newCluster(t, names, inZones(true, &bytes))
		gets := func(key string, least, most int) {
			t.Helper()
			if got := c.s3.Count("GET", bucket, key); got < least || got > most {
				t.Errorf("%s: S3 got %d GETs, want %d to %d", key, got, least, most)
			}
		}
		for i := range 12 {
			small, large := fmt.Sprintf("small-%d", i), fmt.Sprintf("large-%d", i)
			c.readAll(c.put(small, "1", 4096, s3test.Meta{}))
			c.readAll(c.put(large, "1", 3*mib, s3test.Meta{}))
			gets(small, 1, 1)
			gets(large, 3, 3)
			if i > 2 {
				continue
			}
			grown, shrunk := c.put(small, "2", 2*mib, s3test.Meta{}), c.put(large, "2", 100, s3test.Meta{})
			c.clock.pass(2 * time.Hour)
			c.readAll(grown)
			c.readAll(shrunk)
			gets(small, 1+3, 1+1+3) // the owner for all zones may notice the change, before the zones fetch the object
			gets(large, 3+1, 3+3)   // each zone may notice that its version has changed
			before := len(c.s3.Requests())
			c.readAll(grown)
			c.readAll(shrunk)
			if more := c.s3.Requests()[before:]; len(more) > 0 {
				t.Errorf("more requests to S3: %v", more)
			}
		}
		if bytes.Load() != 0 {
			t.Errorf("%d bytes of large objects were sent to other zones", bytes.Load())
		}
	})
}

// TestZoneWithoutAnOwner reads through the only node of a zone that answers, which is not an owner. It
// reads from another zone's owner, and from S3 if there is none either.
func TestZoneWithoutAnOwner(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for _, auto := range []bool{false, true} {
			c := newCluster(t, []string{"a0", "a1", "a2", "a3", "b0", "c0"}, inZones(auto, new(atomic.Int64)))
			for _, size := range []int64{100, 2 * mib} {
				o := c.put(fmt.Sprintf("%t/%d", auto, size), "1", size, s3test.Meta{})
				near := ringOf([]string{"a0", "a1", "a2", "a3"}).Owners(object.Key{Bucket: bucket, Name: o.Key}, 0)
				left := c.nodes[c.names[slices.IndexFunc(c.names, func(name string) bool { return !slices.Contains(near, name) })]]
				for _, name := range []string{"b0", "c0"} { // one of them is the owner in the ring of all zones, or its successor
					c.nodes[name].read(t, get(o.Key), o)
					c.settle(t)
				}
				before := c.s3.Count("GET", bucket, o.Key)
				for _, name := range near {
					left.peers.breakOff(name, 0)
				}
				all := c.ring.Load().Owners(object.Key{Bucket: bucket, Name: o.Key}, 0)
				isElsewhere := slices.ContainsFunc(all, func(name string) bool { return zoneOf(name) != "a" })
				left.read(t, get(o.Key), o)
				if got := c.s3.Count("GET", bucket, o.Key); isElsewhere && got != before {
					t.Errorf("auto %t, %d bytes: S3 was asked although another zone has the object", auto, size)
				}
				for _, name := range c.names {
					left.peers.breakOff(name, 0)
				}
				more := c.put(o.Key+"/more", "1", size, s3test.Meta{})
				left.read(t, get(more.Key), more)
				left.peers.mend()
			}
		}
	})
}

// TestPurgesReachAllZones overwrites and purges objects, whose sizes change, while clients read them through all
// nodes. A read that begins after a purge returns the new version or a later one, also while objects move
// between zones.
func TestPurgesReachAllZones(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		const keys = 4
		writes := lessUnderRace(150, 30)
		names := []string{"a0", "a1", "b0", "b1", "c0"}
		c := newPurged(t, names, inZones(true, new(atomic.Int64)))
		sizes := []int64{100, 5000, 300_000, 1*mib + 1}
		version := func(key, number int) pattern.Object {
			return c.object(fmt.Sprint(key), fmt.Sprint(number), sizes[(key+number*number)%len(sizes)])
		}
		var latest [keys]atomic.Int64 // that every new read must return
		write := func(key, number int) {
			o := version(key, number)
			c.s3.Put(o, s3test.Meta{})
			c.purge(objectScope(o.Key))
			latest[key].Store(int64(number))
		}
		for key := range keys {
			write(key, 0)
		}
		var readers sync.WaitGroup
		var ended atomic.Bool
		for i, name := range names {
			readers.Go(func() {
				for reads := i; !ended.Load(); reads++ {
					key := reads % keys
					least := latest[key].Load()
					res, err := c.nodes[name].Open(t.Context(), get(fmt.Sprint(key)))
					if errors.Is(err, object.ErrGone) { // it changed twice during the read
						continue
					}
					if err != nil {
						t.Errorf("%s: %v", name, err)
						return
					}
					got := int(least)
					for got <= writes && res.Info.ETag != s3test.ETag(version(key, got)) {
						got++
					}
					if got > writes {
						t.Errorf("%s: a version before %d of object %d", name, least, key)
					}
					if err := check(res, version(key, got)); err != nil && !errors.Is(err, object.ErrGone) {
						t.Errorf("%s: version %d of object %d: %v", name, got, key, err)
					}
				}
			})
		}
		for number := 1; number <= writes; number++ {
			write(number%keys, number)
			for _, name := range names { // the readers get some time with each version
				o := version(number%keys, number)
				c.nodes[name].read(t, get(o.Key), o)
			}
		}
		ended.Store(true)
		readers.Wait()
	})
}
