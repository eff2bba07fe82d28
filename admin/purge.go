package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"rookery/internal/lib/duration"
	"rookery/internal/purge"
	"rookery/internal/purge/council"
)

const (
	purgePath  = "/admin/cache/purge"
	purgesPath = "/admin/cache/purges/"
)

// Purge is the answer to a purge request, and to a request for a purge's progress. The status
// is 200 when the purge is complete, and 202 until then.
type Purge struct {
	ID    string `json:"id"`
	Scope Scope  `json:"scope"`
	Soft  bool   `json:"soft,omitempty"`
	// Number is the purge's number in the council's log; 0 while there is no quorum and the
	// purge is queued on this node.
	Number uint64 `json:"number"`
	// Complete is true when no node serves the purged data any more.
	Complete bool        `json:"complete"`
	Pending  []string    `json:"pending"` // the nodes that the purge waits for
	Nodes    []PurgeNode `json:"nodes"`
	// AlsoPurged and LeftOut name the other buckets that show the objects at the same store, by whether the sender's
	// token covers them. Only the answer to a purge request has AlsoPurged.
	AlsoPurged []string `json:"also_purged,omitempty"`
	LeftOut    []string `json:"left_out,omitempty"`
	// Warnings are about buckets that were left out, and about names that look like mistakes.
	Warnings []string `json:"warnings,omitempty"`
}

// PurgeNode is the progress of a purge on one node.
type PurgeNode struct {
	Name    string `json:"name"`
	Applied bool   `json:"applied"`
	// Excused is true if the node has not reported, but its lease has expired.
	Excused bool  `json:"excused,omitempty"`
	MS      int64 `json:"ms"` // from the purge request to the node's report, in milliseconds
}

// Scope is the scope of a purge, in the form of the request: Bucket only, or Bucket with one
// other field. Objects lists objects of several buckets, each as bucket:name; a purge for S3
// events can have them.
type Scope struct {
	Bucket  string   `json:"bucket,omitempty"`
	Key     string   `json:"key,omitempty"`
	Keys    []string `json:"keys,omitempty"`
	Prefix  string   `json:"prefix,omitempty"`
	Tags    []string `json:"tags,omitempty"`
	All     bool     `json:"all,omitempty"`
	Objects []string `json:"objects,omitempty"`
}

// purge answers POST /admin/cache/purge.
func (h *handler) purge(w http.ResponseWriter, r *http.Request) {
	var request purgeRequest
	err := noQuery(r)
	if err == nil {
		request, err = h.readPurge(w, r)
	}
	h.order(w, r, &request, err)
}

// purgeShort answers POST /admin/cache/purge/{bucket} and …/{bucket}/{key…}. The
// path is decoded once, as in the gateway: "+" is a plus, and "//", "." and ".." are parts of
// the key.
func (h *handler) purgeShort(w http.ResponseWriter, r *http.Request) {
	request, err := h.readShortPurge(r)
	h.order(w, r, &request, err)
}

// order sends a purge to the council and answers the client. err is the error of parsing the
// request.
func (h *handler) order(w http.ResponseWriter, r *http.Request, request *purgeRequest, err error) {
	if err == nil {
		err = cmp.Or(request.order.Check(), checkOwn(r.Context(), &request.order))
	}
	if err != nil {
		refuseRequest(w, err)
		return
	}
	c := h.council(w)
	if c == nil {
		return
	}
	logged := request.order
	logged.ID = loggedID(tokenOf(r.Context()), logged.ID)
	others := h.Settings().otherEntries(r.Context(), &logged)
	report, err := purgeAfter(r.Context(), c, others.orders, logged, request.wait)
	if errors.Is(err, council.ErrConflict) && logged.ID != request.order.ID {
		err = fmt.Errorf("%w: %q", council.ErrConflict, request.order.ID)
	}
	if err != nil {
		h.councilFailed(w, fmt.Sprintf("purge %q", request.order.ID), err)
		return
	}
	h.Log.Info("purge", "id", report.ID, "number", report.Number, "complete", report.Complete, "remote", r.RemoteAddr)
	v := purgeView(withID(report, request.order.ID), h.Cluster().Members)
	v.AlsoPurged, v.LeftOut = others.purged, others.leftOut
	v.Warnings = append(others.warnings(), h.likelyMistakes(r.Context(), request.order.Scopes)...)
	h.recordPurge(r, &request.order, &v)
	writePurge(w, &v)
}

