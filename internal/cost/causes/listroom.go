package causes

import (
	"sync"
	"time"

	"rookery/internal/cost/savings"
)

// listRoom estimates how much memory cached lists need so that a repeated page is a hit. The page must outlast the
// other pages that are listed until its repetition. These are at most all that S3 has sent meanwhile, and at most the
// different pages of an hour. Safe for concurrent use.
type listRoom struct {
	mu    sync.Mutex
	sent  int64       // the compressed bytes of all pages
	pages int64       // their number
	began int64       // of this hour, in nanoseconds since 1970
	hours [2]listHour // this one and the last
}

type listHour struct {
	different int64 // the compressed bytes of the different pages
	lacked    int64 // the largest need that did not fit
}

// unknownSize stands for the size of a page of which another node has sent only the ID. The mean size is assumed.
const unknownSize = -1

// sight records a page with its compressed size, and returns its last sighting. fits says whether the page would still
// be cached since then.
func (e *Explainer) sight(now sighting, size int64) (last sighting, ok, fits bool) {
	r, room := &e.listRoom, e.o.ListBytes()
	r.mu.Lock()
	defer r.mu.Unlock()
	if size == unknownSize {
		size = r.sent / max(r.pages, 1)
	}
	r.pages++
	if time.Duration(now.at-r.began) >= savings.AdvisedExclusive {
		r.began, r.hours = now.at, [2]listHour{{}, r.hours[0]}
	}
	r.sent += size
	now.listed = r.sent
	last, ok = e.repeats.swap(now)
	if !ok || last.at < r.began {
		r.hours[0].different += size
	}
	need := min(now.listed-last.listed, max(r.hours[0].different, r.hours[1].different))
	if ok && last.content == now.content && need > room {
		r.hours[0].lacked = max(r.hours[0].lacked, need)
	}
	return last, ok, need <= room
}

// ListShortage returns by which factor the memory for cached lists would have to grow for the recently repeated pages.
// It is at most 1 if they fit.
func (e *Explainer) ListShortage() float64 {
	r, room := &e.listRoom, e.o.ListBytes()
	r.mu.Lock()
	defer r.mu.Unlock()
	return float64(max(r.hours[0].lacked, r.hours[1].lacked)) / float64(room)
}
