package sim

import (
	"net/http"
	"slices"
	"time"

	"rookery/internal/object"
)

// This file checks how old a response may be, and which GETs its bytes can have come from.

// inFlight is more than the time between S3's look at an object and a node's receipt of the response, without faults.
const inFlight = time.Second

// period is the time of a purge, an upload or a read.
type period struct{ began, ended time.Time }

// delivery is the bytes [from, to) that a client has received.
type delivery struct {
	period
	name     string // of the read
	from, to int64
	isHit    bool
}

// checkAge checks a response against the lifetime of cached objects. cache is its X-Cache.
func (x *transfer) checkAge(cache string) {
	w := x.world
	_, replaced, _ := x.file.find(x.version.etag)
	from, to := x.interval(x.version.Size)
	switch age := x.use.began.Sub(replaced); {
	case w.plan.weather != changing || w.plan.isConfirmed(): // the history checks reads without a TTL
	case cache == "STALE" && to-from < x.version.Size:
		w.fail(x.file, "%v got a stale part although S3 is healthy, want a confirmed one", x)
	case cache != "STALE" && !replaced.IsZero() && age > w.plan.lifetime+inFlight:
		w.fail(x.file, "%v got a %s of a version that was replaced %v before, want at most %v", x, cache, age, w.plan.lifetime)
	}
}

// noteDelivery records the bytes that the client has received.
func (x *transfer) noteDelivery(cache string) {
	x.file.mu.Lock()
	defer x.file.mu.Unlock()
	if x.method == http.MethodGet && x.received > 0 {
		x.file.deliveries = append(x.file.deliveries, delivery{
			period: period{x.use.began, time.Now()}, name: x.String(),
			from: x.first, to: x.first + x.received, isHit: cache == "HIT",
		})
	}
}

// checkSources checks that a purge has ended the bytes that were fetched before it, even if the ETag is the same, and
// that a hit has needed no GET. A node that has missed a purge can only compare ETags, so nodes must have no faults.
func (w *world) checkSources() {
	for _, f := range w.files {
		f.mu.Lock()
		for _, d := range f.deliveries {
			w.checkDelivery(f, d)
		}
		f.mu.Unlock()
	}
}

func (w *world) checkDelivery(f *file, d delivery) {
	if since := f.lastPurgeBefore(d); !since.IsZero() {
		w.log.count("checked: the sources of bytes after a purge")
		if at := f.firstUnfetched(d, func(g *get) bool { return !g.sent.Before(since) }); at < d.to {
			w.failAt(d.ended, f, "%s got byte %d from a GET before the purge at %v, want a later one",
				d.name, at, since.Sub(w.log.began))
		}
	}
	// With more nodes, X-Cache describes only the part that the first node sends.
	if d.isHit && w.plan.weather == still && w.plan.nodes == 1 {
		w.log.count("checked: the sources of hits")
		if at := f.firstUnfetched(d, func(g *get) bool { return !g.sent.After(d.began.Add(inFlight / 10)) }); at < d.to {
			w.failAt(d.ended, f, "%s is a HIT, but byte %d came from a later GET, want a MISS", d.name, at)
		}
	}
}

// lastPurgeBefore returns when the last purge began that was complete before a read. It is zero if there is none, or if
// a HEAD may stand for a GET: after an upload, and after the purge of a replaced version. The caller holds mu.
func (f *file) lastPurgeBefore(d delivery) (began time.Time) {
	for _, p := range f.purges {
		if p.ended.Before(d.began) && p.began.After(began) {
			began = p.began
		}
	}
	isNear := func(p period) bool { return p.ended.After(began.Add(-inFlight)) && !p.began.After(d.ended) }
	if slices.ContainsFunc(f.confirmed, isNear) {
		return time.Time{}
	}
	return began
}

// noteConfirmation records that a node may have cached bytes, between since and now, for which it sends only a HEAD.
func (f *file) noteConfirmation(since time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.confirmed = append(f.confirmed, period{since, time.Now()})
}

// firstUnfetched returns the first byte of a delivery that none of the accepted GETs has brought, or its end. The
// caller holds mu.
func (f *file) firstUnfetched(d delivery, accepts func(*get) bool) int64 {
	for at := d.from; at < d.to; at = object.BlockEnd(at, d.to) {
		if !slices.ContainsFunc(f.gets, func(g *get) bool { return g.from <= at && at < g.at && accepts(g) }) {
			return at
		}
	}
	return d.to
}
