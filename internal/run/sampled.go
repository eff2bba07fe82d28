package run

import (
	"context"
	"crypto/rand"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node"
)

// sampledBuckets implements sample.Buckets.
type sampledBuckets struct{ *unseenWriters }

func (s sampledBuckets) IsFollowed(bucket string) bool {
	b := s.live.config().Bucket(bucket)
	return b != nil && b.IsFollowed() && s.purges.follower.IsFollowed(b.Name, b.OriginID())
}

func (s sampledBuckets) Origin(bucket string) node.Origin {
	if at := s.live.origin(bucket); at != nil {
		return at
	}
	return nil
}

// Changed also purges the object, so that its readers need not wait for the fallback. A purge that has arrived since
// the check began explains the change.
func (s sampledBuckets) Changed(ctx context.Context, key object.Key, old object.Version, since object.PurgeIndex) {
	if s.purges.state.Judge(key, nil, since) != purge.Alive {
		return
	}
	s.changed(key, old)
	scope := purge.Scope{Kind: purge.Object, Bucket: key.Bucket, Name: key.Name}
	// If the purge fails, the fallback ends the old version.
	_ = s.purges.purgeReplaced(ctx, purge.Order{ID: "change-" + rand.Text(), Scopes: []purge.Scope{scope}}, 0)
}

func (s sampledBuckets) ListChanged(q *object.Query, index object.PurgeIndex) {
	if b := s.live.config().Bucket(q.Key.Bucket); b != nil {
		s.purges.follower.ListChanged(b.Name, q, index, b.S3.Timeout)
	}
}

func (s sampledBuckets) PurgeIndex() object.PurgeIndex { return s.purges.state.PurgeIndex() }
