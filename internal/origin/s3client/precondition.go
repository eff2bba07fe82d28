package s3client

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
)

// This file reads objects whose own ETag the store refuses in If-Match. Ceph does so for the large objects of its Swift
// API: it shows the ETag of the joined segments, but compares that of the manifest.

// maxRefusedETags limits how many such versions a Client remembers.
const maxRefusedETags = 1000

// errPrecondition is a 412 that does not name another version.
var errPrecondition = fmt.Errorf("%w: status 412 to If-Match", object.ErrGone)

func showsNoOtherETag(res *response, etag string) bool {
	shown := res.Header.Get("Etag")
	return shown == "" || shown == etag
}

// refusedETags has the sizes of the versions whose own ETag the store has refused. Safe for concurrent use.
type refusedETags struct {
	mu    sync.Mutex
	sizes cache.LRU[Sample, int64]
}

func newRefusedETags() *refusedETags {
	return &refusedETags{sizes: cache.LRU[Sample, int64]{Max: maxRefusedETags}}
}

func (r *refusedETags) sizeOf(f object.Fetch) (size int64, isRefused bool) {
	if f.IfMatch == "" {
		return 0, false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sizes.Get(Sample{f.Key, f.IfMatch})
}

func (r *refusedETags) add(f object.Fetch, size int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sizes.Add(Sample{f.Key, f.IfMatch}, size)
}

// getRefused repeats a GET without If-Match, if a HEAD shows that the store still has the version for which it has sent
// a 412. Otherwise it returns gone, which is the error for that 412.
func (c *Client) getRefused(ctx context.Context, f object.Fetch, gone error, call Call) (*object.Fetched, error) {
	if _, isDialect := c.objects.(byDialect); isDialect || c.view.isAWS {
		return nil, gone
	}
	if f.OnRefusal != nil {
		(*f.OnRefusal)()
	}
	info, err := c.Head(ctx, f.Key, call)
	if failed, ok := errors.AsType[*object.OriginError](err); ok && failed.Temporary() {
		return nil, err
	}
	if err != nil || info.ETag != f.IfMatch || info.Size == 0 {
		return nil, gone
	}
	c.ownETags.add(f, info.Size)
	return c.get(ctx, f, info.Size, call)
}

// correctRangeStart corrects the Content-Range of such a version, which begins at 0 although the body has the requested
// bytes. It does so only if the range's end, the total and the Content-Length fit the request exactly.
func correctRangeStart(res *response, f object.Fetch, size int64) {
	wrong := fmt.Sprintf("bytes 0-%d/%d", f.To-1, size)
	if res.Header.Joined("Content-Range") == wrong && res.ContentLength == f.To-f.From {
		res.Header.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", f.From, f.To-1, size))
	}
}
