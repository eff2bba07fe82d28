package serve

import (
	"math"
	"time"

	"rookery/internal/object"
)

// cacheControlOf parses the request's cache directives (RFC 9111 §5.2.1); nil if it has none. Without a
// Cache-Control header, Pragma: no-cache counts as Cache-Control (§5.4).
func cacheControlOf(r *Request) *object.CacheControl {
	w := object.CacheControl{MaxAge: object.NoLimit, MaxStale: object.NoLimit}
	none := w
	control := r.List("Cache-Control")
	for name, value := range object.Directives(control) {
		setDirective(&w, name, value)
	}
	if control == "" {
		for name := range object.Directives(r.List("Pragma")) {
			w.NoCache = w.NoCache || name == "no-cache"
		}
	}
	if w == none {
		return nil
	}
	return &w
}

// setDirective adds a directive to w. Invalid numbers are ignored.
func setDirective(w *object.CacheControl, name, value string) {
	seconds, number := object.DeltaSeconds(value)
	switch {
	case name == "no-cache":
		w.NoCache = true
	case name == "no-store":
		w.NoStore = true
	case name == "only-if-cached":
		w.OnlyIfCached = true
	case name == "max-age" && number:
		w.MaxAge = seconds
	case name == "min-fresh" && number:
		w.MinFresh = seconds
	case name == "max-stale" && number:
		w.MaxStale = seconds
	case name == "max-stale" && value == "":
		w.MaxStale = math.MaxUint32 * time.Second
	}
}
