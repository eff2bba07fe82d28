package hub

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
)

// This file holds requests back while the Hub is slow or rate-limits the node. Otherwise each pod of a starting cluster
// would wait for the Hub, and cause even more refused requests.

const (
	// refreshTime limits the wait for the Hub when the node may have a stale copy of the object. The node can then
	// serve that copy before Hugging Face's Python client gives up, which that client does after 10 s.
	refreshTime = 6 * time.Second
	// maxRest is the longest time for which a repository's refreshes are paused after a timeout or a 429.
	maxRest = 10 * time.Second
)

// refresh calls find with a time limit. After a timeout or a 429, the repository is paused for a while: further calls
// of refresh for that repository fail without sending a request.
func (c *call) refresh(ctx context.Context, find func(context.Context) (*entity, error)) (*entity, error) {
	h, repo := c.hub, c.name.Repo
	rest := min(h.o.Refresh, maxRest)
	if err := h.api.check(h.o.Now()); err != nil {
		return nil, err
	}
	if status, isResting := h.resting.Get(repo, h.o.Now()); isResting {
		return nil, &object.OriginError{
			Status: status, Message: "The Hub is slow, or limits the requests of this mirror.",
			RetryAfter: int(rest / time.Second), Unsent: true,
		}
	}
	limited, cancel := context.WithTimeout(ctx, refreshTime)
	defer cancel()
	found, err := find(limited)
	switch refused, _ := errors.AsType[*object.OriginError](err); {
	case refused != nil && refused.Status == http.StatusTooManyRequests:
		// Make Retry-After longer than the node is willing to wait, so that the node does not retry.
		refused.RetryAfter = max(refused.RetryAfter, int(maxRest/time.Second))
		h.resting.Add(repo, cache.Entry[int]{Value: refused.Status, Until: h.o.Now().Add(rest)})
	case err != nil && limited.Err() != nil && ctx.Err() == nil:
		h.resting.Add(repo, cache.Entry[int]{Value: http.StatusServiceUnavailable, Until: h.o.Now().Add(rest)})
	}
	return found, err
}

// quota tracks whether the node has used up one of the Hub's rate limits. A nil quota has no limit. Safe for concurrent
// use.
type quota struct{ renewed atomic.Pointer[time.Time] }

// quotaOf returns the quota against which a request for u counts, or nil if u is not at the Hub. The Hub has separate
// quotas for API calls and for files.
func (h *Hub) quotaOf(u *url.URL) *quota {
	path := strings.TrimPrefix(u.EscapedPath(), h.endpoint.EscapedPath())
	switch {
	case !h.isHub(u):
		return nil
	case strings.HasPrefix(path, "/api/") && !strings.HasPrefix(path, "/api/resolve-cache/"):
		return &h.api
	}
	return &h.files
}

// check returns a 429 while the quota is used up.
func (q *quota) check(now time.Time) error {
	if q == nil {
		return nil
	}
	renewed := q.renewed.Load()
	if renewed == nil || !renewed.After(now) {
		return nil
	}
	refused := tooMany(int((renewed.Sub(now) + time.Second - 1) / time.Second))
	refused.Unsent = true
	return refused
}

// observe marks the quota as used up after a 429, for as long as the response asks to wait.
func (q *quota) observe(res *http.Response, now time.Time) {
	if q != nil && res.StatusCode == http.StatusTooManyRequests {
		q.renewed.Store(new(now.Add(time.Duration(retryAfter(res.Header)) * time.Second)))
	}
}

func tooMany(seconds int) *object.OriginError {
	return &object.OriginError{
		Status: http.StatusTooManyRequests, Code: "SlowDown", Message: "The Hub limits the requests of this mirror.",
		RetryAfter: seconds,
	}
}
