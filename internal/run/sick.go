package run

import (
	"context"
	"time"

	"rookery/cluster"
	"rookery/internal/object"
	"rookery/internal/origin"
	"rookery/internal/run/sicknodes"
	"rookery/node"
)

// newSickNodes returns the watcher of nodes that are slow or cannot use S3. It must not run before the membership has
// joined.
func newSickNodes(e env, live *current, m *membership) *sicknodes.Watcher {
	return sicknodes.New(sicknodes.Options{
		Name: m.name, Members: m.members, Now: time.Now, Log: e.log, Metrics: e.metrics,
		Announce: func(own cluster.Complaints) error { return m.cluster.SetComplaints(own) },
		Origins:  func() map[string]*origin.Origin { return live.get().origins },
		Configured: func(bucket string) string {
			if b := live.config().Bucket(bucket); b != nil {
				return b.Name
			}
			return bucket
		},
	})
}

// fastListOwners reads lists from their owners, except from slow ones.
type fastListOwners struct {
	all  node.ListOwners
	sick *sicknodes.Watcher
}

// OpenList implements node.ListOwners.
func (o fastListOwners) OpenList(
	ctx context.Context, owner string, q object.Query, onlyIfCached bool,
) (*object.Result, error) {
	if !onlyIfCached && o.sick.PassesOverForList(owner, q.Key.Bucket) {
		return nil, object.ErrSlow
	}
	return o.all.OpenList(ctx, owner, q, onlyIfCached)
}
