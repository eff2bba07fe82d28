package delegate

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

const (
	// maxOwnBytes is the longest miss that a client's own request brings. The node fetches longer ones.
	maxOwnBytes = object.ChunkBytes
	// maxUnstored is how often clients bring the same bytes without caching them, before the node fetches them itself.
	maxUnstored = 2
	// maxCounted limits the ranges for which that is counted.
	maxCounted = 10_000
)

// misses decides which misses a client's own request brings, and caches them. Safe for concurrent use.
type misses struct {
	mu sync.Mutex
	// unstored counts the responses that could not fill the cache, such as ranges within a block.
	unstored cache.LRU[rangeID, int]
}

type rangeID struct {
	key    object.Hash
	wanted object.Range
}

func newMisses() *misses { return &misses{unstored: cache.LRU[rangeID, int]{Max: maxCounted}} }

func (o *ownReader) rangeID() rangeID {
	key := o.exchange.Key()
	key.Part = o.exchange.Op.Part
	return rangeID{key.Hash(), o.wanted}
}

// isForClient reports whether the client's own request should bring the bytes of a read. stored may be nil.
func (m *misses) isForClient(ctx context.Context, own *ownReader, stored *object.Info) bool {
	x := own.exchange
	switch {
	case x.Op.Kind != s3api.GetObject || x.Op.Err != nil || x.Op.HasUnknown:
		return false
	case x.Request.Method == http.MethodHead:
		return stored == nil
	case stored != nil && own.getsRangeOfKMS(stored):
		return true
	case m.isDue(own.rangeID()):
		return false
	case stored == nil: // the object may end within a range that is open, and S3 gets a signed one anyway
		r := own.wanted
		return r.Last-r.First < maxOwnBytes || r.Last == math.MaxInt64 || own.request.signs("Range")
	}
	getsRangeAnyway := own.hasOwnRange() && !own.mayCompare(stored)
	return getsRangeAnyway || own.isShortMiss(ctx, stored)
}

// isShortMiss reports whether the client wants few bytes of a cached info, of which the last one is not cached.
func (o *ownReader) isShortMiss(ctx context.Context, stored *object.Info) bool {
	x := o.exchange
	from, to, err := o.wanted.Resolve(stored.Size)
	isShort := err == nil && x.Op.Part == 0 && from < to && to-from <= maxOwnBytes
	return isShort && !x.Objects().HasCachedByte(ctx, stored, to-1)
}

// getsRangeOfKMS reports whether S3 must send the client's whole range to check its right to a KMS key.
func (o *ownReader) getsRangeOfKMS(info *object.Info) bool {
	return isOfKMS(info) && o.request.signs("Range")
}

// isDue reports whether the node should fetch a range itself now.
func (m *misses) isDue(id rangeID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if count, _ := m.unstored.Get(id); count < maxUnstored {
		return false
	}
	m.unstored.Remove(id)
	return true
}

func (m *misses) countUnstored(id rangeID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	count, _ := m.unstored.Get(id)
	m.unstored.Add(id, count+1)
}

// use caches the open response, or discards it if the node should answer. isForNode says that the node can answer the
// same request from now on.
func (m *misses) use(ctx context.Context, own *ownReader, isChanged bool) (isForNode bool, err error) {
	if own.isOnlyWay || own.response == nil {
		return !own.isOnlyWay, nil
	}
	got := own.response.Object
	if got == nil || isChanged || own.response.MayBeRecoded {
		own.discard()
		return true, nil
	}
	switch {
	case own.getsRangeOfKMS(got.Info):
		return false, nil
	case own.bringsCachedRange(ctx): // closing the response would save S3 nothing
		return true, nil
	case own.bodyBytes() > maxOwnBytes:
		own.discard()
		return true, nil
	}
	filled, err := own.fillCache(ctx)
	if filled.IsCacheable && !filled.IsComplete {
		m.countUnstored(own.rangeID())
	}
	return filled.IsComplete, err
}

