package follow

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"sync"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
)

// missedFor is how long a bucket is not followed after a change without an event.
const missedFor = 10 * time.Minute

// missed has the time of each bucket's last change without an event. The nodes and the leader exchange these times in
// both directions, so that they outlast the loss of any one node. Safe for concurrent use.
type missed struct {
	mu sync.Mutex
	at map[string]time.Time

	// Only Follower.Run uses these, once it has begun.
	note  Note // keeps the times over a restart; may be nil
	saved map[string]time.Time
}

func (m *missed) last(bucket string) time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.at[bucket]
}

func (m *missed) raise(bucket string, at time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.at == nil {
		m.at = map[string]time.Time{}
	}
	m.at[bucket] = later(m.at[bucket], at)
}

// encode returns the ages of the changes that still count. Ages need no common clock.
func (m *missed) encode() url.Values {
	m.mu.Lock()
	defer m.mu.Unlock()
	ages := url.Values{}
	for bucket, at := range m.at {
		if ago := time.Since(at); ago < missedFor {
			ages.Set(bucket, ago.String())
		}
	}
	return ages
}

func (m *missed) decode(ages url.Values) {
	for bucket := range ages {
		if ago, err := time.ParseDuration(ages.Get(bucket)); err == nil {
			m.raise(bucket, time.Now().Add(-ago))
		}
	}
}

// Note stores one value on the node's disk.
type Note interface {
	Load(v any) error
	Save(v any) error
}

// KeepFallbacks makes the fallbacks outlast a restart of all nodes. Call it before Run.
func (f *Follower) KeepFallbacks(note Note) {
	m := &f.missed
	m.note = note
	_ = note.Load(&m.saved) // after an error, the merged mark of the new subscription still covers the past
	for bucket, at := range m.saved {
		m.raise(bucket, time.Now().Add(-max(0, time.Since(at))))
	}
}

// save stores the times if one has advanced by more than the jitter of the exchanges with the leader.
func (m *missed) save() error {
	m.mu.Lock()
	all := maps.Clone(m.at)
	m.mu.Unlock()
	if m.note == nil || maps.EqualFunc(all, m.saved, func(a, b time.Time) bool { return a.Sub(b) < trustFor }) {
		return nil
	}
	m.saved = all
	return m.note.Save(all)
}

// Observe records the writes and events among the purges of a step. It does not block.
func (f *Follower) Observe(step *purge.Step) {
	if len(*f.trusts.Load()) > 0 {
		f.changes.Observe(step)
	}
}

// Changed says that S3 has replaced or deleted a cached version that no purge or merged mark covers, so that S3 has
// confirmed it under the present subscription. The zero version stands for a cached 404. If no event follows, the
// bucket falls back. bucket is the configured name, and s3Timeout is as for written.Log.Expect. Changed does not block.
func (f *Follower) Changed(bucket string, key object.Key, old object.Version, s3Timeout time.Duration) {
	key, seen := key.Clone(), f.state.PurgeIndex()
	f.expect(bucket, key, old, s3Timeout, func() bool { return f.state.IsMergedSince(key.Bucket, seen) })
}

// ListChanged is Changed for a cached page of a list, with its purge index. Any later purge below the list's prefix
// explains the change.
func (f *Follower) ListChanged(bucket string, q *object.Query, index object.PurgeIndex, s3Timeout time.Duration) {
	name, prefix := q.Key.Bucket, q.List.Prefix
	key, page := object.Key{Bucket: name, Name: prefix + "*"}, object.VersionOf(fmt.Sprint(index), 0)
	f.expect(bucket, key, page, s3Timeout, func() bool { return !f.state.UntouchedUnder(name, prefix, index) })
}

// expect makes a bucket fall back unless an event for the key arrives in time, or isExplained returns true by then.
func (f *Follower) expect(
	bucket string, key object.Key, old object.Version, s3Timeout time.Duration, isExplained func() bool,
) {
	isSubscribed := func() bool {
		t := (*f.trusts.Load())[bucket]
		return t.isSubscribed(time.Now())
	}
	if !isSubscribed() {
		return
	}
	f.changes.Expect(key, old, s3Timeout, func() {
		// A gap explains the missing event, and its merged mark has covered the change.
		if !isSubscribed() || isExplained() {
			return
		}
		if time.Since(f.missed.last(bucket)) >= time.Minute {
			f.log.Warn("an object has changed at S3, but no event has named it", "key", key.String())
		}
		f.missed.raise(bucket, time.Now())
	})
}

// NoticeReplica makes a bucket fall back if an object has come to it by replication. Call it for stores other than
// AWS: MinIO sends no event for any change that its replication makes. NoticeReplica does not block.
func (f *Follower) NoticeReplica(bucket string, info *object.Info) {
	if info.Get("X-Amz-Replication-Status") != "REPLICA" {
		return
	}
	if time.Since(f.missed.last(bucket)) >= missedFor {
		f.log.Warn("the bucket has objects from replication, for which the store sends no events", "bucket", bucket)
	}
	f.missed.raise(bucket, time.Now())
}

// NoticeUnreadable makes buckets fall back because a message in their queue is unreadable, and may report a change of
// any object. It skips a message that was sent before the bucket's last such change, as a redelivered one was: the
// merged mark at the end of that fallback covers it.
//
// The message that begins a fallback also gets a merged mark, which holds even if this node fails before it has told
// the leader. Further messages get none, because many marks would cost more than the profile strict.
func (f *Follower) NoticeUnreadable(ctx context.Context, buckets []string, sent time.Time) error {
	var affected, beginning []string
	for _, bucket := range buckets {
		last := f.missed.last(bucket)
		if !sent.After(last) {
			continue
		}
		affected = append(affected, bucket)
		if time.Since(last) >= missedFor {
			beginning = append(beginning, bucket)
		}
	}
	if err := f.cluster.ConfirmAll(ctx, beginning); err != nil {
		return err
	}
	for _, bucket := range affected {
		f.missed.raise(bucket, time.Now())
	}
	return nil
}
