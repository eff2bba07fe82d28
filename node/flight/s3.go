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

// Getter sends one GET to S3. The caller closes the response's Body, which returns exactly Length bytes or an error.
type Getter interface {
	Get(ctx context.Context, fetch object.Fetch, a object.Attempt) (*object.Fetched, error)
}

// S3 sends requests to one bucket's origin, under the bucket's retry policy. Safe for concurrent use.
type S3 struct {
	Getter
	*retry.Retries
	// Context is the node's context. All GETs are cancelled when it ends.
	Context context.Context
	// FormerBytes counts the bytes that came from an object's former owner instead of from S3.
	FormerBytes *metrics.Counter
	// IsSparse limits fetches to the blocks that their readers need, as Part.Exact does. Read-ahead goes on.
	IsSparse bool

	watch *retry.Watch // times and hedges the requests of a shared fetch; nil if the requests serve a single reader
}

// Under returns a copy of s for a fetch that several readers share. The Watch w times the copy's requests, and sends a
// second request if one is too slow. It also supplies their object.Attempt, except for the Motive. The contexts of
// these requests must end when the node closes, and not before.
func (s *S3) Under(w *retry.Watch) *S3 {
	own := *s
	own.watch = w
	return &own
}

// hasSpare reports whether a connection to S3 is free for a request that no reader waits for yet.
func (s *S3) hasSpare() bool {
	limited, ok := s.Getter.(interface{ HasSpare() bool })
	return !ok || limited.HasSpare()
}

// Head sends a HEAD by calling send, and hedges it if it is far slower than usual. s must have come from Under.
func (s *S3) Head(
	ctx context.Context, send func(context.Context, object.Attempt) (*object.Info, error),
) (*object.Info, error) {
	a := retry.Send(ctx, s.Retries, s.watch, send, func(*object.Info) {})
	a.Cancel()
	return a.Value, a.Err
}

// Get is a GET in progress. The caller closes it.
type Get struct {
	*object.Fetched
	// FromTier is true if Node.OpenWithoutS3 has found the bytes in the external cache, and not at another node.
	FromTier bool
	cancel   func()
	// isGathered is true if the whole body is in the connection's buffer, so that there is nothing to time or hedge.
	isGathered bool
}

// NewGet returns a Get that calls cancel when it is closed.
func NewGet(f *object.Fetched, cancel func()) *Get { return &Get{Fetched: f, cancel: cancel} }

// supplier returns the source of a Get that Node.OpenWithoutS3 has returned: the external cache or another node.
func (g *Get) supplier() object.Source {
	if g.FromTier {
		return object.SourceRedis
	}
	return object.SourcePeer
}

// Close closes the body and ends the request.
func (g *Get) Close() {
	g.Body.Close()
	g.cancel()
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

// EndWith ends the GET when ctx ends.
func (g *Get) EndWith(ctx context.Context) {
	cancel := g.cancel
	stop := context.AfterFunc(ctx, cancel)
	g.cancel = func() {
		stop()
		cancel()
	}
}

// get sends one GET, which is cancelled when ctx ends or the node closes. s.watch, if set, may hedge the GET.
func (s *S3) get(ctx context.Context, fetch object.Fetch, a object.Attempt) (*Get, error) {
	_, wait := trace.Begin(ctx, trace.S3, "")
	defer wait.End(nil)
	if s.watch != nil {
		send := func(ctx context.Context, watched object.Attempt) (*object.Fetched, error) {
			watched.Motive = a.Motive
			return s.Get(ctx, fetch, watched)
		}
		sent := retry.Send(ctx, s.Retries, s.watch, send, func(late *object.Fetched) { late.Body.Close() })
		if sent.Err != nil {
			sent.Cancel()
			return nil, sent.Err
		}
		return NewGet(sent.Value, sent.Cancel), nil
	}
	own, cancel := context.WithCancel(trace.Detach(s.Context, ctx))
	g := &Get{cancel: cancel}
	if ctx != s.Context {
		g.EndWith(ctx)
	}
	var err error
	s.CountRequest()
	if g.Fetched, err = s.Get(own, fetch, a); err != nil {
		g.cancel()
		return nil, err
	}
	return g, nil
}

// Whole sends a GET for the current version, and the result includes its info. If stored is not nil, the GET is
// conditional, and the error is *object.NotModified if S3 still has that version.
func (s *S3) Whole(ctx context.Context, key object.Key, stored *object.Info, a object.Attempt) (*Get, error) {
	fetch := object.Fetch{Key: key}
	if stored != nil {
		fetch.IfNoneMatch = stored.ETag
	}
	return s.getCurrent(ctx, fetch, a)
}

// Range sends a GET for a range of the current version. The result includes a partial info, which lacks the whole
// object's checksums. LacksInfo identifies the errors after which the caller should send a HEAD instead.
func (s *S3) Range(ctx context.Context, key object.Key, r object.Range, a object.Attempt) (*Get, error) {
	return s.getCurrent(ctx, object.Fetch{Key: key, Range: r}, a)
}

// getCurrent sends a GET that names no version, and checks that the response describes the object.
func (s *S3) getCurrent(ctx context.Context, fetch object.Fetch, a object.Attempt) (*Get, error) {
	g, err := s.get(ctx, fetch, a)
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

// LacksInfo reports whether an error from Range means that a HEAD is needed to get the info. Either S3 has refused the
// range, or its response does not state the size.
func LacksInfo(err error) bool {
	refused, ok := errors.AsType[*object.OriginError](err)
	isRangeRefused := ok && refused.Status == http.StatusRequestedRangeNotSatisfiable
	return isRangeRefused || errors.Is(err, object.ErrBroken)
}

// Part sends a GET for the bytes [fetch.From, fetch.To) of the version that pin names. The error is object.ErrGone if
// S3 no longer has this version: S3 responds with 404 or 416, or its response has a different size or ETag.
func (s *S3) Part(ctx context.Context, fetch object.Fetch, pin object.Pin, a object.Attempt) (*Get, error) {
	if pin.Strong() {
		fetch.IfMatch = pin.ETag
	}
	g, err := s.get(ctx, fetch, a)
	var refused *object.OriginError
	switch {
	case errors.As(err, &refused) &&
		(refused.Status == http.StatusNotFound || refused.Status == http.StatusRequestedRangeNotSatisfiable):
		return nil, fmt.Errorf("%w: %w", object.ErrGone, err)
	case err != nil:
		return nil, err
	case g.Size != pin.Size || g.ETag != pin.ETag:
		g.Close()
		return nil, fmt.Errorf("%w: S3 has %d bytes with ETag %s instead of %d with %s",
			object.ErrGone, g.Size, g.ETag, pin.Size, pin.ETag)
	case g.Offset != fetch.From || g.Length != fetch.To-fetch.From:
		g.Close()
		return nil, object.ErrBroken
	}
	return g, nil
}
