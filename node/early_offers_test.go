package node_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/testkit/s3test"
	"rookery/node"
	"rookery/ring"
	"rookery/store"
)

// The first offers of a leaving node have its most valuable objects, and often arrive before the gossip about it.
func TestOffersThatArriveBeforeTheGossip(t *testing.T) {
	const gossipDelay = 200 * time.Millisecond
	for what, tc := range map[string]struct {
		responseDelay time.Duration // of the leaving node
		fillers       int
	}{
		"slow node": {responseDelay: 400 * time.Millisecond},
		"full disk": {fillers: 40},
	} {
		runInBubble(t, what, func(t *testing.T) {
			names, rings := four[2:], map[string]*ring.Ring{}
			c := newCluster(t, names, func(c *testCluster) {
				c.adjust = func(o *store.Options) { o.Capacity, o.SegmentBytes, o.HotBytes = 48*mib, 4*mib, 0 }
				c.adjustNode = func(o *node.Options) {
					o.Ring = new(ring.Ring)
					o.Ring.Store(ringOf(names))
					rings[o.Name] = o.Ring
					o.Peers = &watchedPeers{o.Peers, func(op peerop.Operation) {
						if _, isOffer := op.(peerop.Offer); isForStored(op) && !isOffer {
							time.Sleep(tc.responseDelay)
						}
					}}
				}
			})
			heir, leaving := c.nodes[names[0]], c.nodes[names[1]]
			model := c.put(movedKey(t, "model"), "1", 3*mib, s3test.Meta{})
			heir.store.UseReserves([]store.Reserve{{Bytes: 8 * mib}}, func(key object.Key, chunk, size int64) int {
				if key.Name == model.Key && heir.Keeps(key, chunk, size) {
					return 0
				}
				return -1
			})
			for range 3 { // a read at once counts as part of the first
				leaving.read(t, get(model.Key), model)
				c.settle(t)
			}
			for i := range tc.fillers {
				o := c.put(fmt.Sprint("filler", i), "1", 3*mib, s3test.Meta{})
				for n := 0; n < 3 && heir.Keeps(object.Key{Bucket: bucket, Name: o.Key}, 0, o.Size); n++ {
					heir.read(t, get(o.Key), o)
					c.settle(t)
				}
			}
			c.s3.Forget()

			rings[names[1]].Store(ringOf(names[:1]))
			time.AfterFunc(gossipDelay, func() { rings[names[0]].Store(ringOf(names[:1])) })
			leaving.HandOver(t.Context())
			time.Sleep(gossipDelay)
			synctest.Wait()
			heir.peers.breakOff(names[1], 0)
			heir.read(t, get(model.Key), model)
			for _, r := range c.s3.Requests() {
				t.Errorf("S3 was asked: %v", r)
			}
		})
	}
}
