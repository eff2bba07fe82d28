package mirror

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/internal/object/hubname"
	"rookery/internal/origin"
	"rookery/internal/purge"
)

const (
	// fallbackTime is the least time for which a branch stays at a former commit once it has gone back. Some clients
	// ask at the branch for each range.
	fallbackTime = 5 * time.Minute
	// pendingTime limits the lifetime of a branch whose newest commit needs the Hub, so that a failure is noticed soon.
	pendingTime = 10 * time.Second
	// stepTime limits each step that a client waits for, beyond the request for the branch. The Python client gives up
	// after 10 s.
	stepTime = 3 * time.Second
	// prepareTime limits the preparation of a commit, which goes on in the background.
	prepareTime = 2 * time.Minute
	// chosenTime is how long the choice of a commit is used while the Hub fails, and each read asks for it.
	chosenTime = time.Second
)

// branches decides which commit a branch or tag announces. It runs on the owner of the branch's object, so all nodes
// announce the same. Safe for concurrent use.
type branches struct {
	files     *files
	hub       *origin.Origin
	deletions *deletions
	chosen    *cache.Loading[string, snapshot]
	prepared  *cache.Loading[string, bool]
	fallbacks *metrics.Counter
}

// resolve returns the object of a branch. After a temporary error, the cache serves the stale one.
func (b *branches) resolve(ctx context.Context, n hubname.Name, a object.Attempt) (*local, error) {
	h := b.files.history(ctx, n)
	info, err := b.hub.Head(ctx, b.files.key(n.String()), a)
	if h.isPending && isFailure(err) { // a single failure must not start a fallback
		info, err = b.hub.Head(ctx, b.files.key(n.String()), a)
	}
	switch r := hubname.RefusalOf(info); {
	case err != nil:
		return b.withoutHub(ctx, h, err)
	case r == nil:
		if h.hasMoved() { // the name may now be that of another repository
			h = &history{name: n}
		}
		return b.advance(ctx, h, snapshot{n.Repo, info.Get(hubname.CommitField)}, a), nil
	case r.MovedTo != "":
		return b.follow(ctx, h, info, a)
	case r.Code == hubname.RepoNotFound && len(h.steps) > 0:
		b.deletions.endRepository(n.Repo)
	}
	return branchOf(info), nil
}

// branchOf returns the object with an info, whose body is its commit.
func branchOf(info *object.Info) *local {
	return &local{info, func(from, to int64) io.ReadCloser {
		return io.NopCloser(io.NewSectionReader(strings.NewReader(info.Get(hubname.CommitField)), from, to-from))
	}}
}

// stored returns the cached object of a branch, or one without an ETag.
func (b *branches) stored(ctx context.Context, n hubname.Name) *local {
	if info := b.files.stored(ctx, n); info != nil {
		return branchOf(info)
	}
	return branchOf(new(object.Info))
}

// follow resolves a branch of a repository that has moved. Its newest snapshot is the one at the new id.
func (b *branches) follow(ctx context.Context, h *history, redirect *object.Info, a object.Attempt) (*local, error) {
	limited, cancel := context.WithTimeout(ctx, 2*stepTime)
	defer cancel()
	at := func(id string, c *object.CacheControl) (*object.Result, error) {
		n := h.name
		n.Repo.ID = id
		return b.files.readInfo(limited, n.String(), c, a.Priority)
	}
	if main := defaultBranch(h.name.Repo); h.name != main && movedTo(h.cached) == "" {
		_, _ = b.files.readInfo(limited, main.String(), nil, a.Priority) // for fromRename
	}
	id := movedTo(redirect)
	if before := movedTo(h.cached); before != "" && before != id {
		_, _ = at(before, noCache) // that repository has the bytes, and passes them on when it notices its rename
	}
	res, err := at(id, nil)
	if err == nil && movedTo(&res.Info) != "" { // the repository has got a former name again
		res, err = at(id, noCache)
	}
	switch {
	case isFailure(err) && len(h.steps) > 0:
		return b.stay(h, b.newestThatLoads(ctx, h).snapshot, err), nil
	case err != nil, hubname.RefusalOf(&res.Info) != nil:
		return branchOf(redirect), nil
	}
	present := hubname.Repo{Kind: h.name.Repo.Kind, ID: id}
	return b.advance(ctx, h, snapshot{present, res.Info.Get(hubname.CommitField)}, a), nil
}

