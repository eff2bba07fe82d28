package mirror

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/object"
	"rookery/internal/object/hubname"
	"rookery/internal/origin"
)

// Origin is the Hub as the cache sees it. What the cluster can answer itself passes no breaker and no limit.
type Origin struct {
	*origin.Origin
	files     *files
	branches  *branches
	deletions *deletions
}

// Head implements node.Origin.
func (o *Origin) Head(ctx context.Context, key object.Key, a object.Attempt) (*object.Info, error) {
	if n, ok := nameOf(key); ok {
		switch found, err := o.find(ctx, n, a); {
		case err != nil:
			return nil, err
		case found != nil:
			return found.info, nil
		}
	}
	return o.Origin.Head(ctx, key, a)
}

// Get implements node.Origin.
func (o *Origin) Get(ctx context.Context, f object.Fetch, a object.Attempt) (*object.Fetched, error) {
	n, ok := nameOf(f.Key)
	switch {
	case !ok:
		return o.Origin.Get(ctx, f, a)
	case n.Subject == hubname.File:
		return o.getFile(ctx, n, f, a)
	case n.Subject == hubname.Ref && f.IfMatch != "": // the bytes of the commit that a HEAD has announced
		return o.branches.stored(ctx, n).get(f)
	case n.Subject == hubname.Ref, f.IfNoneMatch == "":
		switch found, err := o.find(ctx, n, a); {
		case err != nil:
			return nil, err
		case found != nil:
			return found.get(f)
		}
	}
	return o.getDocument(ctx, n, f, a)
}

func nameOf(key object.Key) (hubname.Name, bool) {
	n, ok := hubname.Parse(key.Name)
	return n, ok && key.Version == "" && key.Part == 0
}

// find returns an object that the mirror makes itself, or nil.
func (o *Origin) find(ctx context.Context, n hubname.Name, a object.Attempt) (*local, error) {
	if n.Subject == hubname.Ref {
		return o.branches.resolve(ctx, n, a)
	}
	if !o.files.isLeased() {
		return nil, nil
	}
	if n.Subject.HasRevision() {
		if found := o.files.fromTree(ctx, n); found != nil {
			return found, nil
		}
	}
	return o.files.fromRename(ctx, n, a.Priority), nil
}

// getFile gets bytes of a file, makes a small file the home of its hash, and has the hash of a large one checked.
func (o *Origin) getFile(
	ctx context.Context, n hubname.Name, f object.Fetch, a object.Attempt,
) (fetched *object.Fetched, err error) {
	if found := o.findBytes(ctx, n, f, a); found != nil {
		fetched, err = found.get(f)
	} else {
		fetched, err = o.Origin.Get(ctx, f, a)
	}
	if err != nil || hubname.RefusalOf(fetched.Info) != nil {
		return fetched, err
	}
	etag, size, offset := fetched.ETag, fetched.Size, fetched.Offset
	fetched.Body = &closeHook{ReadCloser: fetched.Body, closed: func(read int64) {
		if !isLarge(etag, size) && offset+read == size {
			o.files.setHome(o.files.jobs.ctx, n.Repo, etag, f.Key.Name)
		}
		if hubname.IsSHA256(etag) {
			o.files.checkLater(f.Key.Name, time.Now())
		}
	}}
	return fetched, nil
}

// findBytes returns an object with the bytes of a GET, if the cluster has them under another name, or nil.
func (o *Origin) findBytes(ctx context.Context, n hubname.Name, f object.Fetch, a object.Attempt) *local {
	if f.IfMatch == "" {
		found, _ := o.find(ctx, n, a) // only a branch has errors
		return found
	}
	home := o.files.otherHome(ctx, n, f.IfMatch)
	if home == nil || !o.files.isLeased() {
		return nil
	}
	from, to, err := rangeOf(f).Resolve(home.info.Size)
	if err != nil || !o.files.Has(ctx, o.files.key(home.name), home.info, from, to) {
		return nil
	}
	return o.files.copyOf(ctx, home)
}

// closeHook is a body that calls a function after its first Close, with the number of bytes that were read.
type closeHook struct {
	io.ReadCloser
	closed func(read int64)
	read   atomic.Int64
	once   sync.Once
}

func (c *closeHook) Read(p []byte) (int, error) {
	n, err := c.ReadCloser.Read(p)
	c.read.Add(int64(n))
	return n, err
}

func (c *closeHook) Close() error {
	defer c.once.Do(func() { c.closed(c.read.Load()) })
	return c.ReadCloser.Close()
}

// getDocument gets a document from the Hub. A cached one outlives its name and its commit, as the files do.
func (o *Origin) getDocument(
	ctx context.Context, n hubname.Name, f object.Fetch, a object.Attempt,
) (*object.Fetched, error) {
	if o.deletions.isRecent(n, f.IfNoneMatch) {
		return nil, errKept
	}
	fetched, err := o.Origin.Get(ctx, f, a)
	if err == nil {
		r := hubname.RefusalOf(fetched.Info)
		if r != nil && r.Code == hubname.RepoNotFound && o.files.stored(ctx, n) != nil {
			o.deletions.endRepository(n.Repo)
		}
		if r == nil || f.IfNoneMatch == "" || !isOutlived(n, r) || !o.deletions.keeps(n, o.files.stored(ctx, n), r) {
			return fetched, nil
		}
		fetched.Body.Close()
		return nil, errKept
	}
	if isFailure(err) && !errors.Is(err, object.ErrNotModified) {
		if found := o.files.fromDescription(ctx, n); found != nil {
			return found.get(f)
		}
	}
	return nil, err
}

// isOutlived reports whether a cached document stays in use after a refusal. One with parameters follows a rename,
// because it may have the verdict of a scan.
func isOutlived(n hubname.Name, r *hubname.Refusal) bool {
	return r.Code == hubname.RevisionNotFound || r.MovedTo != "" && n.Query == ""
}
