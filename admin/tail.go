package admin

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"rookery/internal/lib/duration"
	"rookery/internal/object"
	"rookery/internal/obs/tail"
)

// maxTailLines limits the lines of one response. Further ones count as lost.
const maxTailLines = 4000

// Tail is the response to GET /admin/tail: the requests of all nodes since the viewer's last poll.
type Tail struct {
	Viewer string      `json:"viewer"` // for the next poll
	Lines  []tail.Line `json:"lines"`  // the oldest first
	Lost   uint64      `json:"lost"`   // lines that had no room
	// Began names the nodes that have begun to watch with this poll. Their earlier requests are not even in Lost.
	Began   []string    `json:"began"`
	Missing []NodeFault `json:"missing"`
}

func (h *handler) tail(w http.ResponseWriter, r *http.Request) {
	q, sees := parseQuery(r.URL.RawQuery), sight(r.Context())
	viewer, bucket, f := cmp.Or(q.one("viewer"), rand.Text()), q.one("bucket"), q.tailFilter()
	switch {
	case q.err != nil:
		badRequest(w, q.err)
	case max(len(viewer), len(f.Prefix), len(f.Client)) > object.MaxNameBytes:
		badRequest(w, fmt.Errorf("viewer, prefix and client may have %d bytes each", object.MaxNameBytes))
	case bucket != "" && !h.Settings().has(bucket):
		badRequest(w, fmt.Errorf("no bucket %q is configured on this node", bucket))
	case bucket != "" && isForeign(r.Context(), bucket):
		refuseRequest(w, errForeign)
	case bucket != "" && !sees(bucket):
		refuseRequest(w, fmt.Errorf("the access rules of bucket %s %w", bucket, errMayNotList))
	case h.Tail == nil:
		refuse(w, http.StatusServiceUnavailable, codeUnavailable, "this node cannot show its requests")
	default:
		f.Buckets = h.Settings().watchedBuckets(r.Context(), bucket, sees)
		writeJSON(w, http.StatusOK, tailView(h.Tail(r.Context(), tailCaller(r.Context())+"\x00"+viewer, f), viewer))
	}
}

// tailCaller names the sender of a request for tail.Watches.Poll.
func tailCaller(ctx context.Context) string {
	if v := viewerOf(ctx); v != nil && v.named == nil {
		return fingerprint(v.token)
	}
	return tail.OwnPlaces + tokenOf(ctx)
}

func tailView(v Tail, viewer string) Tail {
	slices.SortStableFunc(v.Lines, func(a, b tail.Line) int { return a.Time.Compare(b.Time) })
	shown := min(len(v.Lines), maxTailLines)
	return Tail{
		Viewer: viewer, Lines: listed(v.Lines[:shown]), Lost: v.Lost + uint64(len(v.Lines)-shown),
		Began: listed(v.Began), Missing: listed(v.Missing),
	}
}

// watchedBuckets returns the buckets for a filter. The nodes leave out all others, because even the count of lost lines
// would show which names are read there. Rules may differ between the buckets of "*", so an operator names one of them.
func (s *Settings) watchedBuckets(ctx context.Context, wanted string, sees func(string) bool) []string {
	switch v := viewerOf(ctx); {
	case wanted != "":
		return []string{wanted}
	case v == nil, v.named != nil && v.named.covers(""):
		return nil
	case v.named != nil:
		return v.named.Buckets
	}
	isHidden := func(name string) bool { return name == object.Every || !sees(name) }
	return listed(slices.DeleteFunc(slices.Sorted(maps.Keys(s.buckets)), isHidden))
}

// tailFilter reads all of a filter but its buckets.
func (q *query) tailFilter() tail.Filter {
	statuses, err := tail.ParseStatuses(q.one("status"))
	q.fail(err)
	slower, err := duration.Parse(cmp.Or(q.one("slower_than"), "0s"))
	if err != nil || slower < 0 {
		q.fail(errors.New("slower_than must be a duration such as 500ms"))
	}
	return tail.Filter{
		Prefix: q.one("prefix"), Client: q.one("client"), Statuses: statuses, Misses: q.flag("misses"),
		SlowerThan: slower,
	}
}