// purgeAfter commits an order after some others, and returns its report. Nodes apply the log in order, so the others
// are complete when it is, and a client needs to follow only its id.
func purgeAfter(
	ctx context.Context, c Council, others []purge.Order, o purge.Order, wait time.Duration,
) (*council.Report, error) {
	if len(others) == 0 {
		return c.Purge(ctx, o, wait)
	}
	reports, err := c.PurgeMany(ctx, append(others, o), wait)
	if err != nil {
		return nil, err
	}
	return reports[len(others)], nil
}

// progress answers GET /admin/cache/purges/{id}.
func (h *handler) progress(w http.ResponseWriter, r *http.Request) {
	if err := noQuery(r); err != nil {
		badRequest(w, err)
		return
	}
	c := h.council(w)
	if c == nil {
		return
	}
	id := strings.TrimPrefix(r.URL.Path, purgesPath)
	report, err := purgeFinder{c, h.PurgeLog, h.Settings().tokens}.find(r.Context(), id)
	if err != nil {
		h.councilFailed(w, fmt.Sprintf("purge %q", id), err)
		return
	}
	logged := report.ID
	report = withID(report, id)
	sees := sight(r.Context())
	if slices.ContainsFunc(report.Order.Scopes, func(s purge.Scope) bool { return s.Name != "" && !sees(s.Bucket) }) {
		report.Order.Scopes = nil
	}
	v := purgeView(report, h.Cluster().Members)
	h.addReservations(r.Context(), &v, logged)
	writePurge(w, &v)
}

func writePurge(w http.ResponseWriter, v *Purge) {
	status := http.StatusAccepted
	if v.Complete {
		status = http.StatusOK
	}
	writeJSON(w, status, v)
}

// purgeView returns the JSON form of a report. It leaves out nodes that left the cluster and
// have no lease any more, which the council removes later. Failed nodes are still members.
func purgeView(r *council.Report, members []Member) Purge {
	v := Purge{
		ID: r.ID, Scope: scopeView(r.Order.Scopes), Soft: r.Order.Soft, Number: r.Number,
		Complete: r.Complete, Pending: listed(r.Pending()), Nodes: []PurgeNode{},
	}
	if r.Complete { // then a node without a report does not matter
		v.Pending = []string{}
	}
	for _, n := range r.Nodes {
		isMember := slices.ContainsFunc(members, func(m Member) bool { return m.Name == n.Name })
		if isMember || n.Applied || !n.Excused {
			v.Nodes = append(v.Nodes, PurgeNode{
				Name: n.Name, Applied: n.Applied, Excused: n.Excused, MS: n.Took.Milliseconds(),
			})
		}
	}
	return v
}

// scopeView returns an order's scopes in the form of the request.
func scopeView(scopes []purge.Scope) Scope {
	var v Scope
	for _, s := range scopes {
		switch s.Kind {
		case purge.All:
			return Scope{All: true}
		case purge.Prefix:
			v.Bucket, v.Prefix = s.Bucket, s.Name
		case purge.Tag:
			v.Bucket, v.Tags = s.Bucket, append(v.Tags, s.Name)
		case purge.Bucket:
			v.Bucket = s.Bucket
		case purge.Object:
			v.addObject(s, len(scopes) > 1)
		}
	}
	return v
}

func (v *Scope) addObject(s purge.Scope, many bool) {
	switch {
	case !many:
		v.Bucket, v.Key = s.Bucket, s.Name
	case len(v.Objects) == 0 && (v.Bucket == "" || v.Bucket == s.Bucket):
		v.Bucket, v.Keys = s.Bucket, append(v.Keys, s.Name)
	default: // a second bucket
		for _, name := range v.Keys {
			v.Objects = append(v.Objects, v.Bucket+":"+name)
		}
		v.Bucket, v.Keys = "", nil
		v.Objects = append(v.Objects, s.Bucket+":"+s.Name)
	}
}

// errWait is the error for a wait that is malformed or out of range.
var errWait = errors.New("wait must be a duration from 0s to " + maxWait.String() + `, such as "10s"`)

const (
	// defaultWait is how long a purge request waits for completion by default.
	defaultWait = 2 * time.Second
	maxWait     = time.Minute
)

func parseWait(text string) (time.Duration, error) {
	wait, err := duration.Parse(text)
	if err != nil || wait < 0 || wait > maxWait {
		return 0, errWait
	}
	return wait, nil
}
