package mirror

import (
	"context"
	"io"
	"strings"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/internal/object/hubname"
	"rookery/internal/origin"
)

// accessWait limits the wait for the Hub's access check, which goes on in the background. It is short, because the same
// request may also wait for its branch and its document.
const accessWait = time.Second

// gatedRepo is the Hub's error code for a repository that shows its description and its tree, but not all its files.
const gatedRepo = "GatedRepo"

// gate keeps the cached objects of a repository from clients while the Hub refuses it to the node. The result of the
// Hub's access check is a cached object, so all nodes share it, and it outlasts an outage. Safe for concurrent use.
type gate struct {
	*bucket
	hub  *origin.Origin
	open *cache.Loading[hubname.Repo, bool]
}

// refusal returns the info of the refusal that a client gets in place of an object; nil if it may get the object.
func (g *gate) refusal(ctx context.Context, name string) *object.Info {
	repo, _, ok := hubname.CutPrefix(name)
	if _, isOpen := g.open.Get(repo, time.Now()); isOpen || !ok {
		return nil
	}
	n, ok := hubname.Parse(strings.Clone(name))
	if !ok || n.Subject == hubname.Access {
		return nil
	}
	// The Hub confirms these objects themselves, so they need the check only after a refusal.
	isRefreshed := n.Subject == hubname.Ref || n.CanChange()
	if isRefreshed && hubname.RefusalOf(g.Info(ctx, g.key(accessOf(n.Repo)))) == nil {
		return nil
	}
	info := g.lastCheck(ctx, n.Repo)
	switch r := hubname.RefusalOf(info); {
	case r != nil && r.Code == hubname.RepoNotFound:
		return info
	case r != nil && r.Code == gatedRepo:
		if n.Subject == hubname.File && !g.isPublic(ctx, n) {
			return info
		}
	case ctx.Err() == nil:
		g.open.Add(n.Repo, cache.Entry[bool]{Until: time.Now().Add(min(g.Refresh, choiceTime))})
	}
	return nil
}

// lastCheck returns the newest result of a repository's access check, of any age if the Hub fails; nil for none.
func (g *gate) lastCheck(ctx context.Context, repo hubname.Repo) *object.Info {
	name := accessOf(repo)
	limited, cancel := context.WithTimeout(ctx, accessWait)
	defer cancel()
	if res, err := g.read(limited, name, io.Discard, nil); err == nil {
		return &res.Info
	}
	return g.Info(ctx, g.key(name))
}

// isPublic reports whether the Hub gives a file of a gated repository to the node, as it does with the model card.
func (g *gate) isPublic(ctx context.Context, file hubname.Name) bool {
	ctx, cancel := context.WithTimeout(ctx, stepTime)
	defer cancel()
	info, err := g.hub.Head(ctx, g.key(file.String()), object.Attempt{})
	return err == nil && hubname.RefusalOf(info) == nil
}

// accessOf returns the name of a repository's access check.
func accessOf(repo hubname.Repo) string {
	return hubname.Name{Repo: repo, Subject: hubname.Access}.String()
}
