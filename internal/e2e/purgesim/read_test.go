package purgesim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit/history"
	"rookery/internal/testkit/simkit"
)

// longestMaxAge is maxAge by the slowest clock.
const longestMaxAge = maxAge * 105 / 100

// get reads through a host and records its answer.
func (w *world) get(r *rand.Rand, name string, key object.Key) {
	req := randomRequest(r, key)
	if req.Key.Part = randomPart(r, req.Key); req.Key.Part != 0 {
		req.HeadOnly = r.IntN(2) == 0
	}
	w.read(r, name, req)
}

// randomRequest returns a HEAD or a GET of a key, or of one of its variants.
func randomRequest(r *rand.Rand, key object.Key) *object.ReadRequest {
	req := &object.ReadRequest{Key: key, HeadOnly: r.IntN(6) == 0, AcceptsPartial: r.IntN(4) > 0}
	if strings.HasSuffix(key.Name, "extents") { // the range crosses the boundary between two extents
		req.Range = object.Range{Kind: object.FromTo, First: object.ExtentBytes - 1000, Last: object.ExtentBytes}
	} else if r.IntN(6) == 0 {
		req.Range = object.Range{Kind: object.Suffix, Last: 1 + r.Int64N(2000)}
	}
	if req.HeadOnly && r.IntN(2) == 0 {
		req.Purpose = object.ToOpen
	}
	req.Key.Variant = randomVariant(r, key)
	return req
}

// read is like get, but for a given request.
func (w *world) read(r *rand.Rand, name string, req *object.ReadRequest) {
	wait := 400 * time.Millisecond
	if r.IntN(8) == 0 {
		wait = 4 * lease // the client is still waiting when a paused node resumes
	}
	_ = w.readWithin(wait, name, req) // refused reads are counted
}

// readWithin is read for a client that waits for the given time. The error says why there was no answer.
func (w *world) readWithin(wait time.Duration, name string, req *object.ReadRequest) error {
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	g := history.Get{Key: withoutOriginID(req.Key), Node: name, Invoked: w.record.Now()}
	err := w.request(ctx, w.hosts[name], req, &g)
	g.Completed = w.record.Now()
	w.counts.mu.Lock()
	if err != nil {
		w.counts.refused++
	} else {
		w.counts.answered[g.Via]++
	}
	w.counts.mu.Unlock()
	if err == nil {
		w.record.Get(g)
	}
	return err
}

// request sends a read and checks the answer. It returns an error if there is no answer or the answer is an error.
// It records a defect of the answer in the Get.
func (w *world) request(ctx context.Context, h *host, req *object.ReadRequest, g *history.Get) error {
	if err := h.Gate.Pass(ctx); err != nil {
		return err
	}
	i := h.running()
	if i == nil {
		return simkit.ErrLost
	}
	g.Node = i.name
	if req.Key.Part != 0 {
		return w.requestPart(ctx, h, i, req, g)
	}
	began := time.Now()
	a, err := w.open(ctx, h, i, req, g)
	switch {
	case isNotFound(err):
		g.Via = "absent"
		return h.Gate.Pass(ctx)
	case err != nil:
		return err
	}
	if a.Body != nil {
		defer a.Body.Close()
	}
	g.Via = fmt.Sprintf("%v from %v (%v)", a.Outcome, a.Source, a.OwnerSource)
	if req.Key.Variant != "" {
		g.Via = fmt.Sprintf("%v %s", a.Outcome, ofVariant)
	}
	v := w.memoryS3.numbered(g.Key, a.Info.Get(versionHeader))
	if v == nil {
		g.Wrong = fmt.Sprintf("an answer of no version: %v", a.Info.Header)
		return nil
	}
	g.Version = v.number
	if old := w.memoryS3.outdatedFor(v, began); g.Key == maxAgeKey && a.Outcome == object.Hit && old > longestMaxAge+w.skew() {
		g.Wrong = fmt.Sprintf("version %d is a fresh hit %v after S3 replaced it", v.number, old)
	}
	if v = expected(v, req, a, g); a.Info.Size != v.object.Size || a.Info.ETag != v.etag {
		g.Wrong = fmt.Sprintf("%d bytes of %s in place of version %d", a.Info.Size, a.Info.ETag, v.number)
	}
	if err := h.Gate.Pass(ctx); err != nil || req.HeadOnly || g.Wrong != "" {
		return err
	}
	from, to, err := req.Range.Resolve(v.object.Size)
	if err != nil || a.Offset != from || a.Length != to-from || (a.Body == nil) != (from == to) {
		g.Wrong = fmt.Sprintf("bytes [%d, +%d) in place of [%d, %d): %v", a.Offset, a.Length, from, to, err)
		return nil
	}
	if a.Body == nil {
		return nil
	}
	return body(a, v, g)
}

// open asks a node, and records which nodes took part in the answer.
func (w *world) open(ctx context.Context, h *host, i *instance, req *object.ReadRequest, g *history.Get) (*object.Result, error) {
	r := &route{nodes: []*instance{i}}
	a, err := i.node.Open(context.WithValue(ctx, routeKey{}, r), req)
	g.Answered, g.OriginID = w.record.Now(), req.Key.OriginID
	if req.Key.Variant != "" { // purges bind it, but lists do not
		return a, err
	}
	g.Route = r.caches()
	r.mu.Lock()
	defer r.mu.Unlock()
	refused, isRefusal := errors.AsType[*object.OriginError](err)
	isCached := err == nil && (a.Outcome == object.Hit || a.Outcome == object.Stale) || isRefusal && refused.Remembered > 0
	switch {
	case isCached, h.running() != i: // a process that has ended waits for nothing
	case r.last == numberOf(a) && (err != nil || a.Source == object.SourcePeer):
		g.FetchedBy, g.Sent = r.nodes[len(r.nodes)-1].name, cmp.Or(r.sent, g.Answered)
	default: // the node has discarded the answers of the others
		g.FetchedBy, g.Sent = i.name, g.Answered
	}
	return a, err
}

// body reads an answer's whole body. A body that breaks off counts as no answer.
func body(a *object.Result, v *version, g *history.Get) error {
	p, err := io.ReadAll(io.LimitReader(a.Body, a.Length+1))
	if wrong := v.object.Check(p[:min(int64(len(p)), a.Length)], a.Offset); wrong != nil {
		g.Wrong = wrong.Error()
		return nil
	}
	if err == nil && int64(len(p)) != a.Length {
		g.Wrong = fmt.Sprintf("%d of %d bytes look complete", len(p), a.Length)
	}
	return err
}
