package mirror

import (
	"context"
	"crypto/rand"
	"io"
	"net/http"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/internal/object/hubname"
	"rookery/internal/purge"
)

// deletions keeps documents in use whose commit or name the Hub no longer has, and ends the use of a repository that
// the Hub refuses. Safe for concurrent use.
type deletions struct {
	*bucket
	ended  *cache.Loading[string, bool] // by repository
	recent *cache.Loading[version, bool]
	count  *metrics.Counter
}

// version is a cached object that the Hub has refused.
type version struct{ name, etag string }

// errKept makes the cache serve its stale object, as during a failure of the Hub. The cache does not retry it.
var errKept = &object.OriginError{
	Status: http.StatusServiceUnavailable, Message: "The Hub no longer has this object.", Unsent: true,
}

// keeps reports whether a cached object, which may be nil, is still served after a refusal.
func (d *deletions) keeps(n hubname.Name, cached *object.Info, r *hubname.Refusal) bool {
	if cached == nil || timeWithoutHub(cached) <= 0 {
		return false
	}
	now := time.Now()
	d.recent.Add(version{n.String(), cached.ETag}, cache.Entry[bool]{Until: now.Add(min(d.Refresh, time.Minute))})
	if r.Code == hubname.RevisionNotFound {
		d.count.Inc()
	}
	return true
}

// endRepository makes the cluster ask the Hub before it serves any further object of a repository, because files are
// fresh for a year. The Hub does not say whether the repository is deleted or private, and a wrong token may be the
// cause, so the purge is soft and keeps the bytes.
func (d *deletions) endRepository(repo hubname.Repo) {
	prefix, now := repo.Prefix(), time.Now()
	if _, ok := d.ended.Get(prefix, now); ok {
		return
	}
	d.ended.Add(prefix, cache.Entry[bool]{Until: now.Add(min(d.Refresh, time.Minute))})
	d.Log.Warn("the Hub has deleted or hidden a repository, so the mirror no longer serves it",
		"bucket", d.Bucket, "prefix", prefix)
	scope := purge.Scope{Kind: purge.Prefix, Bucket: d.Bucket, Name: prefix}
	order := purge.Order{ID: "hidden-" + rand.Text(), Scopes: []purge.Scope{scope}, Soft: true}
	d.jobs.start(func(ctx context.Context) {
		_, _ = d.read(ctx, accessOf(repo), io.Discard, noCache) // the gate needs the refusal during an outage
		if err := d.Purge(ctx, order, 10*time.Second); err != nil {
			d.Log.Error("purge of a hidden repository failed", "bucket", d.Bucket, "prefix", prefix, "err", err)
		}
	})
}

// isRecent reports whether keeps was true for an object a moment ago. The cache revalidates a stale object for each
// read, and the Hub need not be asked as often.
func (d *deletions) isRecent(n hubname.Name, etag string) bool {
	_, ok := d.recent.Get(version{n.String(), etag}, time.Now())
	return ok
}
