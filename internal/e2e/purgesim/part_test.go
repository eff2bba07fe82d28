package purgesim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"

	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
	"rookery/internal/testkit/history"
)

// ofPart ends the description of an answer to a read of a part.
const ofPart = "of a part"

// partBytes is the size of all parts of a multipart upload but the last. Small objects have up to three.
const partBytes = 1000

// randomPart returns the number of a part for some reads of a key, and otherwise 0.
func randomPart(r *rand.Rand, key object.Key) int {
	if r.IntN(8) > 0 || key.Variant != "" || strings.Contains(key.Name, "weak") {
		return 0
	}
	return 1 + r.IntN(3)
}

// part returns the bytes [from, to) of a part; ok is false if the version has no such part.
func (v *version) part(n int) (from, to int64, ok bool) {
	from = int64(n-1) * partBytes
	return from, min(from+partBytes, v.object.Size), n == 1 || from < v.object.Size
}

func (v *version) hasPart(n int) bool {
	_, _, ok := v.part(n)
	return ok
}

// partRange returns a part's Content-Range; "" for an empty object.
func (v *version) partRange(n int) string {
	if from, to, _ := v.part(n); from < to {
		return fmt.Sprintf("bytes %d-%d/%d", from, to-1, v.object.Size)
	}
	return ""
}

// describePart turns the version's info into that of one part.
func (v *version) describePart(info *object.Info, n int) error {
	from, to, ok := v.part(n)
	if !ok {
		return &object.OriginError{Status: http.StatusRequestedRangeNotSatisfiable, Code: "InvalidPartNumber"}
	}
	info.Size, info.Version = to-from, object.VersionOf(v.etag, to-from)
	if from < to {
		info.Header = append(info.Header, object.Field{Name: "Content-Range", Value: v.partRange(n)})
	}
	return nil
}

// partReader is a gateway's node for one request. It records the origin ID that the node uses.
type partReader struct {
	serve.Reader
	route *route
	get   *history.Get
}

func (p *partReader) Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	a, err := p.Reader.Open(context.WithValue(ctx, routeKey{}, p.route), req)
	p.get.OriginID = req.Key.OriginID
	return a, err
}

// requestPart is request for a part. It goes through a gateway, which joins the part's info and the object's bytes.
func (w *world) requestPart(ctx context.Context, h *host, i *instance, req *object.ReadRequest, g *history.Get) error {
	reader := &partReader{Reader: i.node, route: &route{nodes: []*instance{i}}, get: g}
	core, err := gatewaytest.NewCore(gatewaytest.Options{
		Reader: reader, Now: h.Now,
		Policy: serve.Policy{Routes: []serve.Route{{Bucket: g.Key.Bucket, PathPrefix: "/b"}}},
	})
	if err != nil {
		w.fail(err)
		return err
	}
	method := http.MethodGet
	if req.HeadOnly {
		method = http.MethodHead
	}
	target := "/b/" + g.Key.Name + "?partNumber=" + strconv.Itoa(req.Key.Part)
	got, err := respond(core.Handler(), httptest.NewRequestWithContext(ctx, method, target, nil))
	if err != nil {
		return err
	}
	g.Answered, g.Route, g.Via = w.record.Now(), reader.route.caches(), got.Header().Get("X-Cache")+" "+ofPart
	switch {
	case got.Code == http.StatusNotFound:
		g.Via = "absent"
	case strings.Contains(got.Body.String(), "<Code>InvalidRange</Code>"):
		g.Wrong = "a part is beyond the end of another version"
	case got.Code >= 300:
		return fmt.Errorf("status %d", got.Code)
	default:
		g.Wrong = w.checkPart(req, got, g)
	}
	return h.Gate.Pass(ctx)
}

// respond returns a handler's response, or an error if the handler has cut the body.
func respond(handler http.Handler, r *http.Request) (got *httptest.ResponseRecorder, err error) {
	defer func() {
		if cause := recover(); cause == http.ErrAbortHandler {
			err = http.ErrAbortHandler
		} else if cause != nil {
			panic(cause)
		}
	}()
	got = httptest.NewRecorder()
	handler.ServeHTTP(got, r)
	return got, r.Context().Err()
}

// checkPart records the version of a response, and says why it is not exactly that version's part.
func (w *world) checkPart(req *object.ReadRequest, got *httptest.ResponseRecorder, g *history.Get) (wrong string) {
	header := http.Header{}
	for name, values := range got.Header() {
		header[http.CanonicalHeaderKey(name)] = values
	}
	v := w.memoryS3.numbered(g.Key, header.Get(versionHeader))
	if v == nil {
		return fmt.Sprintf("a part of no version: %v", header)
	}
	g.Version = v.number
	from, to, ok := v.part(req.Key.Part)
	if !ok || header.Get("Content-Range") != v.partRange(req.Key.Part) || header.Get("Etag") != v.etag ||
		!req.HeadOnly && int64(got.Body.Len()) != to-from {
		return fmt.Sprintf("%d bytes with %v are not part %d of version %d", got.Body.Len(), header, req.Key.Part, v.number)
	}
	if err := v.object.Check(got.Body.Bytes(), from); err != nil {
		return err.Error()
	}
	return ""
}

// caches returns the caches of the nodes that took part in a read.
func (r *route) caches() (all []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, n := range r.nodes {
		all = append(all, n.cache)
	}
	return all
}
