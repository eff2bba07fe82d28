package admin

import (
	"context"
	"net/http"
	"slices"

	"rookery/internal/obs/history"
	"rookery/internal/purge"
)

// PurgeLog keeps the purges that operators have requested. It is safe for concurrent use.
type PurgeLog interface {
	// Record adds a purge that this node has received, and sets its Node. It returns at once.
	Record(history.Purge)
	// Newest returns at most limit purges of all nodes, the newest first. It may wait for the nodes.
	Newest(ctx context.Context, limit int) (purges []history.Purge, missing []NodeFault)
}

// PurgeHistory is the answer of GET /admin/cache/purges.
type PurgeHistory struct {
	Purges  []PastPurge `json:"purges"`  // the newest first
	More    bool        `json:"more"`    // a higher limit shows older ones
	Missing []NodeFault `json:"missing"` // the nodes whose latest purges may be missing
}

// PastPurge is a purge in the history.
type PastPurge struct {
	history.Purge
	// Hidden says that the token may not list the bucket. Names is empty then, and so is ID, which may contain a name.
	Hidden bool `json:"hidden"`
}

const defaultPurges = 20

// recordPurge adds an order that the council has accepted to the history, with the reservations of its result.
func (h *handler) recordPurge(r *http.Request, o *purge.Order, result *Purge) {
	if h.PurgeLog == nil {
		return
	}
	var operator *string
	if v := viewerOf(r.Context()); v != nil {
		operator = &v.subject
	}
	p := history.NewPurge(o, h.Now(), operator)
	p.Token = tokenOf(r.Context())
	p.SetReservations(result.LeftOut, result.Warnings)
	h.PurgeLog.Record(p)
}

// addReservations gives a complete purge its LeftOut and Warnings from the history. logged is its id in the council.
func (h *handler) addReservations(ctx context.Context, v *Purge, logged string) {
	if h.PurgeLog == nil || !v.Complete {
		return
	}
	limited, cancel := context.WithTimeout(ctx, lookupWait)
	defer cancel()
	past, _ := h.PurgeLog.Newest(limited, history.MaxPurges) // other nodes have copies of a silent node's purges
	i := slices.IndexFunc(past, func(p history.Purge) bool { return loggedID(p.Token, p.ID) == logged })
	if i >= 0 && sight(ctx)(past[i].Bucket) {
		v.LeftOut, v.Warnings = past[i].LeftOut, past[i].Warnings
	}
}

func (h *handler) purgeHistory(w http.ResponseWriter, r *http.Request) {
	q := parseQuery(r.URL.RawQuery)
	limit := q.limit(defaultPurges, history.MaxPurges)
	if q.err != nil {
		writeError(w, http.StatusBadRequest, codeBadRequest, q.err.Error())
		return
	}
	var purges []history.Purge
	var missing []NodeFault
	if h.PurgeLog != nil {
		purges, missing = newestPurges(r.Context(), h.PurgeLog, limit+1)
	}
	v := PurgeHistory{Purges: []PastPurge{}, More: len(purges) > limit, Missing: listed(missing)}
	sees := sight(r.Context())
	for _, p := range purges[:min(limit, len(purges))] {
		hidden := p.Count > 0 && !sees(p.Bucket)
		if hidden {
			p.ID, p.Names = "", []string{}
		}
		if len(p.Warnings) > 0 && !sees(p.Bucket) {
			p.LeftOut, p.Warnings = nil, nil
		}
		v.Purges = append(v.Purges, PastPurge{Purge: p, Hidden: hidden})
	}
	writeJSON(w, http.StatusOK, v)
}

// newestPurges returns at least limit purges, if there are so many. A named token gets those that affect its buckets.
func newestPurges(ctx context.Context, log PurgeLog, limit int) ([]history.Purge, []NodeFault) {
	if isForeign(ctx, "") {
		limit = history.MaxPurges
	}
	purges, missing := log.Newest(ctx, limit)
	isOfOthers := func(p history.Purge) bool { return p.Bucket != "" && isForeign(ctx, p.Bucket) }
	return slices.DeleteFunc(purges, isOfOthers), missing
}
