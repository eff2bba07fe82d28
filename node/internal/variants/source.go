package variants

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/node/internal/buckets"
	"rookery/node/internal/timing"
	"rookery/node/internal/validity"
)

// sourceRequest returns the request for the whole source of a reader's variant, with the reader's cache directives. If
// the variant is made from only some ranges of its source (see object.SpreadVariant), the request is for only the
// source's info.
func sourceRequest(req *object.ReadRequest) *object.ReadRequest {
	source := &object.ReadRequest{Key: req.Key.Source(), AcceptsPartial: true, Wish: req.Wish, RequestID: req.RequestID}
	if _, _, isSpread := req.Key.Spread(); isSpread {
		source.HeadOnly, source.NoReadAhead = true, true
	}
	if req.Suspect != (object.Version{}) {
		source.Wish = req.Wish.WithNoCache()
	}
	return source
}

// source is one reader's read of a whole source object. A single GET returns both the info and the bytes. For a variant
// that is made from only some ranges (see object.SpreadVariant), only the info is read at first. If the reader starts a
// job, the job takes over the source.
type source struct {
	reader *Reader
	bucket *buckets.Bucket
	req    *object.ReadRequest
	res    *object.Result // use res.Body only through the field first
	// detach disconnects the read from the reader's context. It returns false if that context has already ended the
	// read.
	detach func() bool
	cancel context.CancelFunc
	first  *firstBody  // nil if res has no body
	isLent atomic.Bool // true once takeFirst has been called
}

// openSource starts to read the source of a reader's variant. The read ends with ctx or, after source.detach is called,
// when the node closes. The caller closes the source.
func (v *Reader) openSource(ctx context.Context, req *object.ReadRequest) (*source, error) {
	s := &source{reader: v, bucket: v.validity.BucketOfRead(ctx, req.Key), req: sourceRequest(req)}
	own, cancel := context.WithCancel(trace.Detach(v.Tasks.Context, ctx))
	s.cancel, s.detach = cancel, context.AfterFunc(ctx, cancel)
	var err error
	if s.res, err = v.readSource(own, s.bucket, s.req); err != nil {
		s.close()
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		return nil, err
	}
	if s.res.Body != nil {
		s.first = &firstBody{body: s.res.Body}
	}
	// The body of a large source is closed at once. The fetch from S3 would continue for as long as the body is open,
	// and a Deriver may need only some ranges.
	if s.res.Info.Size > object.ExtentBytes && s.res.Info.Strong() && s.res.Outcome != object.Bypass {
		s.takeFirst().close()
	}
	return s, nil
}

// takeFirst returns the body of the source's initial read. Only the first call returns it, and later calls return nil.
func (s *source) takeFirst() *firstBody {
	if s.isLent.Swap(true) {
		return nil
	}
	return s.first
}

// open implements object.Original.Open. If the source is being stored, the body of its initial read stays open until
// the job ends, even if the Deriver has closed that body. Otherwise the fetch from S3 would stop, and a later call of
// open would need another GET.
func (s *source) open(ctx context.Context, r object.Range) (io.ReadCloser, error) {
	if r.Kind != object.Whole && s.res.Stored {
		return s.openAgain(ctx, r)
	}
	first := s.takeFirst()
	if first == nil || r.Kind != object.Whole {
		first.close()
		return s.openAgain(ctx, r)
	}
	return &lentBody{firstBody: first, staysOpen: s.res.Stored, stop: context.AfterFunc(ctx, s.cancel)}, nil
}

// openAgain opens a range of the same version of the source with a new read. It accepts a cached version of any age.
func (s *source) openAgain(ctx context.Context, r object.Range) (io.ReadCloser, error) {
	req := *s.req
	req.Range, req.HeadOnly = r, false
	req.Wish = &object.CacheControl{NoStore: !allowsStoring(s.req), MaxAge: object.NoLimit, MaxStale: timing.AnyAge}
	res, err := s.reader.readSource(ctx, s.bucket, &req)
	switch {
	case err != nil:
		return nil, fmt.Errorf("read the source: %w", err)
	case stableVersion(&res.Info) != stableVersion(&s.res.Info):
		res.CloseBody()
		return nil, fmt.Errorf("read the source: %w", object.ErrGone)
	case res.Body == nil:
		return io.NopCloser(strings.NewReader("")), nil
	}
	return res.Body, nil
}

// close ends the read.
func (s *source) close() {
	s.detach()
	s.cancel()
	s.first.close()
}

// firstBody is the body of a source's first read. The job may close it while the Deriver reads it.
type firstBody struct {
	mu   sync.Mutex
	body io.ReadCloser // nil once it is closed
}

// Read implements io.Reader.
func (b *firstBody) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.body == nil {
		return 0, io.ErrClosedPipe
	}
	return b.body.Read(p)
}

// close closes the body. It may be called more than once, and b may be nil.
func (b *firstBody) close() {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.body != nil {
		b.body.Close()
		b.body = nil
	}
}

// lentBody wraps a firstBody while the Deriver reads it.
type lentBody struct {
	*firstBody
	staysOpen bool
	stop      func() bool // after this call, the end of the Deriver's context no longer cancels the read
}

// Close implements io.Closer.
func (b *lentBody) Close() error {
	b.stop()
	if !b.staysOpen {
		b.close()
	}
	return nil
}

// confirmationRequest returns the request for the source's info, to confirm a stored variant.
func confirmationRequest(req *object.ReadRequest, variant *object.Info) *object.ReadRequest {
	source := sourceRequest(req)
	source.HeadOnly = true
	if req.Purpose == object.ToOpen {
		source.Purpose = object.ToOpen
	}
	if source.Wish == nil && validity.MayMixVersions(req, variant.Size) {
		// A stale info must not be served while it is revalidated. Any max-age in the request rules that out, so a very
		// high one is set.
		source.Wish = &object.CacheControl{MaxAge: timing.AnyAge, MaxStale: object.NoLimit}
	}
	return source
}

// readSource reads a source as a client of this node would. The result's Info.Validated is always a time on this node's
// clock, even if the result came from another node.
func (v *Reader) readSource(ctx context.Context, b *buckets.Bucket, req *object.ReadRequest) (*object.Result, error) {
	asked := v.Now()
	res, err := v.read(ctx, b, req)
	if err == nil && res.Source == object.SourcePeer && (res.Outcome == object.Stale || res.Outcome == object.Bypass) {
		// remote.Nodes.setValidated converts the time for all other outcomes.
		res.Info.Validated = asked.Add(res.TTL - v.validity.Lifetime(req.Key, &res.Info).Fresh)
	}
	return res, err
}