// advance announces the newest snapshot, unless it needs something that the Hub does not send.
func (b *branches) advance(ctx context.Context, h *history, newest snapshot, a object.Attempt) *local {
	switch {
	case len(h.steps) == 0:
		h.add(newest, newest)
	case h.steps[0].snapshot != newest:
		former := b.newestThatLoads(ctx, h).snapshot
		if err := b.prepare(ctx, h.name, former, newest); err != nil {
			return b.stay(h, former, err)
		}
		h.add(newest, former)
		h.isPending = true
	}
	if !h.isPending {
		return h.announce(newest, b.files.Refresh)
	}
	loads := b.newestThatLoads(ctx, h)
	if h.isPending = loads.snapshot != newest; !h.isPending {
		return h.announce(newest, b.files.Refresh)
	}
	if err := b.probe(ctx, newest.file(loads.newestLacks), a); err != nil {
		return b.stay(h, loads.snapshot, err)
	}
	return h.announce(newest, min(b.files.Refresh, pendingTime))
}

// prepare waits briefly for files.prepare.
func (b *branches) prepare(ctx context.Context, n hubname.Name, former, newest snapshot) error {
	ctx, cancel := context.WithTimeout(ctx, stepTime)
	defer cancel()
	name := fmt.Sprint(b.files.key(n.String()).Hash(), former, newest)
	if _, ok := b.prepared.Get(name, time.Now()); ok {
		return nil
	}
	return b.files.jobs.await(ctx, name, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, prepareTime)
		defer cancel()
		// Only the Hub's response for this name says that two ids are one repository.
		err := b.files.prepare(ctx, former, newest, former.repo == n.Repo)
		if err == nil || ctx.Err() != nil { // too much work must not hold the branch back for ever
			b.prepared.Add(name, cache.Entry[bool]{Until: time.Now().Add(hubname.WhileFailing)})
		}
		return err
	})
}

// probe returns an error if the Hub or its CDN twice fails to send the first byte of a file. Both can fail while the
// API works.
func (b *branches) probe(ctx context.Context, file hubname.Name, a object.Attempt) (err error) {
	ctx, cancel := context.WithTimeout(ctx, stepTime)
	defer cancel()
	key := b.files.key(file.String())
	for range 2 {
		var info *object.Info
		if info, err = b.hub.Head(ctx, key, a); err == nil && info.Size > 0 {
			var first *object.Fetched
			if first, err = b.hub.Get(ctx, object.Fetch{Key: key, To: 1, IfMatch: info.ETag}, a); err == nil {
				first.Body.Close()
			}
		}
		// A probe that only waits behind this node's downloads shows no failure.
		if !isFailure(err) || errors.Is(err, object.ErrNoSlot) {
			return nil
		}
	}
	return err
}

// stay announces a former snapshot although the Hub has named a newer one.
func (b *branches) stay(h *history, former snapshot, cause error) *local {
	b.fallbacks.Inc()
	b.files.Log.Warn("a branch announces a former commit, because the Hub does not send what the newest one needs",
		"key", b.files.key(h.name.String()).String(), "commit", former.commit, "err", cause)
	fresh := min(b.files.Refresh, pendingTime)
	if !h.announces(former) {
		fresh, h.isPending = fallbackTime, true
	}
	return h.announce(former, fresh)
}

// withoutHub returns the newest snapshot that loads, or the Hub's error if the cached object announces that already.
func (b *branches) withoutHub(ctx context.Context, h *history, failure error) (*local, error) {
	if len(h.steps) == 0 || !isFailure(failure) || ctx.Err() != nil || timeWithoutHub(h.cached) <= 0 ||
		!b.files.isLeased() || b.files.purgesSince(h.name.String(), h.cached.PurgeIndex) >= purge.Suspect {
		return nil, failure
	}
	choose := func(ctx context.Context) (cache.Entry[snapshot], error) {
		return cache.Entry[snapshot]{Value: b.newestThatLoads(ctx, h).snapshot, Until: time.Now().Add(chosenTime)}, nil
	}
	loads, err := b.chosen.Load(ctx, fmt.Sprint(h.steps), time.Now(), choose)
	if err != nil || h.announces(loads) {
		return nil, failure
	}
	return b.stay(h, loads, failure), nil
}

// loading is the newest snapshot of a branch that loads without the Hub.
type loading struct {
	snapshot
	newestLacks string // the path of a file that keeps the newest snapshot from loading; "" if it loads
}

// newestThatLoads compares each snapshot of a history with the last one before it that loads.
func (b *branches) newestThatLoads(ctx context.Context, h *history) loading {
	ctx, cancel := context.WithTimeout(ctx, stepTime)
	defer cancel()
	oldest := len(h.steps) - 1
	found := loading{snapshot: h.steps[oldest].snapshot}
	for _, s := range slices.Backward(h.steps[:oldest]) {
		if found.newestLacks = b.files.compare(ctx, found.snapshot, s.snapshot).lacks(ctx); found.newestLacks == "" {
			found.snapshot = s.snapshot
		}
	}
	return found
}
