package flight

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/internal/retry"
)

// ErrClosed ends fetches when the node closes. It wraps object.ErrUnreachable, so the caller may ask another node.
var ErrClosed = retry.ErrClosed

// S3 sends requests to one bucket's origin, under the bucket's retry policy. Safe for concurrent use.
type S3 struct {
	Origin retry.Origin
	*retry.Retries
	// Context is the node's context, with which Retries was created. All requests are cancelled when it ends.
	Context context.Context
	// FormerBytes counts the bytes that came from an object's former owner instead of from S3.
	FormerBytes *metrics.Counter
	// IsSparse limits fetches to the blocks that their readers need, as Part.Exact does. Read-ahead goes on.
	IsSparse bool
}

// hasSpare reports whether a connection to S3 is free for a request that no reader waits for yet.
func (s *S3) hasSpare() bool {
	limited, ok := s.Origin.(interface{ HasSpare() bool })
	return !ok || limited.HasSpare()
}

// Head sends a HEAD, which ends when ctx ends or the node closes. w is the Watch of a shared fetch, and supplies the
// attempt's Priority and Wait. It is nil if the request serves a single reader.
func (s *S3) Head(ctx context.Context, key object.Key, w *retry.Watch, a object.Attempt) (*object.Info, error) {
	_, wait := trace.Begin(ctx, trace.S3, "")
	defer wait.End(nil)
	q, err := s.Send(ctx, retry.Call{Origin: s.Origin, IsHead: true, Fetch: object.Fetch{Key: key}, Attempt: a}, w)
	if err != nil {
		return nil, err
	}
	q.Close()
	return q.Info, nil
}

// Get is a GET in progress. The caller closes it.
type Get struct {
	*object.Fetched
	// FromTier is true if Node.OpenWithoutS3 has found the bytes in the external cache, and not at another node.
	FromTier bool
	request  *retry.Request // nil if the bytes do not come from S3
	onClose  func()         // may be nil
}

// NewGet returns a Get whose bytes do not come from S3. It calls cancel when it is closed.
func NewGet(f *object.Fetched, cancel func()) *Get { return &Get{Fetched: f, onClose: cancel} }

// getOf returns the Get of a request to S3, or nil if q is nil.
func getOf(q *retry.Request) *Get {
	if q == nil {
		return nil
	}
	return &Get{Fetched: q.Fetched, request: q}
}

// supplier returns the source of a Get that Node.OpenWithoutS3 has returned: the external cache or another node.
func (g *Get) supplier() object.Source {
	if g.FromTier {
		return object.SourceRedis
	}
	return object.SourcePeer
}

// Close closes the body and ends the request.
func (g *Get) Close() {
	if g.request != nil {
		g.request.Close()
	} else {
		g.Body.Close()
	}
	if g.onClose != nil {
		g.onClose()
	}
}

// SkipToBlock discards the body's bytes up to the next block boundary.
func (g *Get) SkipToBlock() error {
	if g.Offset%object.BlockBytes == 0 {
		return nil
	}
	n, err := io.CopyN(io.Discard, g.Body, object.BlockEnd(g.Offset, g.Offset+g.Length)-g.Offset)
	g.Offset, g.Length = g.Offset+n, g.Length-n
	return err
}

// EndAtBlock shortens the GET so that it ends at a block boundary, or at the end of the object.
func (g *Get) EndAtBlock() {
	if end := g.Offset + g.Length; end < g.Size {
		g.Length = max(0, object.BlockStart(end)-g.Offset)
	}
}

// EndWith cancels a GET to S3 when ctx ends. Call it at most once.
func (g *Get) EndWith(ctx context.Context) {
	stop := context.AfterFunc(ctx, func() { g.request.Cancel(nil) })
	g.onClose = func() { stop() }
}

// get sends one GET. The parameters are as in Head.
func (s *S3) get(ctx context.Context, fetch object.Fetch, w *retry.Watch, a object.Attempt) (*Get, error) {
	_, wait := trace.Begin(ctx, trace.S3, "")
	defer wait.End(nil)
	q, err := s.Send(ctx, retry.Call{Origin: s.Origin, Fetch: fetch, Attempt: a}, w)
	return getOf(q), err
}

// Current sends a GET that names no version, and the result includes the current version's info. The info of a range is
// partial, and lacks the whole object's checksums. LacksInfo identifies the errors after which the caller should send a
// HEAD instead. If S3 still has the version in fetch.IfNoneMatch, the error is *object.NotModified. The other
// parameters are as in Head.
func (s *S3) Current(ctx context.Context, fetch object.Fetch, w *retry.Watch, a object.Attempt) (*Get, error) {
	g, err := s.get(ctx, fetch, w, a)
	if err != nil {
		return nil, err
	}
	lacksBytes := fetch.IsWhole() && (g.Offset != 0 || g.Length != g.Size)
	if g.Info == nil || g.Size != g.Info.Size || lacksBytes {
		g.Close()
		return nil, object.ErrBroken
	}
	if !g.Info.Strong() {
		g.Info.Version = object.OnlyVersion()
	}
	return g, nil
}

// LacksInfo reports whether an error from Current means that a HEAD is needed to get the info. Either S3 has refused
// the range, or its response does not state the size.
func LacksInfo(err error) bool {
	refused, ok := errors.AsType[*object.OriginError](err)
	isRangeRefused := ok && refused.Status == http.StatusRequestedRangeNotSatisfiable
	return isRangeRefused || errors.Is(err, object.ErrBroken)
}

// Part sends a single reader's GET for the bytes [fetch.From, fetch.To) of the version that pin names. The error is
// object.ErrGone if S3 no longer has this version: S3 responds with 404 or 416, or with a different size or ETag.
func (s *S3) Part(ctx context.Context, fetch object.Fetch, pin object.Pin, a object.Attempt) (*Get, error) {
	return s.part(ctx, fetch, pin, nil, a)
}

// part is Part with a Watch, as in Head.
func (s *S3) part(
	ctx context.Context, fetch object.Fetch, pin object.Pin, w *retry.Watch, a object.Attempt,
) (*Get, error) {
	g, err := s.get(ctx, pinned(fetch, pin), w, a)
	if err != nil {
		return nil, asGone(err)
	}
	if err := checkPart(g.Fetched, fetch, pin); err != nil {
		g.Close()
		return nil, err
	}
	return g, nil
}

// pinned returns fetch with the condition that S3 still has the version that pin names.
func pinned(fetch object.Fetch, pin object.Pin) object.Fetch {
	if pin.Strong() {
		fetch.IfMatch = pin.ETag
	}
	return fetch
}

// asGone wraps object.ErrGone around the error of a pinned GET if it shows that S3 no longer has the version.
func asGone(err error) error {
	refused, ok := errors.AsType[*object.OriginError](err)
	if ok && (refused.Status == http.StatusNotFound || refused.Status == http.StatusRequestedRangeNotSatisfiable) {
		return fmt.Errorf("%w: %w", object.ErrGone, err)
	}
	return err
}

// checkPart returns an error unless a response has the bytes that fetch asks for, of the version that pin names.
func checkPart(g *object.Fetched, fetch object.Fetch, pin object.Pin) error {
	switch {
	case g.Size != pin.Size || g.ETag != pin.ETag:
		return fmt.Errorf("%w: S3 has %d bytes with ETag %s instead of %d with %s",
			object.ErrGone, g.Size, g.ETag, pin.Size, pin.ETag)
	case g.Offset != fetch.From || g.Length != fetch.To-fetch.From:
		return object.ErrBroken
	}
	return nil
}
