package listings

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// announce returns how long the list has waited.
func announce(t *testing.T, c *Client, names int) time.Duration {
	t.Helper()
	start := time.Now()
	c.Announce(t.Context(), listingOf(names))
	return time.Since(start)
}

func TestListWaitsForAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := []*testNode{{}, {delay: 249 * time.Millisecond}}
		c, _ := connect(t, nodes...)
		want := listingOf(1000)
		if waited := announce(t, c, 1000); waited != nodes[1].delay || c.count.delivered.Get() != 2 {
			t.Fatalf("waited %v for %d messages", waited, c.count.delivered.Get())
		}
		for i, n := range nodes {
			if got := n.applied[0]; !slices.Equal(got.Entries, want.Entries) || !got.Sent.Equal(want.Sent) ||
				got.Bucket != want.Bucket || got.OriginID != want.OriginID || !got.Replica {
				t.Errorf("node %d got another listing, sent at %v", i, got.Sent)
			}
		}
	})
}

func TestSlowNodesGetTheMessageLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := &testNode{delay: time.Second}
		c, _ := connect(t, slow, &testNode{delay: time.Minute})
		if waited := announce(t, c, 1); waited != 250*time.Millisecond {
			t.Errorf("waited %v", waited)
		}
		c.work.Wait()
		if _, applied := slow.counts(); applied != 1 || c.count.late.Get() != 1 || c.count.failed.Get() != 1 {
			t.Errorf("%d applied, %d late, %d failed", applied, c.count.late.Get(), c.count.failed.Get())
		}
	})
}

func TestMessagesForASilentNodeAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent := &testNode{delay: time.Minute}
		c, _ := connect(t, silent)
		fit := maxQueuedBytes / (len(appendListing(nil, listingOf(1000))) + messageOverhead)
		var lists sync.WaitGroup
		for range fit + 3 {
			lists.Go(func() { announce(t, c, 1000) })
		}
		lists.Wait()
		if requests, _ := silent.counts(); requests != maxSending || c.count.dropped.Get() != 3 {
			t.Errorf("%d requests, %d dropped", requests, c.count.dropped.Get())
		}
		c.work.Wait()
		if queued := c.peer("0").queued.Load(); queued != 0 {
			t.Errorf("%d bytes are left", queued)
		}
	})
}
