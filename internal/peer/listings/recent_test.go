package listings

import (
	"encoding/binary"
	"testing"

	"rookery/internal/object"
)

func numberedPage(number, size int) []byte {
	page := make([]byte, size)
	binary.BigEndian.PutUint64(page, uint64(number))
	return page
}

func TestRecentPagesStayWithinTheirBudget(t *testing.T) {
	for _, size := range []int{8, 100_000, maxRecentPageBytes} {
		var r recentPages
		for n := range 2 * maxRecentBytes / (size + recentOverhead) {
			r.keep(numberedPage(n, size))
			if got, least := r.memory(), int64(r.pages.Len()*(size+recentOverhead)); got > maxRecentBytes || got < least {
				t.Fatalf("%d pages of %d bytes count as %d, want %d to %d", r.pages.Len(), size, got, least, maxRecentBytes)
			}
		}
		if r.memory() < maxRecentBytes/2 {
			t.Errorf("pages of %d bytes use %d, want at least half of the budget", size, r.memory())
		}
	}
}

func TestPageInUseOutlastsOthers(t *testing.T) {
	var r recentPages
	received, _ := r.keep(numberedPage(0, 100_000))
	r.keep(numberedPage(1, 100_000))
	unused, _ := r.keep(numberedPage(2, 100_000))
	for n := range 100 {
		r.keep(numberedPage(3+n, 100_000))
		_, hasReceived := r.get(received)
		if _, hasSent := r.keep(numberedPage(1, 100_000)); !hasReceived || !hasSent {
			t.Fatalf("after %d other pages: kept %v and %v, want both", n, hasReceived, hasSent)
		}
	}
	if _, ok := r.get(unused); ok {
		t.Error("the unused page is kept, want it evicted")
	}
}

func TestOversizedPageIsNotKept(t *testing.T) {
	var r recentPages
	for range 2 {
		if _, wasKept := r.keep(numberedPage(0, maxRecentPageBytes+1)); wasKept || r.memory() != 0 {
			t.Errorf("kept %v in %d bytes, want nothing", wasKept, r.memory())
		}
	}
}

func TestDigestCoversAllButTheTime(t *testing.T) {
	for field, change := range map[string]func(*object.Listing){
		"time":          func(l *object.Listing) { l.Sent = now },
		"bucket":        func(l *object.Listing) { l.Bucket += "2" },
		"place":         func(l *object.Listing) { l.OriginID++ },
		"replica":       func(l *object.Listing) { l.Replica = !l.Replica },
		"name":          func(l *object.Listing) { l.Entries[1].Name += "2" },
		"ETag":          func(l *object.Listing) { l.Entries[1].ETag += "2" },
		"size":          func(l *object.Listing) { l.Entries[1].Size++ },
		"last modified": func(l *object.Listing) { l.Entries[1].LastModified = now },
		"count":         func(l *object.Listing) { l.Entries = l.Entries[:2] },
	} {
		var r recentPages
		l := listingOf(3)
		r.keep(appendListing(nil, l))
		change(l)
		if _, got := r.keep(appendListing(nil, l)); got != (field == "time") {
			t.Errorf("another %s: same digest %v, want %v", field, got, !got)
		}
	}
}
