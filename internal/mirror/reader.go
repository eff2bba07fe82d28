package mirror

import (
	"context"
	"errors"
	"slices"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/internal/object/hubname"
	"rookery/internal/origin"
	"rookery/internal/purge"
)

// choiceTime is how long a node reads a file under the same name before it looks for its home again.
const choiceTime = 10 * time.Second

// completeTime is how long the result of canComplete is used.
const completeTime = 5 * time.Minute

// Reader stands between a mirror's clients and the cache. Safe for concurrent use.
type Reader struct {
	files    *files
	hub      *origin.Origin
	gate     *gate
	complete *cache.Loading[string, bool]    // by the name of a home
	homes    *cache.Loading[string, *choice] // by the name of a file
	claims   *cache.Loading[string, string]  // lets the reads of one hash share the search for its home
}

// choice is the name under which a file's bytes are read.
type choice struct {
	home  string
	info  *object.Info      // of the file itself
	index object.PurgeIndex // from before the choice
}

// Open answers an authorised read with one from a cache, which has the buckets of the client's policy.
func (r *Reader) Open(ctx context.Context, from Cache, req *object.ReadRequest) (*object.Result, error) {
	if refusal := r.gate.refusal(ctx, req.Key.Name); refusal != nil {
		return &object.Result{Info: *refusal, Outcome: object.Hit}, nil
	}
	if req.Key.Variant != "" {
		return from.Open(ctx, req)
	}
	c, isKnown := r.homes.Get(req.Key.Name, time.Now())
	if isKnown && !req.HeadOnly && req.CacheControl == nil && r.isValid(req.Key.Name, c) {
		return r.openAt(ctx, from, req, c)
	}
	switch n, ok := nameOf(req.Key.Clone()); {
	case ok && n.Subject == hubname.Ref:
		return r.openBranch(ctx, from, req, n)
	case ok && n.CanChange():
		return r.openDocument(ctx, from, req, n)
	case ok && n.Subject == hubname.File && !req.HeadOnly:
		c, err := r.choose(ctx, n, req.CacheControl)
		if err != nil {
			return nil, err
		}
		return r.openAt(ctx, from, req, c)
	}
	return from.Open(ctx, req)
}

// openBranch reads a branch. If its commit has been purged since, the branch's owner chooses again.
func (r *Reader) openBranch(
	ctx context.Context, from Cache, req *object.ReadRequest, n hubname.Name,
) (*object.Result, error) {
	again := *req
	res, err := from.Open(ctx, req)
	if err != nil || res.Outcome != object.Hit ||
		!r.files.isCommitPurged(snapshot{n.Repo, res.Info.Get(hubname.CommitField)}, res.Info.PurgeIndex) {
		return res, err
	}
	res.CloseBody()
	again.CacheControl, again.Lent = noCache, nil
	return from.Open(ctx, &again)
}

func (r *Reader) isValid(name string, c *choice) bool {
	return r.files.isLeased() && r.files.purgesSince(name, c.index) == purge.Alive
}

// openAt reads a file at its home. It turns to the file's own name if the Hub no longer has the home's commit.
func (r *Reader) openAt(ctx context.Context, from Cache, req *object.ReadRequest, c *choice) (*object.Result, error) {
	if c.home == req.Key.Name {
		return from.Open(ctx, req)
	}
	atHome := *req
	atHome.Key.Name = c.home
	res, err := from.Open(ctx, &atHome)
	switch {
	case err == nil && res.Info.Version == c.info.Version:
		return res, nil
	case err == nil:
		res.CloseBody()
	case !errors.Is(err, object.ErrUnsatisfiableRange): // a refusal has no bytes
		return nil, err
	}
	n, _ := nameOf(req.Key.Clone())
	if c, err = r.choose(ctx, n, nil); err != nil {
		return nil, err
	}
	again := *req
	again.Key.Name, again.Lent = c.home, nil
	return from.Open(ctx, &again)
}

// choose reads the info of a file, and finds the name for its bytes.
func (r *Reader) choose(ctx context.Context, n hubname.Name, control *object.CacheControl) (*choice, error) {
	name := n.String()
	c := &choice{home: name, index: r.files.Purges.PurgeIndex()}
	own, err := r.files.read(ctx, name, nil, control)
	if err != nil {
		return nil, err
	}
	if c.info = &own.Info; hubname.RefusalOf(c.info) != nil {
		return c, nil
	}
	if isLarge(c.info.ETag, c.info.Size) {
		c.home = r.homeOf(ctx, n, c.info)
		r.files.checkLater(c.home, time.Time{})
	}
	if err := ctx.Err(); err != nil { // the search may have missed the home
		return nil, err
	}
	r.homes.Add(name, cache.Entry[*choice]{Value: c, Until: time.Now().Add(choiceTime)})
	return c, nil
}

// homeOf returns the name under which a large file is read. The file becomes the home of its hash if that has no other.
func (r *Reader) homeOf(ctx context.Context, n hubname.Name, info *object.Info) string {
	f, name, memo := r.files, n.String(), r.files.memoKey(n.Repo, info.ETag)
	home, err := r.claims.Load(ctx, memo.Name, time.Now(), func(ctx context.Context) (cache.Entry[string], error) {
		home := f.Memo(ctx, memo)
		if home == "" {
			home = name
			f.setHome(ctx, n.Repo, info.ETag, name)
		}
		return cache.Entry[string]{Value: home}, nil
	})
	if err != nil || home == name {
		return name
	}
	// A reserve keeps bytes by their name, so the file then gets its own copy.
	if own := r.reserveOf(name); own >= 0 && own != r.reserveOf(home) || f.Has(ctx, f.key(name), info, 0, 1) {
		return name
	}
	other := &storedFile{home, f.Info(ctx, f.key(home))}
	if !(f.mayShare(name, info.ETag, other.info) && r.canComplete(ctx, other)) && ctx.Err() == nil {
		f.setHome(ctx, n.Repo, info.ETag, name)
		return name
	}
	return home
}

// canComplete reports false if the cluster lacks bytes of a home, and the Hub no longer has its commit. A body would be
// cut at the first of these bytes.
func (r *Reader) canComplete(ctx context.Context, home *storedFile) bool {
	can, _ := r.complete.Load(ctx, home.name, time.Now(), func(ctx context.Context) (cache.Entry[bool], error) {
		ctx, cancel := context.WithTimeout(ctx, stepTime)
		defer cancel()
		found := cache.Entry[bool]{Value: true, Until: time.Now().Add(completeTime)}
		if !r.files.isWhole(ctx, home) {
			info, err := r.hub.Head(ctx, r.files.key(home.name), object.Attempt{})
			found.Value = isFailure(err) || err == nil && info.ETag == home.info.ETag
		}
		return found, nil
	})
	return can
}

func (r *Reader) reserveOf(name string) int {
	return slices.IndexFunc(r.files.Reserves, func(pattern string) bool { return object.Matches(pattern, name) })
}
