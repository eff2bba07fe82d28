package listings

import (
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
)

func TestEmptyPagesTravelInBatchesThatNobodyWaitsFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pages = 200
		nodes := []*testNode{{delay: 100 * time.Millisecond}}
		c, _ := connect(t, nodes...)
		began := time.Now()
		for i := range uint64(pages) {
			c.Announce(t.Context(), &object.Listing{Bucket: "b", Page: object.PageID{Request: i + 1, Content: 1<<63 | i}})
		}
		if waited := time.Since(began); waited != 0 {
			t.Errorf("the lists waited %v", waited)
		}
		c.work.Wait()
		if requests, applied := nodes[0].counts(); requests != 7 || applied != 0 || len(nodes[0].empty) != pages {
			t.Errorf("%d messages brought %d pages and %d listings, want 7, %d and 0", requests, len(nodes[0].empty), applied, pages)
		}
		for _, page := range nodes[0].empty {
			if page.Content != 1<<63|(page.Request-1) {
				t.Fatalf("page %v was not sent", page)
			}
		}
	})
}
