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
	"rookery/node/internal/validity"
)

// sourceRequest takes the request for a variant, and returns the request for the whole source object, with the same
// cache directives. Some variants are made from only a few ranges of their source (see object.SpreadVariant). For such
// a variant, the returned request asks only for the source's info.
func sourceRequest(req *object.ReadRequest) *object.ReadRequest {
	source := &object.ReadRequest{
		Key: req.Key.Source(), AcceptsPartial: true, CacheControl: req.CacheControl, RequestID: req.RequestID,
	}
	if _, _, isSpread := req.Key.Spread(); isSpread {
		source.HeadOnly, source.NoReadAhead = true, true
	}
	if req.Suspect != (object.Version{}) {
		source.CacheControl = req.CacheControl.WithNoCache()
	}
	return source
}

// source is a read of the whole object from which a variant is made. Each reader that needs the variant to be made
// opens its own source. If the reader starts a job, the job takes over the source.
//
// Normally a single GET returns both the info and the bytes. For a variant that is made from only some ranges (see
// object.SpreadVariant), only the info is read at first.
type source struct {
	reader *Reader
	bucket *buckets.Bucket
	req    *object.ReadRequest
	res    *object.Result // the result of the read; access its Body only through s.first
	// detach disconnects the read from the reader's context. It returns false if that context has already ended the
	// read.
	detach   func() bool
	cancel   context.CancelFunc
	first    *firstBody       // nil if res has no body
	isLent   atomic.Bool      // true once takeFirst has been called
	onQueued func(waits bool) // set by the job before it calls open
}

// openSource starts to read the source object of the variant that req asks for. At first the read ends when ctx ends.
// After source.detach is called, the read outlives ctx, and ends when the node closes. The caller closes the source.
func (v *Reader) openSource(ctx context.Context, b *buckets.Bucket, req *object.ReadRequest) (*source, error) {
	s := &source{reader: v, bucket: b, req: sourceRequest(req)}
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

// open implements object.Original.Open. If the node is storing the source object in its cache, the body of the initial
// read stays open until the job ends, even if the Deriver has closed that body. Otherwise the fetch from S3 would stop,
// and a later call of open would need another GET.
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

// openAgain starts a new read for a range of the source object. The read must find the same version as the initial
// read, and accepts a cached copy of any age.
func (s *source) openAgain(ctx context.Context, r object.Range) (io.ReadCloser, error) {
	req := *s.req
	req.Range, req.HeadOnly, req.OnQueued = r, false, &s.onQueued
	req.CacheControl = &object.CacheControl{
		NoStore: !allowsStoring(s.req), MaxAge: object.NoLimit, MaxStale: object.AnyAge,
	}
	if s.req.CacheControl.IsStrongRead() {
		req.CacheControl = s.req.CacheControl.AfterRevalidation()
	}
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
	// stop disconnects the read from the Deriver's context, so that the end of that context no longer cancels the read.
	stop func() bool
}

// Close implements io.Closer.
func (b *lentBody) Close() error {
	b.stop()
	if !b.staysOpen {
		b.close()
	}
	return nil
}

// confirmationRequest returns a request for the source object's info. The response shows whether a stored variant was
// made from the source's current version.
func confirmationRequest(req *object.ReadRequest, variant *object.Info) *object.ReadRequest {
	source := sourceRequest(req)
	source.HeadOnly, source.Priority = true, req.Priority
	if req.Purpose == object.ToOpen {
		source.Purpose = object.ToOpen
	}
	if source.CacheControl == nil && validity.MayMixVersions(req, variant.Size) {
		// The client reads a range without naming a version, so it would not notice if its ranges came from different
		// versions. It must therefore not get a stale info while the info is revalidated. Any max-age in the request
		// rules that out, so set a very high one.
		source.CacheControl = &object.CacheControl{MaxAge: object.AnyAge, MaxStale: object.NoLimit}
	}
	return source
}

// readSource reads a source as a client of this node would. The result's Info.Validated is always a time on this node's
// clock, even if the result came from another node.
func (v *Reader) readSource(ctx context.Context, b *buckets.Bucket, req *object.ReadRequest) (*object.Result, error) {
	asked := v.Now()
	res, err := v.read(ctx, b, req)
	if err == nil && res.Source == object.SourcePeer && (res.Outcome == object.Stale || res.Outcome == object.Bypass) {
		// Convert the other node's validation time to this node's clock. For outcomes other than Stale and Bypass,
		// remote.Nodes.setValidated has already done so.
		res.Info.Validated = asked.Add(res.TTL - v.validity.Lifetime(req.Key, &res.Info).Fresh)
	}
	return res, err
}
