package run

import (
	"context"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"sync"

	"rookery/internal/config"
	"rookery/internal/object"
	"rookery/internal/peer/mesh"
	"rookery/internal/purge/follow"
	"rookery/internal/purge/s3event"
	"rookery/internal/purge/sqs"
)

// followPath is where the leader says which buckets are followed.
const followPath = "/follow"

// newFollower returns the node's follower. No bucket is followed before startFollowing.
func newFollower(e env, purges *purges, m *mesh.Mesh) *follow.Follower {
	f := follow.New(e.cfg.Node.Name, purges.state, followedCluster{purges, m}, e.log)
	m.HandleJSON(followPath, func(query url.Values) any { return f.Reply(query) })
	return f
}

// followedCluster implements follow.Cluster.
type followedCluster struct {
	purges *purges
	mesh   *mesh.Mesh
}

func (c followedCluster) Leader() string { return c.purges.leader() }

func (c followedCluster) Ask(ctx context.Context, node string, query url.Values) ([]byte, error) {
	return c.mesh.Do(ctx, mesh.Request{Method: http.MethodGet, Node: node, Path: followPath, Query: query})
}

func (c followedCluster) ConfirmAll(ctx context.Context, buckets []string) error {
	return c.purges.register.ConfirmAll(ctx, buckets)
}

// streamTarget implements follow.Purger.
type streamTarget struct {
	queueTarget
	source *s3event.Source
}

func (t *streamTarget) NewBatch(endpoint string) *s3event.Batch {
	return t.source.NewBatch(t.Buckets(), endpoint)
}

// startFollowing follows the buckets until the node closes, and returns the function that applies a reload. That must
// be called after the queues and the origins of the reload are in use.
func startFollowing(e env, live *current, purges *purges, queues *sqs.Readers) follower {
	target := &streamTarget{queueTarget{live: live, purges: purges}, s3event.NewSource(e.metrics, e.log)}
	watched := new(sync.Map)
	use := func(cfg *config.Config) {
		var all []follow.Bucket
		for i := range cfg.Buckets {
			b := &cfg.Buckets[i]
			if !b.IsFollowed() {
				continue
			}
			f := follow.Bucket{Name: b.Name, Origin: b.OriginID()}
			switch own := queuesFor(cfg, b); {
			case own != nil:
				watch := notificationWatch{live.origin(b.Name), b.S3.Bucket, arnEnds(own), watched}
				f.Sources, f.IsUnverified = []follow.Source{watch}, watch.state().isUnverified.Load
				for _, q := range own {
					f.Sources = append(f.Sources, sqs.Subscription{Readers: queues, Queue: q})
				}
			case !b.S3.IsAWS():
				f.Sources = streamsOf(cfg, b, follow.Stream{Store: live.origin(b.Name), Purger: target})
			}
			all = append(all, f)
		}
		purges.follower.Use(all)
	}
	use(e.cfg)
	e.life.goUntilClose("subscriptions to events", purges.follower.Run)
	return use
}

// streamsOf completes a bucket's stream, and adds one for the bucket's deletion if its prefix would hide that.
func streamsOf(cfg *config.Config, b *config.Bucket, s follow.Stream) []follow.Source {
	s.Endpoint = b.S3.Endpoint
	s.HasSignedWriters = slices.ContainsFunc(cfg.Buckets, func(b config.Bucket) bool {
		return b.Writes && b.Auth.S3.Enabled
	})
	if b.S3.Prefix == "" {
		return []follow.Source{s}
	}
	ofBucket := s
	ofBucket.OnlyBuckets = true
	return []follow.Source{s, ofBucket}
}

// awsHost matches the URL of a queue at AWS, with IPv4 or with both protocols.
var awsHost = regexp.MustCompile(`^https?://[^/]*\.(amazonaws\.|api\.aws\b|api\.amazonwebservices\.)`)

// queuesFor returns the queues that get the events of a bucket's store. A queue that names no store counts for its
// own partition if it is at AWS, and otherwise for all stores outside AWS.
func queuesFor(cfg *config.Config, b *config.Bucket) (all []sqs.Queue) {
	store := b.S3.Store()
	for _, q := range queuesOf(cfg) {
		hasStore := q.Endpoint != "" || awsHost.MatchString(q.URL)
		isOwn := hasStore && object.StoreOf(q.Endpoint, q.Region) == store
		isImplied := !hasStore && !object.IsAWS(store)
		if isOwn || isImplied {
			all = append(all, q)
		}
	}
	return all
}
