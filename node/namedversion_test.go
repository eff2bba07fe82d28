package node_test

import (
	"sync"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/node"
)

func TestReadsThatNameTheirVersionShareOneRevalidationASecond(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		n, s3 := startTimedNode(t, withBucket(func(b *node.Bucket) { b.Freshness.Basis = object.Unstated }))
		o := s3.put("k", "1", 1000)
		n.read(t, get("k"), o)
		elapse(time.Minute)
		s3.serve(connection{})
		const seconds, every = 5, 10 * time.Millisecond
		var readers sync.WaitGroup
		for range seconds * time.Second / every {
			req := readOf("k", 10, 20)
			req.Purpose = object.ToReadPinned
			req.CacheControl = &object.CacheControl{MaxAge: object.NamedVersionTTL, MaxStale: object.NoLimit, IsStrong: true}
			readers.Go(func() { n.read(t, req, o) })
			elapse(every)
		}
		readers.Wait()
		s3.expectRequests(t, seconds, 0)
	})
}