// bringsCachedRange reports whether the open response has a range or a part whose last byte is cached.
func (o *ownReader) bringsCachedRange(ctx context.Context) bool {
	got := o.response.Object
	if o.entry == nil || !o.hasOwnRange() || o.bodyBytes() == 0 {
		return false
	}
	return o.exchange.Objects().HasCachedByte(ctx, got.Info, got.Offset+got.Length-1)
}

func (o *ownReader) bodyBytes() int64 {
	if o.exchange.Request.Method == http.MethodHead {
		return 0
	}
	return o.response.Object.Length
}

// fillCache reads the response's body into memory, which frees its slot. It caches what other clients may have.
func (o *ownReader) fillCache(ctx context.Context) (object.Filled, error) {
	got, limits := o.response.Object, o.exchange.Limits()
	if !limits.HoldIfPlenty(o.bodyBytes()) {
		return object.Filled{IsCacheable: true}, nil
	}
	body := make([]byte, o.bodyBytes())
	_, err := io.ReadFull(got.Body, body)
	got.Body.Close()
	if err != nil {
		return object.Filled{}, fmt.Errorf("%w: %w", &object.OriginError{Status: http.StatusBadGateway}, err)
	}
	got.Body = io.NopCloser(bytes.NewReader(body))
	limits.Keep(o.bodyBytes())
	if !o.mayFill() {
		return object.Filled{IsCacheable: true}, nil
	}
	info := *got.Info
	info.Header = withoutRights(info.Header)
	info.Partial = info.Partial || !strings.EqualFold(o.exchange.Request.First("X-Amz-Checksum-Mode"), "ENABLED")
	filled := o.fill(ctx, &info, got.Offset, body)
	if filled.IsComplete { // the owner may have kept another info, which only the node's own request replaces
		now, err := o.exchange.Objects().CachedResponse(ctx)
		filled.IsComplete = err == nil && now.Version == info.Version
		if filled.IsComplete && now.Validated.Equal(info.Validated) {
			o.entry = now
		}
	}
	if filled.IsCacheable {
		o.result.Outcome, o.result.Stored, o.result.TTL = object.Miss, filled.IsComplete, filled.TTL
	}
	return filled, nil
}

// mayFill reports whether the response is what the node's own request would have got. Objects under KMS are left to
// the node, because a later HEAD would not show whether it may decrypt them.
func (o *ownReader) mayFill() bool {
	x := o.exchange
	control := x.Objects().CacheControl()
	forbidsStoring := control != nil && control.NoStore
	isRangedHead := x.Request.Method == http.MethodHead && o.request.signs("Range")
	isPlain := x.Op.Overrides == nil && x.Op.Part == 0 && !isRangedHead && o.request.hasOnlyUsualFields()
	return o.fill != nil && isPlain && !forbidsStoring && !isOfKMS(o.response.Object.Info)
}

// usualFields are the header fields and parameters that SDKs send with a read. Another one might make a store send
// other bytes or fields under the same ETag.
var usualFields = strings.Fields(`authorization user-agent referer date range accept accept-encoding connection
	content-type content-length if-match if-none-match if-modified-since if-unmodified-since
	amz-sdk-invocation-id amz-sdk-request amz-sdk-retry x-amzn-trace-id x-id versionid
	x-amz-date x-amz-content-sha256 x-amz-security-token x-amz-user-agent x-amz-api-version x-amz-te
	x-amz-checksum-mode x-amz-request-payer x-amz-expected-bucket-owner
	x-amz-algorithm x-amz-credential x-amz-expires x-amz-signedheaders x-amz-signature`)

func (q *signedRequest) hasOnlyUsualFields() bool {
	isUsual := func(name string) bool { return slices.Contains(usualFields, strings.ToLower(name)) }
	for p := range s3api.Parameters(q.write.Query) {
		if !isUsual(p.Name) {
			return false
		}
	}
	return !slices.ContainsFunc(q.write.Header, func(f object.Field) bool { return !isUsual(f.Name) })
}
